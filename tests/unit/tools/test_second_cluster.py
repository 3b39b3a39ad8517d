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
# One id in 64 begins with a dash, and must not be taken for an option.
WRONG_PIN = "--expect-cluster-id -vDxzVmcRsaTz33bUuRU6A"
MARKER_EPOCH = 987654321
COMMANDS = [
    "explain-upgrade {connection} --release-version 4.4 --plan",
    "kafka-upgrade ok-to-stop {connection} --node-id 3",
    "kafka-cluster cluster-id {connection}",
    "kafka-cluster list-endpoints {connection}",
    "kafka-cluster api-versions {connection}",
    "kafka-cluster decommission-controller {connection} --id 9 --reregister",
    "kafka-cluster decommission-controller {connection} --id 9",
    "kafka-cluster unregister-controller {connection} --id 9",
    "kafka-cluster unregister {connection} --id 8",
    "kafka-features {connection} describe",
    "kafka-features {connection} describe --node-id 1",
    "kafka-features {connection} describe --node-id 3",
    "kafka-features {connection} describe --node-id 9",
    "kafka-features {connection} upgrade --release-version 4.1",
    "kafka-features {connection} downgrade --feature transaction.version=1",
    "kafka-features {connection} disable --feature group.version",
    "kafka-metadata-quorum {connection} describe --status",
    "kafka-metadata-quorum {connection} describe --replication",
    "kafka-metadata-quorum {connection} add-controller",
    f"kafka-metadata-quorum {{connection}} remove-controller -i 3 -d {DIRECTORY_ID} --unregister",
    f"kafka-metadata-quorum {{connection}} remove-controller -i 3 -d {DIRECTORY_ID} --dry-run",
    "kafka-configs {connection} --describe --entity-type brokers --all",
    "kafka-configs {connection} --describe --entity-type groups",
    "kafka-configs {connection} --alter --topic t --add-config retention.ms=1",
    "kafka-configs {connection} --alter --broker 1 --add-config log.cleaner.threads=2",
    "kafka-configs {connection} --alter --broker-logger 3 --add-config root=DEBUG",
    "kafka-configs {connection} --alter --user alice --add-config producer_byte_rate=1",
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
        verifies_id = request.body.NAME == "FetchRequest" and request.body.cluster_id is not None
        assert verifies_id or request.body.NAME in ("ApiVersionsRequest", "DescribeClusterRequest"), command


def list_addresses(cluster):
    addresses = {f"controller {node_id}": cluster.node(node_id).bootstrap for node_id in (1, 2, 3)}
    return addresses | {f"broker {node_id}": cluster.node(node_id).bootstrap_server for node_id in (1, 2, 3)}


def list_command_lines(entry_point, options):
    """Return every command twice: through the entry point's controller listener and through its broker listener."""
    bootstraps = (
        f"--bootstrap-controller {entry_point.bootstrap}",
        f"--bootstrap-server {entry_point.bootstrap_server}",
    )
    return [command.format(connection=f"{bootstrap} {options}") for bootstrap in bootstraps for command in COMMANDS]


def check_command_ignores(other_cluster, command):
    """Check that the command prints nothing from the other cluster, except its id in a rejection."""
    out = run_line(command).out
    assert_only_asked_for_its_id(other_cluster, command)
    assert str(MARKER_EPOCH) not in out
    rejection = f"belongs to cluster {other_cluster.cluster_id}"
    assert other_cluster.cluster_id not in out.replace(rejection, "")


@pytest.mark.parametrize("taken_over", ["controller 1", "controller 3", "broker 1", "broker 3", "stale"])
@pytest.mark.parametrize("other_level", ["4.0", "3.6"])
def test_no_command_uses_a_second_cluster_at_a_discovered_address(settings, taken_over, other_level):
    with (
        running_cluster(**CLUSTER, register=["9=4.0"]) as own_cluster,
        running_cluster(**CLUSTER | {"metadata_version": other_level}) as other_cluster,
    ):
        advertised = list_addresses(own_cluster).get(taken_over, STALE_ADDRESS)
        target = list_addresses(other_cluster).get(taken_over, other_cluster.active.bootstrap)
        mapping = f"{advertised}={target}"
        # Commands do see the other cluster's ApiVersions response. The marker shows whether they print it.
        other_cluster.fault("ApiVersions", edit={"finalizedFeaturesEpoch": MARKER_EPOCH}, times="always")
        record_count = len(other_cluster.records)
        follower = own_cluster.node(2)
        for command in list_command_lines(follower, f"--connect-to {mapping} {settings}"):
            check_command_ignores(other_cluster, command)

        try:
            with running(from_controller=follower.bootstrap, connect_to=mapping) as copy:
                assert copy.cluster_id == own_cluster.cluster_id
        except ClusterIdError:
            assert taken_over == "controller 1", "a copy may fail only if the leader's address is taken over"
        assert_only_asked_for_its_id(other_cluster, "--from-controller")
        assert other_cluster.received, "the address was never discovered"
        assert len(other_cluster.records) == record_count


@pytest.fixture(params=["4.0", "3.6"])
def cluster(request):
    """A cluster whose controllers report its id, and one that is too old for that."""
    with running_cluster(**CLUSTER | {"metadata_version": request.param}) as started_cluster:
        yield started_cluster


def test_every_command_rejects_an_unexpected_cluster_id(settings, cluster):
    for command in list_command_lines(cluster, f"{WRONG_PIN} {settings}"):
        code, out, err = run_line(command)
        assert code != 0, command
        needs_other_role = "requires --bootstrap-controller" in err or "require --bootstrap-server" in err
        assert "the expected cluster -vDxz" in out + err or needs_other_role, command
        assert_only_asked_for_its_id(cluster, command)


@pytest.mark.parametrize(
    ("main", "arguments"),
    [
        pytest.param(mock_broker.main, "--id 7 -C", id="mock-broker"),
        pytest.param(real_kafka.main, "4.4.0 broker -C", id="real-kafka"),
        pytest.param(kafkaproto_command.main, "tap --listen 127.0.0.1:0 --to", id="tap"),
    ],
)
def test_server_program_rejects_an_unexpected_cluster_id(cluster, main, arguments):
    code, _, err = run(main, *arguments.split(), cluster.active.bootstrap, *WRONG_PIN.split())
    assert code == 1, err
    assert "the expected cluster" in err
    assert_only_asked_for_its_id(cluster, arguments)


def test_cluster_with_an_unexpected_id_is_not_copied(cluster):
    with pytest.raises(ClientError, match="the expected cluster"), ExitStack() as stack:
        stack.enter_context(running(from_controller=cluster.active.bootstrap, expect_cluster_id="another"))
    assert_only_asked_for_its_id(cluster, "--from-controller")


@pytest.mark.parametrize("same_id", [False, True])
def test_leading_bootstrap_address_wins_over_the_advertised_one(same_id):
    options = {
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
        report = json.loads(run_line(f"explain-upgrade {connection} --release-version 3.9 --plan --format json").out)
        assert report["clusterId"] == own_cluster.cluster_id
        assert [run_line(step["command"]).code for step in report["plan"]] == [0, 0]
        assert "FinalizedVersionLevel: 3.9-IV0" in run_line(f"kafka-features {connection} describe --node-id 3000").out
        assert not other_cluster.received


@contextmanager
def start_cluster_without_id():
    """Yield a cluster too old to report its id, and a command that reports on it through a follower."""
    with running_cluster(nodes="1=4.4,2=4.4", metadata_version="3.6") as cluster:
        yield cluster, f"explain-upgrade -C {cluster.node(2).bootstrap} --release-version 4.4"


def test_report_is_unverified_unless_a_known_id_is_confirmed_by_fetch():
    with start_cluster_without_id() as (cluster, command):
        assert "Cluster ID: unverified" in run_line(command).out
        report = json.loads(run_line(f"{command} --format json").out)
        assert report["clusterId"] is None
        assert report["complete"] is False
        pinned = run_line(f"{command} --expect-cluster-id {cluster.cluster_id}")
        assert f"Cluster ID: {cluster.cluster_id}" in pinned.out


def test_bootstrap_node_without_an_id_still_denies_that_of_another_cluster():
    with start_cluster_without_id() as (cluster, command), running(node_id=1) as other_cluster:
        code, out, err = run_line(f"{command} --connect-to {cluster.active.bootstrap}={other_cluster.bootstrap}")
    assert code == 2
    assert out == ""
    assert f"belongs to cluster {other_cluster.cluster_id}" in err


def test_pin_fails_if_neither_request_is_permitted():
    with running(authorizer="standard") as mock:
        code, _, err = run_line(f"kafka-cluster cluster-id -C {mock.bootstrap} --expect-cluster-id {mock.cluster_id}")
    assert code == 1
    assert "can't be verified" in err


def test_leader_is_not_searched_at_stale_addresses_before_kafka_3_9():
    with forwarding() as stale:
        options = {"nodes": "11=4.4,12=4.4", "register": f"1=4.0@{stale.address}", "api_versions": "Fetch=4-16"}
        with running_cluster(**options) as cluster:
            cluster.fault("DescribeQuorum", error="NOT_LEADER_OR_FOLLOWER", times=3)
            _, out, _ = run_line(f"explain-upgrade -C {cluster.node(12).bootstrap} --release-version 4.4")
    assert f"Cluster ID: {cluster.cluster_id}" in out
    assert stale.connections == 0


def test_brokers_in_an_unverified_log_identify_its_cluster():
    old_options = CLUSTER | {"metadata_version": "3.6"}
    with running_cluster(**old_options) as own_cluster, running_cluster(**old_options) as other_cluster:
        command = f"explain-upgrade -C {own_cluster.node(2).bootstrap} --release-version 3.9 --plan"
        assert f"Cluster ID: {own_cluster.cluster_id}" in run_line(command).out
        code, out, err = run_line(
            f"{command} --connect-to {own_cluster.active.bootstrap}={other_cluster.active.bootstrap}"
        )
    assert code == 2
    assert out == ""
    assert "another cluster" in err


def test_command_never_has_a_rejected_address_without_a_pin():
    old_options = {"metadata_version": "3.6", "broker_listen": "127.0.0.1:0"}
    with (
        running(**old_options) as other_cluster,
        running(**old_options, broker_advertise=other_cluster.bootstrap_server) as own_cluster,
    ):
        _, out, _ = run_line(f"explain-upgrade -C {own_cluster.bootstrap} --release-version 3.9 --plan")
    assert "kafka-features --bootstrap-server HOST:PORT " in out
