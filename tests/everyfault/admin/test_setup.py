"""The state with which each run of every-fault starts, as ``setup`` and ``topic`` define it.

The nodes are 3000 to 3002 by default. ``report.wrong`` has the cases that the client failed.
A topic is given as ``NAME:PARTITIONS:REPLICAS``, and both counts default to 1.
"""

import pytest

from everyfault.cases.errors import BaselineFailedError
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server, read_metadata
from tests.everyfault.command.every_fault_runs import UNREGISTER_COMMAND, run_every_fault
from tests.support.mocks.requests import send

ONE_BROKER = {"nodes": "3000=4.4", "topic": ["t"], **BROKER_OPTIONS}


def test_the_setup_runs_once_and_every_run_sees_its_group():
    calls = []

    def commit(mock):
        calls.append(mock)
        send(mock.bootstrap_server, "OffsetCommit", version=8, group_id="g", topics=[{"name": "t", "partitions": [{}]}])

    def delete(mock):
        response = send(mock.bootstrap_server, "DeleteGroups", version=2, groups_names=["g"])
        assert response.results[0].error_code == ErrorCode.NONE

    report = every_fault(delete, setup=commit, faults="delay=0.001", **ONE_BROKER)
    assert len(calls) == 1
    assert len(report.results) == 1
    assert report.wrong == []


def test_a_failing_setup_ends_the_run():
    def fail(_mock):
        raise RuntimeError("the setup failed")

    with pytest.raises(BaselineFailedError, match="the setup exits with 1"):
        every_fault(read_metadata, setup=fail, **BROKER_OPTIONS)


@pytest.mark.extended
def test_a_setup_command_changes_what_the_command_finds():
    """The setup unregisters controller 9990, so the same command then fails even without a fault."""
    result = run_every_fault(
        "--register", "9990=4.0", "--setup", " ".join(UNREGISTER_COMMAND), "--", *UNREGISTER_COMMAND
    )
    assert result.returncode == 2, "a usage error"
    assert "without any fault it exits with 1" in result.stderr


@pytest.mark.extended
def test_a_setup_command_needs_an_address():
    assert "--setup: the command must contain" in run_every_fault("--setup", "true", "--", *UNREGISTER_COMMAND).stderr


def test_an_election_does_not_restore_a_deleted_topic():
    def delete(mock):
        send(get_server(mock), "DeleteTopics", version=5, topic_names=["t"], timeout_ms=9000)
        read_metadata(mock)

    assert every_fault(delete, faults="elect@Metadata", topic=["t"], **BROKER_OPTIONS).wrong == []


def test_every_run_starts_with_the_leaders_spread():
    def check_leaders(mock):
        partitions = read_metadata(mock, "t").topics[0].partitions
        assert [partition.leader_id for partition in partitions] == [3000, 3001, 3002]

    assert every_fault(check_leaders, faults="delay=0.001", topic=["t:3:2"], **BROKER_OPTIONS).wrong == []
