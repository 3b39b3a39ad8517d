"""Tests the lifecycle of ``mock-broker`` against real controllers."""

from __future__ import annotations

import signal
from collections.abc import Callable
from contextlib import ExitStack

import pytest

from kafkaproto.messages import RegisterBrokerRecord
from tests.support.mocks.broker_process import ExitResult, poll_until, run, running_broker_process
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, wait_until
from tests.support.releases import NEWEST

from .broker_states import list_broker_states, read_log_entries

KAFKA_REQUEST_VERSION = 4
"""The version of BrokerRegistration that the mock broker negotiates with Kafka 4.0 to 4.4."""
CLEAN_EXIT = ExitResult(code=0, stdout="")
OTHER_CLUSTER_ID = "MvDxzVmcRsaTz33bUuRU6A"


@pytest.fixture
def broker_id(controller_id: int) -> int:
    """A node id that no other test uses at the shared controller."""
    return controller_id


@pytest.mark.parametrize(
    ("extra_options", "states"),
    [(["--stay-fenced"], ["registered"]), ([], ["registered", "unfenced"])],
    ids=["fenced", "unfenced"],
)
def test_broker_registers_and_shuts_down_at_a_real_controller(
    real_controller: RealController, broker_id: int, extra_options: list[str], states: list[str]
) -> None:
    """A real controller trusts the metadata offset that a broker reports, so it unfences the mock."""
    options = ["-C", real_controller.bootstrap, "--id", str(broker_id), *extra_options]
    with running_broker_process(*options) as process:
        ready = process.ready()
        assert ready.pop("broker_epoch") > 0
        assert ready == {
            "event": "ready",
            "state": states[-1],
            "broker_id": broker_id,
            "cluster_id": CLUSTER_ID,
            "registration_version": KAFKA_REQUEST_VERSION,
            "static_configs": None,
        }
        wait_until(lambda: list_broker_states(real_controller, broker_id) == states, f"{states} in the log")
        assert process.end() == CLEAN_EXIT
        assert "stopped: controlled shutdown completed" in process.log()
    wait_until(lambda: list_broker_states(real_controller, broker_id) == [*states, "fenced"], f"{states}, then fenced")


def test_broker_keeps_its_registration_across_a_controller_restart(
    make_real_controller: Callable[..., RealController],
) -> None:
    controller = make_real_controller()
    options = ("-C", controller.bootstrap, "--id", "5", "--override", "broker.heartbeat.interval.ms=200")
    with running_broker_process(*options) as process:
        epoch = process.ready()["broker_epoch"]
        controller.kill()
        poll_until(lambda: "looking for the active controller" in process.log())
        controller.restart()
        assert process.end() == CLEAN_EXIT
        assert "stopped: controlled shutdown completed" in process.log()
    wait_until(lambda: list_broker_states(controller, broker_id=5)[-1] == "fenced", "it is fenced in the log")
    epochs = {
        entry.message.broker_epoch
        for entry in read_log_entries(controller)
        if isinstance(entry.message, RegisterBrokerRecord)
    }
    assert list_broker_states(controller, broker_id=5)[0] == "registered"
    assert list_broker_states(controller, broker_id=5).count("registered") == 1
    assert epochs == {epoch}


def test_duplicate_broker_is_rejected_until_the_first_session_expires(
    real_controller: RealController, broker_id: int
) -> None:
    options = ("-C", real_controller.bootstrap, "--id", str(broker_id))
    with ExitStack() as stack:
        first = stack.enter_context(running_broker_process(*options))
        assert first.ready()["state"] == "unfenced"
        second = stack.enter_context(running_broker_process(*options))
        poll_until(lambda: "DUPLICATE_BROKER_REGISTRATION" in second.log())
        first.popen.send_signal(signal.SIGKILL)
        assert second.ready()["state"] == "unfenced"
        assert second.end().code == 0


def test_unregistered_broker_logs_once_and_exits_cleanly(real_controller: RealController, broker_id: int) -> None:
    options = ("-C", real_controller.bootstrap, "--id", str(broker_id))
    interval = ("--override", "broker.heartbeat.interval.ms=200")
    with running_broker_process(*options, *interval) as process:
        process.ready()
        result = real_controller.tools.cluster(
            "unregister", "--bootstrap-controller", real_controller.bootstrap, "--id", str(broker_id)
        )
        assert result.returncode == 0, result.stderr
        poll_until(lambda: "STALE_BROKER_EPOCH" in process.log())
        assert process.end() == CLEAN_EXIT
        assert process.log().count("STALE_BROKER_EPOCH") == 1
        assert "stopped: it was not registered any more" in process.log()
    assert list_broker_states(real_controller, broker_id).count("registered") == 1


def test_inconsistent_cluster_id_exits_with_one_error_line(real_controller: RealController, broker_id: int) -> None:
    options = ("-C", real_controller.bootstrap, "--id", str(broker_id), "--cluster-id", OTHER_CLUSTER_ID)
    with running_broker_process(*options, "--log-level", "error") as process:
        assert process.popen.wait(timeout=60) == 1
        assert process.log().startswith("mock-broker: INCONSISTENT_CLUSTER_ID (104) from ")
        assert process.log().count("\n") == 1


def test_broker_does_not_register_at_a_real_controller_that_only_its_config_names(kafka_tools, tmp_path):
    """Without -C (--bootstrap-controller), the controller must be a mock, even on the loopback interface."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with RealController(NEWEST, node_id=3000, quorum="dynamic", folder=tmp_path / "node") as real:
        (tmp_path / "server.properties").write_text(f"node.id=5\ncontroller.quorum.voters=3000@{real.host}:{real.port}")
        code, out, error = run("--config", str(tmp_path / "server.properties"))
        assert code == 1
        assert out == ""
        assert "does not identify itself as mock-controller" in error
        assert "RegisterBrokerRecord" not in real.log()
