"""Tests the lifecycle of ``mock-broker`` against real controllers, and compares it with real brokers (C1, C2)."""

from __future__ import annotations

import json
import signal
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from kafkaproto.messages import BrokerRegistrationChangeRecord, RegisterBrokerRecord
from kafkaproto.records.entries import Entry, read_entries
from kafkaproto.records.log import read_log
from kafkaproto.records.state_files import read_meta_properties
from kafkaproto.tools.kafka import kafka_storage
from mockcontroller import MockOptions, running
from tests.unit.mock_broker.process import poll_until, run, running_broker_process

from .real_kafka import CLUSTER_ID, NodeFailedError, RealBroker, RealController, wait_until

FENCE = 1
"""The value of ``fenced`` in a BrokerRegistrationChangeRecord that fences the broker."""


@pytest.fixture
def broker_id(controller_id: int) -> int:
    """A node id that no other test uses at the shared controller."""
    return controller_id


def read_log_entries(controller: RealController) -> Iterator[Entry]:
    for batch in read_log(next(controller.folder.rglob("__cluster_metadata-0")), tail=[]):
        yield from read_entries(batch)


def list_broker_states(controller: RealController, broker_id: int) -> list[str]:
    """Return the broker's state changes according to the controller's log."""
    states = []
    for record in (entry.message for entry in read_log_entries(controller)):
        if isinstance(record, RegisterBrokerRecord) and record.broker_id == broker_id:
            states.append("registered")
        elif isinstance(record, BrokerRegistrationChangeRecord) and record.broker_id == broker_id and record.fenced:
            states.append("fenced" if record.fenced == FENCE else "unfenced")
    return states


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
            "registration_version": 4,
            "static_configs": None,
        }
        wait_until(lambda: list_broker_states(real_controller, broker_id) == states, f"{states} in the log")
        assert process.end() == (0, "")
        assert "stopped: controlled shutdown completed" in process.log()
    wait_until(lambda: list_broker_states(real_controller, broker_id) == [*states, "fenced"], f"{states}, then fenced")


def summarize_registration(controller: RealController, broker_id: int) -> object:
    """Return the comparable parts of a broker's registration: no ids, no ports, and features in any order."""
    (entry,) = (
        entry
        for entry in read_log_entries(controller)
        if isinstance(entry.message, RegisterBrokerRecord) and entry.message.broker_id == broker_id
    )
    record = entry.message
    assert isinstance(record, RegisterBrokerRecord)
    features = {
        feature.name: (feature.min_supported_version, feature.max_supported_version) for feature in record.features
    }
    return {
        "version": entry.version,
        "features": features,
        "endpoints": [(endpoint.name, endpoint.host, endpoint.security_protocol) for endpoint in record.end_points],
        "log_dir_count": len(record.log_dirs),
        "rack": record.rack,
        "fenced": record.fenced,
        "in_controlled_shutdown": record.in_controlled_shutdown,
        "is_migrating_zk_broker": record.is_migrating_zk_broker,
        "cordoned_log_dirs": record.cordoned_log_dirs,
    }


@pytest.mark.parametrize("version", ["4.0.2", "4.1.2", "4.2.1", "4.3.1", "4.4.0"])
def test_registration_matches_a_real_broker_of_each_release(
    make_real_controller: Callable[..., RealController], tmp_path: Path, version: str
) -> None:
    release = version.rpartition(".")[0]
    controller = make_real_controller(version)
    with (
        RealBroker(controller, node_id=1, folder=tmp_path),
        running_broker_process("-C", controller.bootstrap, "--id", "2", "--release", release) as process,
    ):
        ready = process.ready()
        assert ready["state"] == "unfenced"
        assert ready["registration_version"] == 4
        wait_until(lambda: len(list_broker_states(controller, broker_id=2)) == 2, "its records are on the disk")
        assert summarize_registration(controller, broker_id=2) == summarize_registration(controller, broker_id=1)
        assert process.end() == (0, "")
        assert "stopped: controlled shutdown completed" in process.log()


def list_cordoned_dirs(controller: RealController, broker_id: int, directory: Path) -> list[list[str]]:
    """Return the names of the cordoned directories in each of the broker's change records."""
    names = {read_meta_properties(file).directory_id: file.parent.name for file in directory.rglob("meta.properties")}
    history = []
    for entry in read_log_entries(controller):
        record = entry.message
        if not isinstance(record, BrokerRegistrationChangeRecord) or record.broker_id != broker_id:
            continue
        if record.cordoned_log_dirs is not None:
            history.append(sorted(names[directory_id] for directory_id in record.cordoned_log_dirs))
    return history


@pytest.mark.parametrize(("text", "expected"), [("DIR/b", ["b"]), ("*", ["a", "b"]), ("", [])])
def test_cordoned_directories_match_a_real_broker(
    real_controller: RealController, broker_id: int, tmp_path: Path, text: str, expected: list[str]
) -> None:
    """``text`` is the value of cordoned.log.dirs (KIP-1066), where DIR stands for the broker's directory."""
    real_dir = tmp_path / "theirs"
    mock_dir = tmp_path / "ours"
    real = RealBroker(
        real_controller,
        broker_id,
        folder=real_dir,
        properties={"log.dirs": f"{real_dir}/a,{real_dir}/b", "cordoned.log.dirs": text.replace("DIR", str(real_dir))},
    )
    with real:
        wait_until(
            lambda: bool(list_cordoned_dirs(real_controller, broker_id, real_dir)),
            "a record of cordoned directories",
        )

    # The mock broker gets the real broker's config, with its own id and directories.
    mock_id = 10_000 + broker_id
    config = tmp_path / "server.properties"
    properties = (real_dir / "server.properties").read_text().replace(str(real_dir), str(mock_dir))
    config.write_text(properties.replace(f"node.id={broker_id}", f"node.id={mock_id}"))
    assert kafka_storage.main(["format", "-t", CLUSTER_ID, "-c", str(config)]) == 0
    with running_broker_process("-C", real_controller.bootstrap, "--config", str(config)) as process:
        process.ready()
        wait_until(
            lambda: bool(list_cordoned_dirs(real_controller, mock_id, mock_dir)), "a record of cordoned directories"
        )
        exit_code, _ = process.end()

    assert exit_code == 0
    assert list_cordoned_dirs(real_controller, broker_id, real_dir) == [expected]
    assert list_cordoned_dirs(real_controller, mock_id, mock_dir) == [expected]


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
        assert process.end() == (0, "")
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
        exit_code, _ = second.end()
        assert exit_code == 0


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
        assert process.end() == (0, "")
        assert process.log().count("STALE_BROKER_EPOCH") == 1
        assert "stopped: it was not registered any more" in process.log()
    assert list_broker_states(real_controller, broker_id).count("registered") == 1


def test_inconsistent_cluster_id_exits_with_one_error_line(real_controller: RealController, broker_id: int) -> None:
    options = ("-C", real_controller.bootstrap, "--id", str(broker_id), "--cluster-id", "MvDxzVmcRsaTz33bUuRU6A")
    with running_broker_process(*options, "--log-level", "error") as process:
        assert process.popen.wait(60) == 1
        assert process.log().startswith("mock-broker: INCONSISTENT_CLUSTER_ID (104) from ")
        assert process.log().count("\n") == 1


def register_through_mock(controller: RealController, *, static_configs: bool) -> int:
    """Register a broker at a mock that uses the stopped controller's directory, and return the request's version."""
    options: MockOptions = {
        "data_dir": controller.data_folder,
        "listen": controller.bootstrap,
        "cluster_id": CLUSTER_ID,
        "static_configs": static_configs,
    }
    with running(**options) as mock, running_broker_process("-C", mock.bootstrap, "--id", "1") as process:
        return process.ready()["registration_version"]


def test_real_controller_loads_a_registration_without_static_configs(
    make_unstarted_controller: Callable[..., RealController],
) -> None:
    controller = make_unstarted_controller(formatted=False)
    assert register_through_mock(controller, static_configs=False) == 4
    assert "REGISTER_BROKER_RECORD" in dump_record_types(controller)
    controller.launch()
    controller.wait_until_ready()


def test_real_controller_fails_on_a_registration_with_static_configs(
    make_unstarted_controller: Callable[..., RealController],
) -> None:
    """C2: static configs need RegisterBrokerRecord v5, which stops a 4.4.0 controller and which its dump tool omits."""
    controller = make_unstarted_controller(formatted=False)
    assert register_through_mock(controller, static_configs=True) == 6
    assert "REGISTER_BROKER_RECORD" not in dump_record_types(controller)
    controller.launch()
    with pytest.raises(NodeFailedError, match="version 5"):
        controller.wait_until_ready()


def dump_record_types(controller: RealController) -> list[str]:
    """The types of the records that Kafka's dump tool shows."""
    logs: Iterable[Path] = controller.data_folder.rglob("__cluster_metadata-0/*.log")
    result = controller.tools.dump_log("--cluster-metadata-decoder", "--files", ",".join(map(str, logs)))
    assert result.returncode == 0, result.stderr
    payloads = (line.partition("payload: ")[2] for line in result.stdout.splitlines())
    return [json.loads(payload)["type"] for payload in payloads if payload.startswith("{")]


def test_config_alone_never_registers_at_a_real_controller_on_loopback(kafka_tools, tmp_path):
    kafka_tools("4.4.0")
    with RealController("4.4.0", node_id=3000, quorum="dynamic", folder=tmp_path / "node") as real:
        (tmp_path / "server.properties").write_text(f"node.id=5\ncontroller.quorum.voters=3000@{real.host}:{real.port}")
        code, out, error = run("--config", str(tmp_path / "server.properties"))
        assert code == 1
        assert out == ""
        assert "does not identify itself as mock-controller" in error
        assert "RegisterBrokerRecord" not in real.log()
