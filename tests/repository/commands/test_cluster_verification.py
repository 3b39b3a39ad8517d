"""Tests how commands verify a cluster whose id is unavailable, or whose advertised addresses are misleading.

The first node of each cluster is its leader.
"""

import json
from contextlib import contextmanager

import pytest

from mockcontroller import running, running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.forwarding import forwarding

pytestmark = pytest.mark.usefixtures("short_guard_waits")

# At this metadata.version, controllers do not report their cluster id.
VERSION_WITHOUT_ID = "3.6"
FOLLOWER_ID = 2
CLUSTER = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "metadata_version": "4.0", "topic": ["t"]}
TOOL_FAILURE_EXIT_CODE = 1
NO_REPORT_EXIT_CODE = 2


@pytest.mark.parametrize("same_id", [False, True])
def test_leader_is_used_at_its_bootstrap_address_even_if_it_advertises_another_cluster(same_id):
    options = {
        "node_id": 3000,
        "release": "3.9",
        "behaviour": "vanilla",
        "quorum": "static",
        "metadata_version": "3.7",
        "register": "9=3.7",
    }
    with (
        running(**options) as other_cluster,
        running(
            **options, advertise=other_cluster.bootstrap, cluster_id=other_cluster.cluster_id if same_id else None
        ) as own_cluster,
    ):
        connection = f"--bootstrap-controller 127.0.0.1:{own_cluster.port}"
        report = json.loads(run_line(f"kafka-upgrade plan {connection} --release-version 3.9 --format json").out)
        assert report["clusterId"] == own_cluster.cluster_id
        decommission, finalization = report["plan"]
        assert run_line(decommission["command"]).code == 0
        assert run_line(finalization["command"]).code == 0
        assert "FinalizedVersionLevel: 3.9-IV0" in run_line(f"kafka-features {connection} describe --node-id 3000").out
        assert not other_cluster.received


@contextmanager
def start_cluster_without_id():
    """Yield a cluster too old to report its id, and a command that reports on it through a follower."""
    with running_cluster(nodes="1=4.4,2=4.4", metadata_version=VERSION_WITHOUT_ID) as cluster:
        yield cluster, f"kafka-upgrade check -C {cluster.node(FOLLOWER_ID).bootstrap} --release-version 4.4"


def test_report_is_unverified_if_the_cluster_does_not_report_its_id():
    with start_cluster_without_id() as (_, command):
        assert "Cluster ID: unverified" in run_line(command).out
        report = json.loads(run_line(f"{command} --format json").out)
        assert report["clusterId"] is None
        assert report["complete"] is False


def test_expected_id_is_confirmed_by_fetch_if_the_cluster_does_not_report_it():
    with start_cluster_without_id() as (cluster, command):
        pinned = run_line(f"{command} --expect-cluster-id {cluster.cluster_id}")
        assert f"Cluster ID: {cluster.cluster_id}" in pinned.out


def test_leader_of_another_cluster_is_rejected_even_if_the_bootstrap_node_reports_no_id():
    with start_cluster_without_id() as (cluster, command), running(node_id=1) as other_cluster:
        code, out, err = run_line(f"{command} --connect-to {cluster.active.bootstrap}={other_cluster.bootstrap}")
    assert code == NO_REPORT_EXIT_CODE
    assert out == ""
    assert f"belongs to cluster {other_cluster.cluster_id}" in err


def test_expected_id_cannot_be_verified_without_permission_for_describe_cluster_or_fetch():
    with running(authorizer="standard") as mock:
        code, _, err = run_line(f"kafka-cluster cluster-id -C {mock.bootstrap} --expect-cluster-id {mock.cluster_id}")
    assert code == TOOL_FAILURE_EXIT_CODE
    assert "can't be verified" in err


@pytest.mark.extended
def test_leader_is_not_searched_at_stale_addresses_before_kafka_3_9():
    """Fetch versions up to 16 make the nodes look older than 3.9. The fault forces a search for the leader."""
    with forwarding() as stale:
        options = {"nodes": "11=4.4,12=4.4", "register": f"1=4.0@{stale.address}", "api_versions": "Fetch=4-16"}
        with running_cluster(**options) as cluster:
            cluster.fault("DescribeQuorum", error="NOT_LEADER_OR_FOLLOWER", times=3)
            _, out, _ = run_line(f"kafka-upgrade check -C {cluster.node(12).bootstrap} --release-version 4.4")
    assert f"Cluster ID: {cluster.cluster_id}" in out
    assert stale.connections == 0


def test_brokers_in_an_unverified_log_identify_its_cluster():
    old_options = CLUSTER | {"metadata_version": VERSION_WITHOUT_ID}
    with running_cluster(**old_options) as own_cluster, running_cluster(**old_options) as other_cluster:
        command = f"kafka-upgrade plan -C {own_cluster.node(FOLLOWER_ID).bootstrap} --release-version 3.9"
        assert f"Cluster ID: {own_cluster.cluster_id}" in run_line(command).out
        code, out, err = run_line(
            f"{command} --connect-to {own_cluster.active.bootstrap}={other_cluster.active.bootstrap}"
        )
    assert code == NO_REPORT_EXIT_CODE
    assert out == ""
    assert "another cluster" in err


def test_plan_has_a_placeholder_instead_of_a_broker_address_of_another_cluster():
    old_options = {"metadata_version": VERSION_WITHOUT_ID, "broker_listen": "127.0.0.1:0"}
    with (
        running(**old_options) as other_cluster,
        running(**old_options, broker_advertise=other_cluster.bootstrap_server) as own_cluster,
    ):
        _, out, _ = run_line(f"kafka-upgrade plan -C {own_cluster.bootstrap} --release-version 3.9")
    assert "kafka-features --bootstrap-server HOST:PORT " in out
