"""Tests ``kafka-upgrade ok-to-stop``, which reports whether stopping a node would cause an outage.

After ``deny_log`` the command cannot fetch the metadata log, and must ask the brokers instead.
"""

import pytest

from kafkaproto.client.quorum_info import RUNNING_MS
from kafkaproto.common.constants import AclOperation, AclResourceType
from mockcontroller import running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.upgrade.kafka_upgrade_runs import (
    BLOCKED,
    INCOMPLETE,
    NODES,
    PASSED,
    act_before_rounds,
    create_topic,
    deny_log,
    restrict,
    restrict_cluster,
    run_json,
    running_combined_cluster,
    shorten_waits,
)


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    shorten_waits(monkeypatch)


@pytest.fixture
def cluster():
    """The combined nodes 1 to 3 of Kafka 4.2, at metadata.version 4.1. Topic "orders" needs 2 of its 3 replicas."""
    with running_combined_cluster() as cluster:
        yield cluster


@pytest.fixture
def cluster_without_log_access(cluster):
    deny_log(cluster)
    return cluster


@pytest.mark.extended
@pytest.mark.parametrize("cluster_fixture", ["cluster", "cluster_without_log_access"])
def test_killed_node_does_not_count_while_it_is_still_in_the_isr(request, cluster_fixture):
    cluster = request.getfixturevalue(cluster_fixture)
    stop = f"ok-to-stop -b {cluster.node(1).bootstrap_server} --node-id 2"
    assert run_json(stop).code == PASSED
    cluster.kill(3)
    code, report = run_json(f"{stop} --accept-unavoidable")
    assert code == BLOCKED
    assert {outage["kind"] for outage in report["outages"]} == {"quorum", "under-min-isr"}


def test_isr_is_confirmed_at_its_leader(cluster):
    """The bootstrap broker reports a full ISR, but broker 2, which leads a partition, reports a smaller one."""
    deny_log(cluster)

    def shrink(response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.isr_nodes = [1, 2]

    cluster.node(2).fault("Metadata", times=None, edit=shrink)
    assert run_json(f"ok-to-stop -b {cluster.node(1).bootstrap_server} --node-id 1").code == BLOCKED


@pytest.mark.extended
@pytest.mark.parametrize(
    ("operations", "message"),
    [
        pytest.param((), "hidden without DESCRIBE", id="hidden topic"),
        pytest.param((AclOperation.DESCRIBE,), "min.insync.replicas of topic orders", id="hidden configs"),
    ],
)
def test_hidden_topic_or_minimum_makes_a_stop_incomplete(cluster, operations, message):
    restrict(cluster, AclResourceType.TOPIC, "orders", *operations)
    stop = f"ok-to-stop -b {cluster.bootstrap_server} --node-id 2"
    assert run_json(stop).code == PASSED, "the log shows everything"
    deny_log(cluster)
    code, report = run_json(stop)
    assert code == INCOMPLETE
    assert message in report["notChecked"][0]


def test_topic_shows_the_brokers_minimum_without_permission_on_the_cluster(cluster):
    create_topic(cluster, "inheriting")
    alter = "--alter --broker-defaults --add-config min.insync.replicas=3"
    assert run_line(f"kafka-configs --bootstrap-controller {cluster.bootstrap} {alter}").code == 0
    restrict_cluster(cluster, AclOperation.DESCRIBE)
    code, report = run_json(f"ok-to-stop -b {cluster.bootstrap_server} --node-id 2")
    assert code == BLOCKED
    assert [outage["topics"] for outage in report["outages"]] == [["inheriting"]]


@pytest.mark.extended
def test_wait_asks_again_until_the_stop_is_safe(cluster, monkeypatch):
    cluster.kill(3)
    rounds = act_before_rounds(monkeypatch, {3: lambda: cluster.start(3)})
    code, _, err = run_line(f"kafka-upgrade ok-to-stop -C {cluster.node(1).bootstrap} --node-id 2 --wait 60")
    assert code == PASSED
    assert len(rounds) >= 3
    assert err.count("waiting: The quorum loses its majority") == 1


@pytest.mark.extended
def test_broker_whose_fetch_has_stalled_still_has_its_partitions(cluster):
    create_topic(cluster, "single", replicas=1)
    stall_ms = RUNNING_MS + 5_000  # Too long for the node to count as running.

    def stall(response):
        for voter in response.topics[0].partitions[0].current_voters:
            if voter.replica_id == 3:
                voter.last_fetch_timestamp -= stall_ms

    cluster.fault("DescribeQuorum", times=None, edit=stall)
    code, report = run_json(f"ok-to-stop -C {cluster.bootstrap} --node-id 3")
    assert code == BLOCKED
    assert [outage["topics"] for outage in report["outages"]] == [["single"]]


def test_controllers_that_cannot_describe_their_configs_can_be_stopped():
    with running_cluster(nodes=NODES, quorum="static", api_versions="DescribeConfigs=none") as cluster:
        code, report = run_json(f"ok-to-stop -C {cluster.bootstrap} --node-id 3")
    assert code == PASSED
    assert "controllers before 3.7" in report["assumptions"][0]


def test_static_voters_cannot_override_the_leader_for_a_stop():
    with running_cluster(nodes=NODES, quorum="static") as cluster:
        cluster.kill(3)
        code, report = run_json(f"ok-to-stop -C {cluster.node(1).bootstrap} --node-id 2 --static-voters 1")
    assert code == INCOMPLETE
    assert "unlike --static-voters" in report["notChecked"][0]
