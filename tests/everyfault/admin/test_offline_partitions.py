"""every-fault does not blame a client for a partition that a fault left without a replica.

A topic is given as ``NAME[:PARTITIONS]``, and has its only replicas on the node that ``kill`` crashes.
``report.wrong`` has the cases for which the client is blamed, and ``result.right`` is true for the others.
`everyfault.admin.offline_partitions` states the rules.
"""

from xml.etree import ElementTree

import pytest

from everyfault.cases.outcomes import Outcome
from everyfault.report.junit import write_junit
from everyfault.report.page import write_page
from kafkaproto.common.constants import ConfigResourceType
from mockcontroller import every_fault
from tests.everyfault.broker_clients import (
    BROKER_OPTIONS,
    get_server,
    list_offset,
    read_metadata,
    wait_until_dead_brokers_are_fenced,
)
from tests.support.mocks.requests import send

KILLED_ID = 3000
"""The leader of the three nodes, which ``kill`` crashes. By default, `get_server` returns another node."""
SURVIVOR_ID = 3001
UNSET_COUNTS = {"num_partitions": -1, "replication_factor": -1}
"""What CreateTopics requires beside an explicit assignment."""


@pytest.fixture(scope="module")
def report():
    """The report on a client that fails because the kill of the leader leaves its topic offline."""
    return every_fault(list_offset, faults="kill@ListOffsets", topic=["t:2", "unused"], **BROKER_OPTIONS)


def test_a_failure_at_an_offline_partition_is_not_counted(report):
    (case,) = report.as_json()["cases"]
    assert case["outcome"] == "clean-failure"
    assert case["right"] is True
    assert case["offline"] == ["t-0", "t-1"]
    assert "none wrong, 1 offline" in str(report)


def test_the_html_report_marks_an_offline_case_as_untested(report, tmp_path):
    write_page(report, tmp_path / "page.html", title="")
    assert 'class="badge untested" href="#case-0">offline<' in (tmp_path / "page.html").read_text()


def test_the_junit_report_skips_an_offline_case(report, tmp_path):
    write_junit(report, tmp_path / "report.xml", name="")
    assert ElementTree.parse(tmp_path / "report.xml").getroot().get("skipped") == "1"


def test_a_failure_counts_if_the_client_does_not_use_the_topic():
    def list_groups(mock):
        send(get_server(mock, node_id=KILLED_ID), "ListGroups", version=4)

    report = every_fault(list_groups, faults="kill", topic=["t"], **BROKER_OPTIONS)
    assert [result.outcome for result in report.wrong] == [Outcome.CLEAN_FAILURE]


def test_a_failure_counts_if_a_rerun_succeeds_without_the_partition():
    def describe(mock):
        first_running_id = min(mock.nodes)
        server = get_server(mock, first_running_id)
        send(server, "Metadata", version=9, topics=None)

    report = every_fault(describe, faults="kill", topic=["t"], **BROKER_OPTIONS)
    assert [(result.outcome, result.rerun_exit) for result in report.wrong] == [(Outcome.CLEAN_FAILURE, 0)]


@pytest.mark.parametrize("topics", [None, [{"name": "t"}]], ids=["all topics", "named topic"])
def test_a_client_that_requires_a_leader_is_not_blamed(topics):
    def require_leader(mock):
        response = send(get_server(mock), "Metadata", version=9, topics=topics)
        assert response.topics[0].partitions[0].leader_id in mock.nodes

    (result,) = every_fault(require_leader, faults="kill", topic=["t"], **BROKER_OPTIONS).results
    assert result.right is True
    assert result.offline == ["t-0"]


@pytest.mark.extended
@pytest.mark.parametrize("topics", [None, [{"name": "t"}]], ids=["all topics", "named topic"])
def test_a_client_without_failover_is_blamed_although_its_topic_is_offline(topics):
    def describe(mock):
        send(get_server(mock, node_id=KILLED_ID), "Metadata", version=9, topics=topics)

    report = every_fault(describe, faults="kill", topic=["t"], **BROKER_OPTIONS)
    assert [(result.outcome, result.offline) for result in report.wrong] == [(Outcome.CLEAN_FAILURE, ())]


def test_a_client_that_needs_the_original_placement_is_not_blamed():
    def require_first_broker(mock):
        assert read_metadata(mock, "t").topics[0].partitions[0].replica_nodes == [KILLED_ID]
        assert KILLED_ID in mock.nodes

    (result,) = every_fault(require_first_broker, faults="kill", topic=["t"], **BROKER_OPTIONS).results
    assert result.right is True
    assert result.offline == ["t-0"]


def test_a_client_that_creates_a_partition_on_the_killed_broker_is_not_blamed():
    def create_and_read(mock):
        topic = {"name": "t", **UNSET_COUNTS, "assignments": [{"broker_ids": [KILLED_ID]}]}
        send(get_server(mock), "CreateTopics", version=7, topics=[topic], timeout_ms=1000)
        list_offset(mock)

    (result,) = every_fault(create_and_read, faults="kill@ListOffsets", **BROKER_OPTIONS).results
    assert result.right is True
    assert result.offline == ["t-0"]


def test_a_client_that_moves_a_partition_to_the_killed_broker_is_not_blamed():
    def move_and_read(mock):
        topics = [{"name": "t", "partitions": [{"replicas": [KILLED_ID]}]}]
        send(get_server(mock), "AlterPartitionReassignments", version=0, topics=topics, timeout_ms=1000)
        mock.wait_for(lambda: mock.cluster.state.committed.topics.find("t").partitions[0].replicas == [KILLED_ID])
        list_offset(mock)

    (result,) = every_fault(move_and_read, faults="kill@ListOffsets", topic=["t"], **BROKER_OPTIONS).results
    assert result.right is True
    assert result.offline == ["t-0"]


def test_a_client_that_silently_skips_its_change_is_blamed():
    def configure(mock):
        read_metadata(mock, "t")
        if KILLED_ID in mock.nodes:
            resource = {
                "resource_type": ConfigResourceType.TOPIC,
                "resource_name": "t",
                "configs": [{"name": "retention.ms", "value": "1"}],
            }
            send(get_server(mock), "IncrementalAlterConfigs", version=1, resources=[resource])

    report = every_fault(configure, faults="kill@Metadata", topic=["t"], **BROKER_OPTIONS)
    assert [result.outcome for result in report.wrong] == [Outcome.FALSE_SUCCESS]


def test_a_reassignment_from_a_dead_broker_is_not_counted():
    def reassign(mock):
        topics = [{"name": "t", "partitions": [{"replicas": [SURVIVOR_ID]}]}]
        read_metadata(mock)
        wait_until_dead_brokers_are_fenced(mock)
        send(get_server(mock), "AlterPartitionReassignments", version=0, topics=topics)

    (result,) = every_fault(reassign, faults="kill@Metadata", topic=["t"], **BROKER_OPTIONS).results
    assert result.outcome == Outcome.FALSE_SUCCESS
    assert result.right is True
    assert result.offline == ["t-0"]
