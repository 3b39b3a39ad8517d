"""``kafka-metadata-quorum`` describes a quorum, and rejects invalid arguments.

``-i`` is --controller-id, and ``-d`` is --controller-directory-id.
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.tools.kafka.kafka_metadata_quorum import main
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockCluster
from tests.client.tools.quorum_runs import expect_error_line, run_at
from tests.support.commands import in_process

THREE_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
"""Three unpatched 4.4 controllers. By default all are voters of a dynamic quorum, and 3000 is the leader."""
DIRECTORY_ID_A = uuid.UUID(int=1)


def test_describe_status_shows_the_cluster_and_its_observers(make_mock_cluster: MakeMockCluster) -> None:
    """The status is requested through a follower. tests/client/interop compares the output with Kafka's own tool."""
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001")
    code, out, err = run_at(cluster.nodes[3001], "describe", "--status")
    assert code == 0
    assert err == ""
    lines = dict(line.split(":", 1) for line in out.splitlines())
    assert list(lines) == [
        "ClusterId",
        "LeaderId",
        "LeaderEpoch",
        "HighWatermark",
        "MaxFollowerLag",
        "MaxFollowerLagTimeMs",
        "CurrentVoters",
        "CurrentObservers",
    ]
    assert lines["ClusterId"].strip() == cluster.cluster_id
    assert lines["CurrentObservers"].strip().startswith('[{"id": 3002, "directoryId": "')


def test_describe_replication_has_a_row_for_each_node(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=THREE_NODES, voters="3000,3001")
    code, out, _ = run_at(cluster, "describe", "--replication", "--human-readable")
    assert code == 0
    assert [line.split()[0] for line in out.splitlines()] == ["NodeId", "3000", "3001", "3002"]
    assert "ms ago" in out


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["describe"], "--status or --replication"),
        (["describe", "--status", "--replication"], "only one"),
        (["describe", "--status", "--human-readable"], "requires --replication"),
        (["add-controller"], "--command-config"),
        (["remove-controller", "-i", "1", "-d", "xx"], "'xx' is not a UUID"),
        (["remove-controller", "-i", "1", "-d", "x"], "'x' is not a UUID"),
        (["remove-controller", "-i", "-1", "-d", uuid_to_text(DIRECTORY_ID_A)], "negative"),
    ],
)
def test_invalid_arguments_are_rejected_before_any_request(
    arguments: list[str], reason: str, mock_controller: MockController
) -> None:
    assert reason in expect_error_line(run_at(mock_controller, *arguments))
    assert mock_controller.received == []


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(["describe", "--status"], id="no address"),
        pytest.param(
            ["--bootstrap-controller", "a:1", "--bootstrap-server", "b:1", "describe", "--status"],
            id="both bootstrap options",
        ),
        pytest.param(["--bootstrap-controller", "a:1"], id="no command"),
        pytest.param(["--bootstrap-controller", "a:1", "nonsense"], id="unknown command"),
        pytest.param(
            ["--bootstrap-controller", "a:1", "remove-controller", "-i", "x", "-d", uuid_to_text(DIRECTORY_ID_A)],
            id="controller id is not a number",
        ),
        pytest.param(
            ["--bootstrap-controller", "a:1", "remove-controller", "-d", uuid_to_text(DIRECTORY_ID_A)],
            id="no controller id",
        ),
    ],
)
def test_usage_error_exits_with_1(arguments: list[str]) -> None:
    code, out, err = in_process.run(main, *arguments)
    assert code == 1
    assert out == ""
    assert err.startswith("usage: kafka-metadata-quorum")


def test_help_exits_with_0_as_in_kafka() -> None:
    code, out, err = in_process.run(main, "--help")
    assert code == 0
    assert err == ""
    assert "remove-controller" in out


def test_help_explains_both_steps_of_a_removal() -> None:
    """The help promises only what happens (D18 in docs/dev/requirements.md)."""
    code, out, _ = in_process.run(main, "--bootstrap-controller", "a:1", "remove-controller", "--help")
    assert code == 0
    text = " ".join(out.split())
    for phrase in ("If the first fails, the second is not tried", "stays removed", "registers again at once"):
        assert phrase in text
