"""Confirms on real nodes that a plan finds what would keep the nodes from connecting to each other.

Each check follows the plan's repair through a rolling restart, and then causes the damage that the plan has predicted.
"""

from __future__ import annotations

import re
from functools import partial

from confluent_kafka.admin import AdminClient, NewTopic
from javaproperties import dumps

from kafkaproto.client import ClientConfig
from tests.support.real_kafka.secured import build_password_settings, format_jaas_config
from tests.support.releases import NEWEST_RELEASE

from .node import BROKER, COMBINED, CONTROLLER
from .planner import ask_to_stop, request_report
from .polling import eventually, poll
from .security import AUTHORIZER, allow
from .upgrade import under_load

_SCRAM = "SCRAM-SHA-256"
_OPERATOR_SCRAM = "SCRAM-SHA-512"
_PASSWORD = "not-for-reports"
_ELECTION_S = 20
"""Long enough for several elections."""
_PLAIN_USERS = ("quorum", "replica", "ops", "guest")


def _write_next_files(cluster, changes=()):
    """Change what the nodes start with next, and return the option that passes those files."""
    paths = []
    for node in cluster.nodes.values():
        node.change(properties=changes)
        path = cluster.directory / f"next-{node.node_id}.properties"
        path.write_text(dumps(node.settings))
        paths.append(str(path))
    return ["--server-properties", *paths]


def _request_restart_plan(cluster, *options):
    report = request_report(cluster, "plan", "--restart-all", *options)
    assert _PASSWORD not in str(report)
    return report


def _count_authorizer_warnings(report):
    (count,) = [rule["warningCount"] for rule in report["rules"] if rule["name"] == "files_keep_nodes_authorized"]
    return count


def _check_apply_touches_no_node(executor, *options):
    ending = executor.apply("--restart-all", *options)
    assert ending["event"] == "manual", ending
    assert executor.list_touched_ids() == []


def _authenticate_clients(cluster, mechanism, user):
    """Authenticate the test's own clients at the brokers, and return their properties and the path of their file."""
    properties = {"security.protocol": "SASL_PLAINTEXT", **build_password_settings(mechanism, user, _PASSWORD)}
    path = cluster.write_client_properties(user, properties)
    cluster.broker_credentials = ["--command-config", path]
    cluster.topics.security = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": mechanism,
        "sasl.username": user,
        "sasl.password": _PASSWORD,
    }
    return properties, path


def _format_plain_jaas_config(own_user):
    accepted = " ".join(f'user_{user}="{_PASSWORD}"' for user in _PLAIN_USERS)
    return format_jaas_config("plain.Plain", options=f'username="{own_user}" password="{_PASSWORD}" {accepted}')


def _configure_plain(cluster):
    """Let the nodes connect to controllers as "quorum" and to brokers as "replica"."""
    cluster.settings |= {
        "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": _format_plain_jaas_config("quorum"),
        "listener.name.client.plain.sasl.jaas.config": _format_plain_jaas_config("replica"),
    }
    properties, _ = _authenticate_clients(cluster, "PLAIN", "ops")
    cluster.controller_config = ClientConfig.from_properties(properties)
    cluster.planner_credentials = cluster.broker_credentials


def _boot_with_plain(cluster, release):
    _configure_plain(cluster)
    cluster.boot(release, dict.fromkeys((1, 2, 3), COMBINED))


def check_authorizer(cluster, release):
    """Files that turn on an authorizer are rejected until the nodes' own users are super users."""
    _boot_with_plain(cluster, release)
    cluster.topics.create("orders")
    assert _request_restart_plan(cluster, *_write_next_files(cluster))["outcome"] == "passed"

    with under_load(cluster, final_roll=False) as executor:
        files = _write_next_files(cluster, AUTHORIZER | {"super.users": "User:ops"})
        report = _request_restart_plan(cluster, *files)
        missing = re.findall(r"add (\S+) to super\.users", " ".join(step["about"] for step in report["plan"]))
        assert sorted(missing) == ["User:quorum", "User:replica"], report
        _check_apply_touches_no_node(executor, *files)

        files = _write_next_files(cluster, {"super.users": ";".join(["User:ops", *missing])})
        executor.complete("--restart-all", *files)
        assert sorted(executor.list_touched_ids()) == [1, 2, 3]

    report = _request_restart_plan(cluster, *files)
    assert (report["outcome"], _count_authorizer_warnings(report)) == ("passed", 0), report

    # The running nodes hide their super users, so this edit is judged by the files alone.
    files = _write_next_files(cluster, {"super.users": "User:ops"})
    assert _request_restart_plan(cluster, *files)["outcome"] == "blocked"
    _check_election_ends_a_peer(cluster)


def _check_election_ends_a_peer(cluster):
    """Check that one restart ends another voter, at the next election if not before."""
    leader = cluster.nodes[cluster.probe.find_leader_id()]
    restarted, other_follower = (node for node in cluster.nodes.values() if node is not leader)

    def has_peer_exited():
        exited = [node for node in (leader, other_follower) if not node.alive]
        return any(b"ClusterAuthorizationException" in node.log_file.read_bytes() for node in exited)

    restarted.stop()
    cluster.launch(restarted)
    # The restarted node denies requests only once it has loaded the ACLs, for which it needs the leader.
    eventually(lambda: has_peer_exited() or b"Kafka Server started" in restarted.log_file.read_bytes(), "it starts")
    leader.kill()
    eventually(has_peer_exited, "a voter exits that was not restarted")


def check_voters_without_super_users(cluster, release):
    """Voters that only the ACLs' default allows survive a rolling restart, but not a stop of all of them."""
    cluster.boot(release, dict.fromkeys((1, 2, 3), CONTROLLER))
    files = _write_next_files(cluster, AUTHORIZER | {"allow.everyone.if.no.acl.found": "true"})
    report = _request_restart_plan(cluster, *files)
    assert (report["outcome"], _count_authorizer_warnings(report)) == ("passed", 1), report
    for node_id in cluster.nodes:
        cluster.restart(node_id)
        cluster.probe.wait_until_caught_up()

    nodes = cluster.nodes.values()
    for node in nodes:
        node.stop()
    log_bytes = _count_metadata_bytes(nodes)
    cluster.start(*nodes)
    for node in nodes:
        node.wait_for_log("AuthorizerNotReadyException")
    # A new leader appends a record at once.
    assert not poll(lambda: _count_metadata_bytes(nodes) > log_bytes, _ELECTION_S)


def _count_metadata_bytes(nodes):
    return sum(segment.stat().st_size for node in nodes for segment in node.metadata_directory.glob("*.log"))


def _boot_with_scram(cluster, release):
    """Start a controller without authentication, and two brokers that connect to each other as "replica"."""
    options = f'username="replica" password="{_PASSWORD}"'
    cluster.settings |= {
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": f"{_SCRAM},{_OPERATOR_SCRAM}",
        "sasl.mechanism.inter.broker.protocol": _SCRAM,
        "listener.name.client.scram-sha-256.sasl.jaas.config": format_jaas_config("scram.Scram", options),
        "listener.name.client.scram-sha-512.sasl.jaas.config": format_jaas_config("scram.Scram", options=""),
    }
    controller, *_ = cluster.define(release, {1: CONTROLLER, 2: BROKER, 3: BROKER})
    for user, mechanism in {"replica": _SCRAM, "ops": _OPERATOR_SCRAM}.items():
        controller.storage_options += ["--add-scram", f"{mechanism}=[name={user},password={_PASSWORD}]"]
    _, path = _authenticate_clients(cluster, _OPERATOR_SCRAM, "ops")
    cluster.planner_credentials = ["--broker-command-config", path]
    cluster.start_all()


def _alter_credential(cluster, change):
    arguments = f"--alter --entity-type users --entity-name replica {change}"
    result = cluster.shell.run_at_brokers("kafka-configs", arguments)
    assert result.returncode == 0, result.stderr


def _follow_credential_repair(cluster, report):
    (step,) = report["plan"]
    (command,) = step["instructions"]
    assert cluster.shell.run(command).returncode != 0
    result = cluster.shell.run(f"NODE_USER=replica NODE_PASSWORD={_PASSWORD}; {command}")
    assert result.returncode == 0, result.stderr


def _check_stop_is_blocked(cluster, *options, cause):
    (blocker,) = ask_to_stop(cluster, "--require-healthy", *options, node_id=2)["blockers"]
    assert cause in blocker


def check_credential(cluster, release):
    """A deleted or changed SCRAM credential of the brokers blocks their stops until the plan's command restores it."""
    _boot_with_scram(cluster, release)
    cluster.topics.create("orders")
    files = _write_next_files(cluster)
    assert ask_to_stop(cluster, node_id=2)["outcome"] == "passed"
    assert ask_to_stop(cluster, *files, node_id=2)["outcome"] == "passed"

    with under_load(cluster, final_roll=False) as executor:
        _alter_credential(cluster, f"--add-config '{_SCRAM}=[password=rotated]'")
        _check_stop_is_blocked(cluster, *files, cause="does not match")

        _alter_credential(cluster, f"--delete-config {_SCRAM}")
        _check_stop_is_blocked(cluster, *files, cause=f"user replica has no {_SCRAM} credential")
        _check_stop_is_blocked(cluster, cause=f"no user has a {_SCRAM} credential")
        _check_apply_touches_no_node(executor)

        _follow_credential_repair(cluster, _request_restart_plan(cluster))
        executor.complete("--restart-all", *files)
        assert sorted(executor.list_touched_ids()) == [1, 2, 3]

    _alter_credential(cluster, f"--delete-config {_SCRAM}")
    follower_id = ({2, 3} - {cluster.probe.read_partitions()["orders"].leader}).pop()
    cluster.restart(follower_id)
    cluster.nodes[follower_id].wait_for_log("SaslAuthenticationException")
    assert follower_id not in cluster.probe.read_partitions()["orders"].isr


def check_controller_configs(cluster, release):
    """A controller without the broker's configs lets anyone delete a topic, until it gets them as the plan advises."""
    _configure_plain(cluster)
    shared = AUTHORIZER | {"super.users": "User:ops;User:replica", "num.partitions": "2"}
    cluster.define(release, {1: CONTROLLER, 2: BROKER}, settings={2: shared})
    cluster.start_all()
    assert _create_and_delete_as_guest(cluster, "before") == (1, True)

    report = request_report(cluster, "check")
    assert report["outcome"] == "passed"
    assert all(text in str(report["warnings"]) for text in ("none on controller 1", "num.partitions")), report
    report = _request_restart_plan(cluster, *_write_next_files(cluster))
    principals = re.search(r"principals \((.*?)\)", str(report["warnings"]))[1]

    cluster.nodes[1].change(properties=shared | {"super.users": f"{shared['super.users']};{principals}"})
    assert _request_restart_plan(cluster, *_write_next_files(cluster))["ready"]
    cluster.restart(1)
    assert _create_and_delete_as_guest(cluster, "after") == (2, False)
    allow(cluster, "guest", "--topic", "after", "--operation", "Read")
    assert "differ" not in str(request_report(cluster, "check")["warnings"])


def _create_and_delete_as_guest(cluster, topic):
    """Return the default number of partitions, and whether a user without ACLs can delete the topic."""
    admin = cluster.topics.make_admin()
    admin.create_topics([NewTopic(topic)])[topic].result()
    partitions = eventually(lambda: admin.list_topics(topic, timeout=10).topics[topic].partitions, "it has partitions")
    guest = AdminClient(cluster.topics.make_client_config() | {"sasl.username": "guest"})
    error = guest.delete_topics([topic])[topic].exception()
    assert error is None or "TOPIC_AUTHORIZATION_FAILED" in str(error)
    return len(partitions), error is None


_CHECKS = {
    "authorizer": check_authorizer,
    "controller": check_controller_configs,
    "voters": check_voters_without_super_users,
    "credential": check_credential,
}
PEER_CHECKS = {
    f"peer-{name}-{release}": partial(check, release=release)
    for name, check in _CHECKS.items()
    for release in ("3.9", NEWEST_RELEASE)
}
