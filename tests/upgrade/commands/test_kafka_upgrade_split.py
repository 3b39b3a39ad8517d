"""``kafka-upgrade`` is blocked if its sources show several quorums, and only then."""

import json
import re
import socket
from contextlib import ExitStack

import pytest

from kafkaupgrade import Goal, RunOptions, apply_plan
from mockcontroller import running, running_cluster
from tests.support.closed_address import reserve_address
from tests.support.commands.command_lines import run_line
from tests.support.mocks.broker_requests import CLUSTER_ID
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, NODES, PASSED, run_json, shorten_waits

OTHER_CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
RULE = "sources_show_one_quorum"
COMMANDS = ("health", "health --only-levels 4.2", "ok-to-stop --node-id 2", "check", "plan --release-version 4.4")
BROKERS = {"broker_listen": "127.0.0.1:0"}


@pytest.fixture(autouse=True)
def _short_waits(monkeypatch):
    shorten_waits(monkeypatch)


@pytest.fixture
def start():
    with ExitStack() as stack:
        yield lambda **options: stack.enter_context(
            running_cluster(**{"nodes": NODES, "cluster_id": CLUSTER_ID} | options)
        )


def list_addresses(cluster):
    """Return the controllers' addresses, beginning with that of the first leader."""
    return cluster.bootstrap.split(",")


def check_blocked_by_split(line, *address_groups):
    code, report = run_json(line)

    assert code == BLOCKED
    assert [rule["name"] for rule in report["rules"]] == [RULE]
    (blocker,) = report["blockers"]
    assert re.findall(r"At (\S+): ", blocker) == list(address_groups)
    assert not re.search(r"\b(re)?start\b", json.dumps(report), re.IGNORECASE)
    assert not report.get("plan")
    return blocker


@pytest.mark.extended
@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("cluster_id", [CLUSTER_ID, OTHER_CLUSTER_ID], ids=["two quorums", "two clusters"])
def test_each_command_is_blocked_and_shows_the_addresses_of_each_quorum(start, command, cluster_id):
    first, second = start(), start(cluster_id=cluster_id)
    line = f"{command} -C {first.bootstrap},{second.bootstrap}"

    blocker = check_blocked_by_split(line, first.bootstrap, second.bootstrap)

    assert f"cluster {cluster_id}, leader 1, voters 1" in blocker
    code, out, _ = run_line(f"kafka-upgrade {line}")
    assert code == BLOCKED
    assert second.bootstrap in out


@pytest.mark.extended
@pytest.mark.parametrize("quorum", ["static", "dynamic"])
def test_two_single_controllers_with_the_same_ids_are_two_quorums(quorum):
    options = {"cluster_id": CLUSTER_ID, "quorum": quorum}
    with running(**options) as first, running(**options) as second:
        check_blocked_by_split(f"health -C {first.bootstrap},{second.bootstrap}", first.bootstrap, second.bootstrap)


def test_followers_show_the_quorums_of_their_leaders(start):
    followers = [list_addresses(start())[1] for _ in range(2)]

    check_blocked_by_split(f"health -C {','.join(followers)}", *followers)


@pytest.mark.extended
def test_brokers_show_the_quorums_that_they_forward_to(start):
    servers = [start(**BROKERS).bootstrap_server for _ in range(2)]

    check_blocked_by_split(f"health --bootstrap-server {','.join(servers)}", *servers)


@pytest.mark.parametrize("level", ["4.2", "3.6"], ids=["with DescribeCluster", "without it"])
def test_expected_cluster_id_does_not_hide_the_other_cluster(start, level):
    other, expected = start(cluster_id=OTHER_CLUSTER_ID, metadata_version=level), start(metadata_version=level)
    option = f"--expect-cluster-id {CLUSTER_ID}"

    check_blocked_by_split(
        f"check -C {other.bootstrap},{expected.bootstrap} {option}", other.bootstrap, expected.bootstrap
    )
    assert run_line(f"kafka-upgrade check -C {other.bootstrap} {option}").code == ERROR


@pytest.mark.extended
def test_gate_does_not_wait_for_a_split_to_end(start):
    first, second = start(), start()

    assert run_json(f"health -C {first.bootstrap},{second.bootstrap} --wait 1h").code == BLOCKED


def apply_restarts(directory, bootstrap, restart):
    options = RunOptions(stable_for_s=0, wait_s=30, state_file=directory / "state.json")
    return apply_plan(Goal(restart_all=True), restart, options, bootstrap_controllers=bootstrap)


def test_apply_does_not_begin_on_two_quorums(start, tmp_path):
    first, second = start(), start()
    restarts = []

    ending = apply_restarts(tmp_path, f"{first.bootstrap},{second.bootstrap}", restarts.append)

    assert (ending.kind, restarts) == ("refused", [])
    (reason,) = ending.fields["seen"]
    assert second.bootstrap in reason


@pytest.mark.extended
def test_apply_stops_without_a_rollback_if_a_node_returns_as_its_own_quorum(start, tmp_path):
    cluster = start()
    with ExitStack() as stack:

        def reformat(node):
            cluster.kill(node.node_id)
            address = list_addresses(cluster)[node.node_id - 1]
            stack.enter_context(running(listen=address, node_id=node.node_id, cluster_id=CLUSTER_ID, release="4.2"))

        ending = apply_restarts(tmp_path, cluster.bootstrap, reformat)

    assert ending.kind == "failed"
    assert "2 quorums" in ending.fields["seen"][0]
    assert (ending.fields["goBack"], ending.fields["goBackScript"]) == (None, None)


@pytest.mark.extended
@pytest.mark.parametrize("role", ["controller", "server"])
def test_one_quorum_passes_without_an_assumption(start, role):
    cluster = start(**BROKERS)
    bootstrap = cluster.bootstrap if role == "controller" else cluster.bootstrap_server

    code, report = run_json(f"health --bootstrap-{role} {bootstrap}")

    assert (code, report["verdict"]) == (PASSED, "The cluster is healthy.")


@pytest.mark.extended
def test_addresses_that_do_not_respond_are_only_reported(start, monkeypatch):
    monkeypatch.setattr("kafkaupgrade.inspection.bootstrap_survey._RESPONSE_S", 1)
    cluster = start()
    with reserve_address() as dead, socket.create_server(("127.0.0.1", 0)) as server:
        hung = f"127.0.0.1:{server.getsockname()[1]}"

        code, report = run_json(f"health -C {cluster.bootstrap},{dead},{hung}")

    assert code == PASSED
    assert all(f"bootstrap address {address}" in " ".join(report["assumptions"]) for address in (dead, hung))


def test_two_names_of_one_node_are_one_quorum(start):
    cluster = start()
    leader, follower, _ = list_addresses(cluster)
    mappings = f"--connect-to balancer.test:1={leader} --connect-to forward.test:1={follower}"

    code, report = run_json(f"health -C balancer.test:1,forward.test:1,{leader} {mappings}")

    assert (code, report["assumptions"]) == (PASSED, [])


def test_replaced_leader_that_still_describes_its_quorum_is_no_second_quorum(start):
    cluster = start()
    old_leader = list_addresses(cluster)[0]
    responses = []
    cluster.fault("DescribeQuorum", node=1, edit=responses.append)
    assert run_line(f"kafka-metadata-quorum --bootstrap-controller {old_leader} describe --status").code == 0
    (old_response,) = responses
    cluster.elect(2)

    def describe_old_quorum(response):
        response.topics, response.nodes = old_response.topics, old_response.nodes

    cluster.fault("DescribeQuorum", node=1, times=None, edit=describe_old_quorum)
    addresses = ",".join(reversed(list_addresses(cluster)))

    code, report = run_json(f"health -C {addresses}")

    assert old_leader not in " ".join(report["assumptions"]), "the old leader has described its quorum"
    assert code == PASSED


@pytest.mark.extended
@pytest.mark.parametrize("skip", range(10))
def test_election_at_any_point_of_a_gate_shows_no_split(start, skip):
    cluster = start()
    cluster.fault("DescribeQuorum", skip=skip, elect=True, optional=True)

    _, report = run_json(f"health -C {cluster.bootstrap}")

    assert {rule["name"]: rule["status"] for rule in report["rules"]}[RULE] == "passed"


def write_old_voter(directory, node_id, voters, roles="controller"):
    file = directory / "old.properties"
    file.write_text(
        f"process.roles={roles}\nnode.id={node_id}\ncontroller.listener.names=CONTROLLER\n"
        f"listeners=CONTROLLER://127.0.0.1:1\ncontroller.quorum.voters={voters}\n"
    )
    return file


@pytest.mark.parametrize("command", ["check", "health"])
def test_file_of_a_voter_that_the_running_quorum_has_nothing_in_common_with_blocks(start, tmp_path, command):
    cluster = start(nodes="2=4.2,3=4.2", quorum="static")
    file = write_old_voter(tmp_path, 1, "1@127.0.0.1:1")

    code, report = run_json(f"{command} -C {cluster.bootstrap} --server-properties {file}")

    assert (code, [rule["name"] for rule in report["rules"]]) == (BLOCKED, [RULE])
    assert "node 1 has voter 1, but the leader has voters 2, 3" in report["blockers"][0]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("quorum", "node_id", "voters", "roles"),
    [
        pytest.param("static", 1, "1@127.0.0.1:1,2@127.0.0.1:2", "controller", id="a voter in common"),
        pytest.param("static", 7, "1@127.0.0.1:1", "broker", id="an observer"),
        pytest.param("dynamic", 1, "1@127.0.0.1:1", "controller", id="replaced voters"),
    ],
)
def test_other_files_show_no_second_quorum(start, tmp_path, quorum, node_id, voters, roles):
    cluster = start(nodes="2=4.2,3=4.2", quorum=quorum)
    file = write_old_voter(tmp_path, node_id, voters, roles)

    _, report = run_json(f"check -C {cluster.bootstrap} --server-properties {file}")

    assert {rule["name"]: rule["status"] for rule in report["rules"]}[RULE] == "passed"
