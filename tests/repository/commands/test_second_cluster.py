"""Tests that no command reports on or changes a second cluster, whichever discovered address leads there.

Each cluster has the combined nodes 1, 2 and 3, led by node 1. Id 9 is for a stale controller registration, and id 8 for
a broker that does not exist.
"""

from contextlib import ExitStack

import pytest

from kafkaproto.client import ClientError, ClusterIdError
from kafkaproto.tools.inspect import kafkaproto_command
from mockcontroller import running, running_cluster
from mockcontroller.command import mock_broker, real_kafka
from tests.support.commands.command_lines import run_line
from tests.support.commands.in_process import run
from tests.support.plan_texts import unwrap

pytestmark = pytest.mark.usefixtures("short_guard_waits")

# At this metadata.version, controllers do not report their cluster id.
VERSION_WITHOUT_ID = "3.6"
NODE_IDS = (1, 2, 3)
FOLLOWER_ID = 2
CLUSTER = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "metadata_version": "4.0", "topic": ["t"]}
# The address that a registration made with ``register`` advertises.
STALE_ADDRESS = "127.0.0.1:1"
DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
# One id in 64 begins with a dash, and must not be taken for an option.
EXPECT_OTHER_ID = "--expect-cluster-id -vDxzVmcRsaTz33bUuRU6A"
MARKER_EPOCH = 987654321
TOOL_FAILURE_EXIT_CODE = 1
COMMANDS = [
    "kafka-upgrade plan {connection} --release-version 4.4",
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
def config_option(tmp_path):
    """A ``--command-config`` option whose file also has the properties that add-controller needs."""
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


def map_addresses(own_cluster, other_cluster):
    """Return, for each address of the own cluster, the ``--connect-to`` value that redirects it to the other one."""
    mappings = {"stale": f"{STALE_ADDRESS}={other_cluster.active.bootstrap}"}
    for node_id in NODE_IDS:
        own_node = own_cluster.node(node_id)
        other_node = other_cluster.node(node_id)
        mappings[f"controller {node_id}"] = f"{own_node.bootstrap}={other_node.bootstrap}"
        mappings[f"broker {node_id}"] = f"{own_node.bootstrap_server}={other_node.bootstrap_server}"
    return mappings


def list_command_lines(entry_point, options):
    """Return every command twice: through the entry point's controller listener and through its broker listener."""
    bootstraps = (
        f"--bootstrap-controller {entry_point.bootstrap}",
        f"--bootstrap-server {entry_point.bootstrap_server}",
    )
    return [command.format(connection=f"{bootstrap} {options}") for bootstrap in bootstraps for command in COMMANDS]


def check_command_ignores(other_cluster, command):
    """Check that the command prints nothing from the other cluster, except its id in a rejection."""
    out = unwrap(run_line(command).out)
    assert_only_asked_for_its_id(other_cluster, command)
    assert str(MARKER_EPOCH) not in out
    rejection = f"belongs to cluster {other_cluster.cluster_id}"
    assert other_cluster.cluster_id not in out.replace(rejection, "")


def check_copy_ignores(other_cluster, own_cluster, *, redirected):
    """Check that ``--from-controller`` copies the own cluster. It may fail only if the leader is redirected."""
    mapping = map_addresses(own_cluster, other_cluster)[redirected]
    try:
        with running(from_controller=own_cluster.node(FOLLOWER_ID).bootstrap, connect_to=mapping) as copy:
            assert copy.cluster_id == own_cluster.cluster_id
    except ClusterIdError:
        assert redirected == "controller 1"
    assert_only_asked_for_its_id(other_cluster, "--from-controller")


@pytest.mark.extended
@pytest.mark.parametrize("redirected", ["controller 1", "controller 3", "broker 1", "broker 3", "stale"])
@pytest.mark.parametrize("other_level", ["4.0", VERSION_WITHOUT_ID])
def test_no_command_uses_a_second_cluster_at_a_discovered_address(config_option, redirected, other_level):
    with (
        running_cluster(**CLUSTER, register=["9=4.0"]) as own_cluster,
        running_cluster(**CLUSTER | {"metadata_version": other_level}) as other_cluster,
    ):
        mapping = map_addresses(own_cluster, other_cluster)[redirected]
        # Commands do see the other cluster's ApiVersions response. The marker shows whether they print it.
        other_cluster.fault("ApiVersions", edit={"finalizedFeaturesEpoch": MARKER_EPOCH}, times="always")
        record_count = len(other_cluster.records)
        follower = own_cluster.node(FOLLOWER_ID)
        for command in list_command_lines(follower, f"--connect-to {mapping} {config_option}"):
            check_command_ignores(other_cluster, command)
        check_copy_ignores(other_cluster, own_cluster, redirected=redirected)
        assert other_cluster.received, "the address was never discovered"
        assert len(other_cluster.records) == record_count


@pytest.fixture(params=["4.0", VERSION_WITHOUT_ID])
def cluster(request):
    """A cluster whose controllers report its id, and one that is too old for that."""
    with running_cluster(**CLUSTER | {"metadata_version": request.param}) as started_cluster:
        yield started_cluster


def test_every_command_rejects_an_unexpected_cluster_id(config_option, cluster):
    for command in list_command_lines(cluster, f"{EXPECT_OTHER_ID} {config_option}"):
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
    code, _, err = run(main, *arguments.split(), cluster.active.bootstrap, *EXPECT_OTHER_ID.split())
    assert code == TOOL_FAILURE_EXIT_CODE, err
    assert "the expected cluster" in err
    assert_only_asked_for_its_id(cluster, arguments)


def test_cluster_with_an_unexpected_id_is_not_copied(cluster):
    with pytest.raises(ClientError, match="the expected cluster"), ExitStack() as stack:
        stack.enter_context(running(from_controller=cluster.active.bootstrap, expect_cluster_id="another"))
    assert_only_asked_for_its_id(cluster, "--from-controller")
