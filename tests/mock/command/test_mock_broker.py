"""Tests the lifecycle and options of the ``mock-broker`` process, against a mock controller.

``process.ready()`` waits for the ready line. ``process.end()`` sends a signal and waits for the exit.

Covers C1, L3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

from kafkaproto.messages import BrokerHeartbeatRequest, BrokerRegistrationChangeRecord, RegisterBrokerRecord
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockController, running, running_cluster
from mockcontroller.command import mock_broker
from mockcontroller.state.raft import NO_LEADER
from tests.support.closed_address import reserve_address
from tests.support.mocks.broker_process import ExitResult, poll_until, run, running_broker_process

CANARY = "canary-5f2e"
"""A secret value that must appear in no output."""
DEFAULT_REGISTRATION_VERSION = 4
"""The version of BrokerRegistration that the broker negotiates with a default mock controller."""
FENCING_EVENTS = {1: "fenced", -1: "unfenced"}
"""The meaning of ``fenced`` in a BrokerRegistrationChangeRecord, where 0 means no change."""


def list_broker_events(mock: MockController) -> list[str]:
    """Return the registrations and fencing changes in the log, in order."""
    events = []
    for record in mock.records:
        if record.NAME == "RegisterBrokerRecord":
            events.append("registered")
        elif isinstance(record, BrokerRegistrationChangeRecord) and record.fenced:
            events.append(FENCING_EVENTS[record.fenced])
    return events


@pytest.mark.extended
@pytest.mark.parametrize("signal_number", [signal.SIGTERM, signal.SIGINT])
def test_broker_registers_unfences_and_shuts_down_on_a_signal(signal_number: signal.Signals) -> None:
    with running() as mock, running_broker_process("-C", mock.bootstrap, "--id", "5") as process:
        ready = process.ready()
        (epoch,) = (record.broker_epoch for record in mock.records if isinstance(record, RegisterBrokerRecord))
        assert ready == {
            "event": "ready",
            "state": "unfenced",
            "broker_id": 5,
            "broker_epoch": epoch,
            "cluster_id": mock.cluster_id,
            "registration_version": DEFAULT_REGISTRATION_VERSION,
            "static_configs": None,
        }

        assert process.end(signal_number) == ExitResult(code=0, stdout="")
        assert list_broker_events(mock) == ["registered", "unfenced", "fenced"]
        last_request = next(request.body for request in reversed(mock.received))
        assert isinstance(last_request, BrokerHeartbeatRequest)
        assert last_request.want_shut_down
        assert "stopped: controlled shutdown completed" in process.log()


@pytest.mark.extended
def test_stay_fenced_option_keeps_the_broker_fenced() -> None:
    with (
        running() as mock,
        running_broker_process("-C", mock.bootstrap, "--id", "5", "--stay-fenced", "--max-version", "2") as process,
    ):
        ready = process.ready()
        assert ready["state"] == "registered"
        assert ready["registration_version"] == 2
        assert process.end().code == 0
        assert "unfenced" not in list_broker_events(mock)


@pytest.mark.extended
def test_controlled_shutdown_timeout_exits_with_1() -> None:
    with (
        running() as mock,
        running_broker_process("-C", mock.bootstrap, "--id", "5", "--shutdown-timeout", "0.2") as process,
    ):
        process.ready()
        mock.hold_commits()
        assert process.end().code == 1
        assert "stopped: controlled shutdown timed out" in process.log()


@pytest.mark.extended
def test_signal_before_registration_exits_with_0() -> None:
    with reserve_address() as closed_address, running_broker_process("-C", closed_address, "--id", "1") as process:
        poll_until(lambda: f"can't reach {closed_address}" in process.log())
        assert process.end() == ExitResult(code=0, stdout="")
        assert "stopped: it was not registered yet" in process.log()


@pytest.mark.extended
def test_rejected_registration_is_reported_in_one_line() -> None:
    with running() as mock:
        code, out, err = run("-C", mock.bootstrap, "--id", "5", "--cluster-id", "another", "--log-level", "error")
    assert code == 1
    assert out == ""
    assert err.startswith("mock-broker: INCONSISTENT_CLUSTER_ID (104) from ")
    assert err.count("\n") == 1


@pytest.mark.parametrize(
    "options",
    [
        pytest.param(("--id", "x"), id="non-numeric id"),
        pytest.param(("--id", "-1"), id="negative id"),
        pytest.param(("--id", "5"), id="no controller address"),
        pytest.param(("-C", "h:1", "--id", "5", "--shutdown-timeout", "nan"), id="timeout that is not a number"),
        pytest.param(("-C", "h:1", "--id", "5", "--override", CANARY), id="override without a name"),
        pytest.param(("-C", "h:1", "--id", "5", "--max-version", "9"), id="unknown registration version"),
    ],
)
def test_invalid_broker_options_are_reported_in_one_line(
    options: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as raised:
        mock_broker.main(options)
    out, err = capsys.readouterr()
    assert raised.value.code == 2
    assert out == ""
    assert err.startswith("mock-broker: ")
    assert err.endswith("(see mock-broker --help)\n")
    assert err.count("\n") == 1
    assert CANARY not in err


def kill_leader(cluster) -> None:
    cluster.kill(cluster.active_id)


def resign_leadership(cluster) -> None:
    cluster.resign()


@pytest.mark.extended
@pytest.mark.parametrize("depose_leader", [resign_leadership, kill_leader])
def test_broker_follows_a_new_leader_without_registering_again(depose_leader) -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster:
        options = ("--id", "5", "--override", "broker.heartbeat.interval.ms=50")
        with running_broker_process("-C", cluster.bootstrap, *options) as process:
            process.ready()
            # By default, ``received`` omits heartbeats.
            for node in cluster.nodes.values():
                node.received.with_polling = True

            old_leader = cluster.active_id
            depose_leader(cluster)
            cluster.wait_for(lambda: cluster.active_id != NO_LEADER)
            new_leader = cluster.active_id
            assert new_leader != old_leader
            leader = cluster.nodes[new_leader]
            poll_until(lambda: any(request.api_key == ApiKey.BROKER_HEARTBEAT for request in leader.received))
            assert process.end().code == 0
        assert [record.NAME for record in cluster.records].count("RegisterBrokerRecord") == 1


def test_help_explains_exit_codes_examples_and_static_configs(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as raised:
        mock_broker.main(["--help"])
    assert raised.value.code == 0
    text = capsys.readouterr().out
    for phrase in (
        "Exit codes",
        "examples:",
        "static configs:",
        "cordoned log directories",
        "STALE_BROKER_EPOCH",
        '"state": "unfenced"',
    ):
        assert phrase in text


@pytest.mark.extended
def test_broker_authenticates_with_client_properties() -> None:
    with running(tls="auto", sasl_user="alice=wonderland") as mock:
        options = ("-C", mock.bootstrap, "--id", "7", "--command-config")
        with running_broker_process(*options, mock.client_properties) as process:
            assert process.ready()["state"] == "unfenced"
            assert process.end().code == 0


@pytest.mark.extended
def test_invalid_client_properties_are_reported_without_the_password(tmp_path: Path) -> None:
    """An unknown setting is a warning, and failed authentication ends the broker at once."""
    with running(tls="auto", sasl_user="alice=wonderland") as mock:
        options = ("-C", mock.bootstrap, "--id", "7", "--command-config")
        invalid_file = tmp_path / "wrong.properties"
        properties = Path(mock.client_properties).read_text().replace("wonderland", "looking-glass")
        invalid_file.write_text(f"{properties}\nacme.colour=blue\n")
        code, out, error = run(*options, str(invalid_file))
        assert code == 1
        assert out == ""
        assert "settings that have no effect: acme.colour" in error.splitlines()[0]
        assert "rejected authentication with SCRAM-SHA-512" in error.splitlines()[-1]
        assert "looking-glass" not in error


@pytest.mark.extended
@pytest.mark.parametrize("setting", ["controller.quorum.bootstrap.servers=", "controller.quorum.voters=3000@"])
def test_config_alone_registers_at_a_mock(tmp_path, setting):
    with running() as mock:
        (tmp_path / "server.properties").write_text(f"node.id=5\n{setting}{mock.bootstrap}\n")
        with running_broker_process("--config", str(tmp_path / "server.properties")) as process:
            assert process.ready()["state"] == "unfenced"
