"""Tests our ``kafka-metadata-quorum`` with real controllers.

Covers U4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import VotersRecord
from mockcontroller import MockCluster, MockController
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController
from tests.support.real_kafka.nodes import random_uuid
from tests.support.real_kafka.quorum_tool import normalize_output, run_our_quorum_tool
from tests.support.releases import NEWEST


def _mask_numbers(text: str) -> list[str]:
    return [re.sub(r"\d+", "n", line) for line in normalize_output(text)]


def _get_process(quorum: MockCluster, node: MockController):
    return quorum.backend.runners[node.node_id].process


def add_voter(tools: KafkaTools, quorum: MockCluster, observer: MockController) -> None:
    """Add the observer as a voter. The dry run must match Kafka's, and a second attempt must fail."""
    connection = ("--bootstrap-controller", quorum.bootstrap)
    config = str(_get_process(quorum, observer).config_file)
    directory_id = uuid_to_text(_get_process(quorum, observer).directory_id)
    endpoint = f"CONTROLLER://{observer.bootstrap}"
    description = f"controller {observer.node_id} with directory id {directory_id} and endpoints: {endpoint}\n"
    add = (*connection, "--command-config", config, "add-controller")
    dry_run = run_our_quorum_tool(*add, "--dry-run")
    assert dry_run.returncode == 0
    assert dry_run.stdout == tools.metadata_quorum(*add, "--dry-run").stdout
    added = run_our_quorum_tool(*add)
    assert added.returncode == 0
    assert added.stdout == f"Added {description}"
    assert added.stderr == ""
    assert "DUPLICATE_VOTER (126)" in run_our_quorum_tool(*add).stderr


def check_descriptions_match_kafkas_tool(tools: KafkaTools, quorum: MockCluster) -> None:
    connection = ("--bootstrap-controller", quorum.bootstrap)
    for command in (("describe", "--status"), ("describe", "--replication")):
        actual = run_our_quorum_tool(*connection, *command)
        expected = tools.metadata_quorum(*connection, *command)
        assert actual.returncode == 0, actual.stderr
        # Offsets advance between the calls, since a real leader writes twice a second.
        assert _mask_numbers(actual.stdout) == _mask_numbers(expected.stdout)


def remove_and_unregister_voter(tools: KafkaTools, quorum: MockCluster, voter: MockController) -> None:
    """Remove the voter with --unregister. The dry run must match Kafka's, and a second attempt must fail."""
    connection = ("--bootstrap-controller", quorum.bootstrap)
    directory_id = uuid_to_text(_get_process(quorum, voter).directory_id)
    remove = (*connection, "remove-controller", "-i", str(voter.node_id), "-d", directory_id, "--unregister")
    assert run_our_quorum_tool(*remove, "--dry-run").stdout == tools.metadata_quorum(*remove, "--dry-run").stdout
    result = run_our_quorum_tool(*remove)
    assert result.returncode == 0
    assert result.stderr == ""
    assert result.stdout == (
        f"Removed KRaft controller {voter.node_id} with directory id {directory_id}\n"
        f"Unregistered KRaft controller {voter.node_id}\n"
    )
    assert voter.node_id not in quorum.registrations

    second_removal = run_our_quorum_tool(*remove)
    assert second_removal.returncode == 1
    assert second_removal.stdout == ""
    assert "VOTER_NOT_FOUND (127)" in second_removal.stderr
    assert f"kafka-cluster unregister-controller --id {voter.node_id}" in second_removal.stderr


def test_our_tool_adds_describes_and_removes_a_real_voter(kafka_tools: GetKafkaTools, make_real_cluster) -> None:
    """An observer becomes a voter, stops, and is removed with --unregister (U4)."""
    tools = kafka_tools(NEWEST)
    quorum = make_real_cluster(3000, 3001, 3002, voters=[3000, 3001])
    observer = quorum.nodes[3002]
    add_voter(tools, quorum, observer)
    check_descriptions_match_kafkas_tool(tools, quorum)
    quorum.stop(observer.node_id)
    remove_and_unregister_voter(tools, quorum, observer)


def test_our_tool_unregisters_nothing_when_a_static_quorum_rejects_the_removal(static_quorum: MockCluster) -> None:
    """The error suggests ``unregister-controller`` instead (U4)."""
    connection = ("--bootstrap-controller", static_quorum.bootstrap)
    voter_id = 3001
    result = run_our_quorum_tool(
        *connection, "remove-controller", "-i", str(voter_id), "-d", random_uuid(), "--unregister"
    )
    assert result.returncode == 1
    assert result.stdout == ""
    assert "UNSUPPORTED_VERSION (35)" in result.stderr
    assert f"kafka-cluster unregister-controller --id {voter_id}" in result.stderr
    assert set(static_quorum.registrations) == set(static_quorum.nodes)


def test_mock_adds_a_real_controller_as_voter(
    make_mock_controller: MakeMockController, kafka_tools: GetKafkaTools
) -> None:
    """The mock connects to the real node, and records its kraft.version range, which is 0-1 in Kafka 4.4."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    mock = make_mock_controller()
    with JoiningNode(NEWEST, "controller", find_quorum(mock.bootstrap), node_id=3001) as real:
        connection = ("--bootstrap-controller", mock.bootstrap, "--command-config", str(real.config_file))
        result = run_our_quorum_tool(*connection, "add-controller")
    assert result.returncode == 0
    assert result.stderr == ""
    record = next(record for record in reversed(mock.records) if isinstance(record, VotersRecord))
    assert record.voters[-1].voter_id == 3001
    feature = record.voters[-1].kraft_version_feature
    assert feature.min_supported_version == 0
    assert feature.max_supported_version == 1
