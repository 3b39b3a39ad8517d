"""Follows the procedures of docs/guides/upgrades/voters.md on a mock of separate controllers and brokers."""

import json

import pytest

from tests.support.commands.command_lines import run_line
from tests.support.mocks.layouts import BROKER_IDS, separate_roles
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, PASSED, shorten_waits

pytestmark = pytest.mark.usefixtures("short_guard_waits")

FOUR_CONTROLLERS = f"{separate_roles()},4=4.4/roles=controller"
SHORTER_LIST = {"controller.quorum.voters": "1,2,3"}


@pytest.fixture
def start_cluster(make_mock_cluster, monkeypatch):
    shorten_waits(monkeypatch)
    # The page waits 10 seconds between the stop of a voter and ``plan --gone``.
    monkeypatch.setattr("kafkaupgrade.checks.rule_sets.RUNNING_MS", 0)

    def start(nodes, **options):
        return make_mock_cluster(
            nodes=nodes, behaviour="vanilla", topic="orders:3:3", controller_quorum_fetch_timeout_ms=200, **options
        )

    return start


def run(cluster, line, code=PASSED):
    """Run a command line on the cluster, check its exit code, and return its stdout and stderr."""
    program, _, arguments = line.partition(" ")
    connection = f"--bootstrap-controller {cluster.bootstrap}"
    words = [connection, arguments] if program == "kafka-metadata-quorum" else [arguments, connection]
    result = run_line(" ".join([program, *words]))
    assert result.code == code, result.out + result.err
    return result.out + result.err


def run_planned(line):
    """Run a command line of a plan, which has its own addresses."""
    result = run_line(line)
    assert result.code == PASSED, result.out + result.err


def describe_replicas(cluster, *statuses):
    """Return the rows of ``describe --replication`` that have one of these statuses."""
    header, *lines = map(str.split, run(cluster, "kafka-metadata-quorum describe --replication").splitlines())
    rows = (dict(zip(header, line, strict=True)) for line in lines)
    return [row for row in rows if row["Status"] in statuses]


def describe_voters(cluster):
    return {int(row["NodeId"]): row for row in describe_replicas(cluster, "Leader", "Follower")}


def add_voter(cluster, node_id, directory):
    """Follow "Add a voter, or replace its disk", and return the new directory id."""
    node = cluster.add(f"{node_id}=4.4/roles=controller")
    observers = describe_replicas(cluster, "Observer")
    (observer,) = (row for row in observers if (row["NodeId"], row["Lag"]) == (str(node_id), "0"))

    # A mock node has no files, so these stand for the ones on its host.
    (directory / "meta.properties").write_text(f"directory.id={observer['DirectoryId']}\n")
    config = directory / "controller.properties"
    config.write_text(
        f"node.id={node_id}\nprocess.roles=controller\nlog.dirs={directory.as_posix()}\n"
        f"controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://{node.bootstrap}\n"
    )
    run(cluster, f"kafka-metadata-quorum --command-config {config.as_posix()} add-controller")
    return observer["DirectoryId"]


def remove_voter(cluster, node_id, options=""):
    """Follow "Steps" and "Verify the result"."""
    voter = f"--controller-id {node_id} --controller-directory-id={describe_voters(cluster)[node_id]['DirectoryId']}"
    run(cluster, f"kafka-metadata-quorum remove-controller {voter} {options}")
    assert node_id not in describe_voters(cluster)


def plan_removal(cluster, node_id, code=PASSED):
    """Return the two steps of the plan for a gone static voter: the restarts, and the decommissioning."""
    out = run_line(f"kafka-upgrade plan --bootstrap-controller {cluster.bootstrap} --gone {node_id} --format json")
    assert out.code == code, out.out + out.err
    return json.loads(out.out)["plan"]


def take_restart(cluster, restart):
    assert restart["dropVoters"] == [4]
    run_planned(restart["okToStop"])
    cluster.stop(restart["nodeId"])
    assert cluster.active_id in cluster.nodes
    cluster.start(restart["nodeId"], properties=SHORTER_LIST)
    run_planned(restart["health"])


def assert_ready(cluster, voter_ids):
    report = json.loads(run(cluster, "kafka-upgrade check --format json"))
    assert (report["readiness"], report["warnings"]) == ("ready", [])
    assert sorted(describe_voters(cluster)) == list(cluster.registrations) == voter_ids


def test_dynamic_voter_is_added(start_cluster, tmp_path):
    cluster = start_cluster(separate_roles())

    add_voter(cluster, 4, tmp_path)

    assert_ready(cluster, [1, 2, 3, 4])


@pytest.mark.extended
def test_disk_of_a_dynamic_voter_is_replaced(start_cluster, tmp_path):
    cluster = start_cluster(separate_roles())
    old_directory_id = describe_voters(cluster)[3]["DirectoryId"]
    cluster.kill(3)
    cluster.delete(3)

    remove_voter(cluster, 3)
    new_directory_id = add_voter(cluster, 3, tmp_path)

    assert describe_voters(cluster)[3]["DirectoryId"] == new_directory_id != old_directory_id
    assert_ready(cluster, [1, 2, 3])


def test_dynamic_voter_is_removed_and_decommissioned(start_cluster):
    cluster = start_cluster(FOUR_CONTROLLERS)
    cluster.stop(4)

    remove_voter(cluster, 4)
    assert 4 in cluster.registrations
    run(cluster, "kafka-cluster decommission-controller --controller-id 4 --reregister")

    assert_ready(cluster, [1, 2, 3])


@pytest.mark.extended
@pytest.mark.parametrize("old_id", [pytest.param(3, id="follower"), pytest.param(1, id="leader")])
def test_controller_is_replaced_by_a_new_host(start_cluster, tmp_path, old_id):
    cluster = start_cluster(separate_roles())

    add_voter(cluster, 4, tmp_path)
    assert "this node is running" in run(cluster, f"kafka-upgrade plan --gone {old_id}", ERROR)
    run(cluster, f"kafka-upgrade ok-to-stop --node-id {old_id} --require-healthy --wait 10")
    cluster.stop(old_id)
    remove_voter(cluster, old_id, "--unregister")

    assert_ready(cluster, sorted({1, 2, 3, 4} - {old_id}))


@pytest.mark.extended
def test_running_static_voter_is_removed_without_an_outage(start_cluster):
    cluster = start_cluster(FOUR_CONTROLLERS, quorum="static")
    assert "first restart nodes 2, 3 without id 4" in run(cluster, "kafka-upgrade plan --gone 4", ERROR)

    nodes = json.loads(run(cluster, "kafka-upgrade check --format json"))["nodes"]
    assert [node["nodeId"] for node in nodes if node["state"] == "active"] == [1]
    for node_id in (2, 3):
        run(cluster, f"kafka-upgrade ok-to-stop --node-id {node_id} --wait 10")
        cluster.stop(node_id)
        cluster.start(node_id, properties=SHORTER_LIST)
        run(cluster, "kafka-upgrade health --wait 10")
    run(cluster, "kafka-upgrade ok-to-stop --node-id 4 --wait 10")
    cluster.stop(4)
    assert cluster.active_id == 1

    restarts, decommissioning = plan_removal(cluster, 4)
    assert [restart["nodeId"] for restart in restarts["restarts"]] == [1, *BROKER_IDS]
    for restart in restarts["restarts"]:
        take_restart(cluster, restart)
    run_planned(decommissioning["command"])

    assert_ready(cluster, [1, 2, 3])


@pytest.mark.extended
def test_gone_static_voter_is_removed_with_an_outage_during_the_first_restart(start_cluster):
    cluster = start_cluster(FOUR_CONTROLLERS, quorum="static")
    cluster.kill(4)
    cluster.delete(4)

    restarts, decommissioning = plan_removal(cluster, 4, BLOCKED)
    first, *others = restarts["restarts"]
    assert not restarts["safe"]
    assert [(outage["nodeId"], outage["kind"]) for outage in restarts["outages"]] == [(first["nodeId"], "quorum")]
    run(cluster, f"kafka-upgrade ok-to-stop --node-id {first['nodeId']} --gone 4", BLOCKED)

    cluster.stop(first["nodeId"])
    cluster.wait_for(lambda: cluster.active_id == -1)
    cluster.start(first["nodeId"], properties=SHORTER_LIST)
    run_planned(first["health"])
    for restart in others:
        take_restart(cluster, restart)
    run_planned(decommissioning["command"])

    assert_ready(cluster, [1, 2, 3])
