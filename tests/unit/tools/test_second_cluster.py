"""No command reports on or changes a second cluster, whichever discoverable address leads there."""

import json
from contextlib import ExitStack, contextmanager

import pytest

from kafkaproto.client import ClientError, ClusterIdError
from kafkaproto.tools.inspect import kafkaproto_command
from mockcontroller import running, running_cluster
from mockcontroller.command import mock_broker, real_kafka
from tests.forwarding import forwarding
from tests.unit.tools.command_lines import run_line
from tests.unit.tools.in_process import run

pytestmark = pytest.mark.usefixtures("short_guard_waits")

CLUSTER = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "metadata_version": "4.0", "topic": ["t"]}
STALE_ADDRESS = "127.0.0.1:1"
DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
COMMANDS = [
    "explain-upgrade {at} --release-version 4.4 --plan",
    "kafka-upgrade ok-to-stop {at} --node-id 3",
    "kafka-cluster cluster-id {at}",
    "kafka-cluster list-endpoints {at}",
    "kafka-cluster api-versions {at}",
    "kafka-cluster decommission-controller {at} --id 9 --reregister",
    "kafka-cluster decommission-controller {at} --id 9",
    "kafka-cluster unregister-controller {at} --id 9",
    "kafka-cluster unregister {at} --id 8",
    "kafka-features {at} describe",
    "kafka-features {at} describe --node-id 1",
    "kafka-features {at} describe --node-id 3",
    "kafka-features {at} describe --node-id 9",
    "kafka-features {at} upgrade --release-version 4.1",
    "kafka-features {at} downgrade --feature transaction.version=1",
    "kafka-features {at} disable --feature group.version",
    "kafka-metadata-quorum {at} describe --status",
    "kafka-metadata-quorum {at} describe --replication",
    "kafka-metadata-quorum {at} add-controller",
    f"kafka-metadata-quorum {{at}} remove-controller -i 3 -d {DIRECTORY_ID} --unregister",
    f"kafka-metadata-quorum {{at}} remove-controller -i 3 -d {DIRECTORY_ID} --dry-run",
    "kafka-configs {at} --describe --entity-type brokers --all",
    "kafka-configs {at} --describe --entity-type groups",
    "kafka-configs {at} --alter --topic t --add-config retention.ms=1",
    "kafka-configs {at} --alter --broker 1 --add-config log.cleaner.threads=2",
    "kafka-configs {at} --alter --broker-logger 3 --add-config root=DEBUG",
    "kafka-configs {at} --alter --user alice --add-config producer_byte_rate=1",
]


@pytest.fixture
def settings(tmp_path):
    """Client settings that are also the properties of a controller to add."""
    (tmp_path / "meta.properties").write_text(f"directory.id={DIRECTORY_ID}")
    path = tmp_path / "settings"
    path.write_text(
        f"retries=2\nretry.backoff.ms=0\nnode.id=3\nprocess.roles=controller\nlog.dirs={tmp_path}\n"
        f"controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{STALE_ADDRESS}"
    )
    return f"--command-config {path}"


def assert_only_asked_for_its_id(cluster, command):
    for request in cluster.received:
        verifies = request.body.NAME == "FetchRequest" and request.body.cluster_id is not None
        assert verifies or request.body.NAME in ("ApiVersionsRequest", "DescribeClusterRequest"), command


def list_addresses(cluster):
    addresses = {f"controller {node_id}": cluster.node(node_id).bootstrap for node_id in (1, 2, 3)}
    return addresses | {f"broker {node_id}": cluster.node(node_id).bootstrap_server for node_id in (1, 2, 3)}


@pytest.mark.parametrize("taken_over", ["controller 1", "controller 3", "broker 1", "broker 3", "stale"])
@pytest.mark.parametrize("other_level", ["4.0", "3.6"])
def test_no_command_uses_a_second_cluster_at_a_discovered_address(settings, taken_over, other_level):
    with (
        running_cluster(**CLUSTER, register=["9=4.0"]) as ours,
        running_cluster(**CLUSTER | {"metadata_version": other_level}) as other,
    ):
        advertised = list_addresses(ours).get(taken_over, STALE_ADDRESS)
        mapping = f"{advertised}={list_addresses(other).get(taken_over, other.active.bootstrap)}"
        # Its ApiVersions response is the only one that a command gets to see.
        other.fault("ApiVersions", edit={"finalizedFeaturesEpoch": 987654321}, times="always")
        record_count = len(other.records)
        follower = ours.node(2)
        for bootstrap in (f"controller {follower.bootstrap}", f"server {follower.bootstrap_server}"):
            for command in COMMANDS:
                _, out, _ = run_line(command.format(at=f"--bootstrap-{bootstrap} --connect-to {mapping} {settings}"))
                assert_only_asked_for_its_id(other, command)
                assert "987654321" not in out
                assert other.cluster_id not in out.replace(f"belongs to cluster {other.cluster_id}", "")
        try:
            with running(from_controller=follower.bootstrap, connect_to=mapping) as copy:
                assert copy.cluster_id == ours.cluster_id
        except ClusterIdError:
            assert taken_over == "controller 1"
        assert_only_asked_for_its_id(other, "--from-controller")
        assert other.received, "the address was never discovered"
        assert len(other.records) == record_count


@pytest.mark.parametrize("level", ["4.0", "3.6"])
def test_every_command_fails_on_another_id_than_the_expected_one(settings, level):
    # One id in 64 begins with a dash.
    pin = ["--expect-cluster-id", "-" + DIRECTORY_ID[1:]]
    with running_cluster(**CLUSTER | {"metadata_version": level}) as cluster:
        for bootstrap in (f"controller {cluster.bootstrap}", f"server {cluster.bootstrap_server}"):
            for command in COMMANDS:
                code, out, err = run_line(command.format(at=f"--bootstrap-{bootstrap} {' '.join(pin)} {settings}"))
                assert code != 0, command
                needs_other_role = "requires --bootstrap-controller" in err or "require --bootstrap-server" in err
                assert "the expected cluster -vDxz" in out + err or needs_other_role, command
        address = cluster.active.bootstrap
        for main, *arguments in (
            (mock_broker.main, "-C", address, "--id", 7),
            (real_kafka.main, "4.4.0", "broker", "-C", address),
            (kafkaproto_command.main, "tap", "--listen", "127.0.0.1:0", "--to", address),
        ):
            code, _, err = run(main, *arguments, *pin)
            assert code == 1, err
            assert "the expected cluster" in err, err
        with pytest.raises(ClientError, match="the expected cluster"), ExitStack() as stack:
            stack.enter_context(running(from_controller=address, expect_cluster_id="another"))
        assert_only_asked_for_its_id(cluster, "any")


@pytest.mark.parametrize("same_id", [False, True])
def test_a_leading_bootstrap_address_wins_over_the_advertised_one(same_id):
    stuck = {
        "release": "3.9",
        "behaviour": "vanilla",
        "quorum": "static",
        "metadata_version": "3.7",
        "register": "9=3.7",
    }
    with (
        running(**stuck) as other,
        running(**stuck, advertise=other.bootstrap, cluster_id=other.cluster_id if same_id else None) as ours,
    ):
        at = f"--bootstrap-controller 127.0.0.1:{ours.port}"
        report = json.loads(run_line(f"explain-upgrade {at} --release-version 3.9 --plan --format json")[1])
        assert report["clusterId"] == ours.cluster_id
        assert [run_line(step["command"])[0] for step in report["plan"]] == [0, 0]
        assert "FinalizedVersionLevel: 3.9-IV0" in run_line(f"kafka-features {at} describe --node-id 3000")[1]
        assert not other.received


@contextmanager
def follower_without_id():
    with running_cluster(nodes="1=4.4,2=4.4", metadata_version="3.6") as cluster:
        yield cluster, f"explain-upgrade -C {cluster.node(2).bootstrap} --release-version 4.4"


def test_a_report_is_unverified_unless_a_known_id_is_confirmed_by_fetch():
    with follower_without_id() as (cluster, command):
        assert "Cluster ID: unverified" in run_line(command)[1]
        report = json.loads(run_line(f"{command} --format json")[1])
        assert report["clusterId"] is None
        assert report["complete"] is False
        assert f"Cluster ID: {cluster.cluster_id}" in run_line(f"{command} --expect-cluster-id {cluster.cluster_id}")[1]


def test_a_bootstrap_node_without_an_id_still_denies_that_of_another_cluster():
    with follower_without_id() as (cluster, command), running(node_id=1) as other:
        code, out, err = run_line(f"{command} --connect-to {cluster.active.bootstrap}={other.bootstrap}")
    assert code == 2
    assert out == ""
    assert f"belongs to cluster {other.cluster_id}" in err


def test_the_pin_fails_if_neither_request_is_permitted():
    with running(authorizer="standard") as mock:
        code, _, err = run_line(f"kafka-cluster cluster-id -C {mock.bootstrap} --expect-cluster-id {mock.cluster_id}")
    assert code == 1
    assert "can't be verified" in err


def test_the_leader_is_not_searched_at_stale_addresses_before_kafka_3_9():
    with forwarding() as stale:
        options = {"nodes": "11=4.4,12=4.4", "register": f"1=4.0@{stale.address}", "api_versions": "Fetch=4-16"}
        with running_cluster(**options) as cluster:
            cluster.fault("DescribeQuorum", error="NOT_LEADER_OR_FOLLOWER", times=3)
            _, out, _ = run_line(f"explain-upgrade -C {cluster.node(12).bootstrap} --release-version 4.4")
    assert f"Cluster ID: {cluster.cluster_id}" in out
    assert stale.connections == 0


def test_the_brokers_in_an_unverified_log_show_whose_it_is():
    old = CLUSTER | {"metadata_version": "3.6"}
    with running_cluster(**old) as ours, running_cluster(**old) as other:
        command = f"explain-upgrade -C {ours.node(2).bootstrap} --release-version 3.9 --plan"
        assert f"Cluster ID: {ours.cluster_id}" in run_line(command)[1]
        code, out, err = run_line(f"{command} --connect-to {ours.active.bootstrap}={other.active.bootstrap}")
    assert code == 2
    assert out == ""
    assert "another cluster" in err


def test_a_command_never_has_a_rejected_address_without_a_pin():
    old = {"metadata_version": "3.6", "broker_listen": "127.0.0.1:0"}
    with running(**old) as other, running(**old, broker_advertise=other.bootstrap_server) as ours:
        _, out, _ = run_line(f"explain-upgrade -C {ours.bootstrap} --release-version 3.9 --plan")
    assert "kafka-features --bootstrap-server HOST:PORT " in out
