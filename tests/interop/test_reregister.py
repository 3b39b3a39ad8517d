"""``decommission-controller --reregister`` on real stock controllers."""

import os
import signal
import subprocess
import sys

import trio

from kafkaproto.client.blocking import AdminClient
from kafkaproto.client.registrations import RegistrationReader, Registrations
from kafkaproto.tools.kafka import kafka_features
from mockcontroller.real_kafka.process import wait_until
from tests.unit.tools.in_process import run

from .conftest import NEWEST
from .real_kafka import RealBroker, RealQuorum, add_stale_registration

OLD_RANGES = {"metadata.version": (1, 15)}


def reregister(node, controller_id):
    command = [sys.executable, "-m", "kafkaproto.tools.kafka.kafka_cluster", "decommission-controller", "--reregister"]
    arguments = ["-C", node.bootstrap, "--controller-id", str(controller_id)]
    return subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=120, check=False)


async def read_registrations(node):
    async with RegistrationReader(node.bootstrap) as reader:
        return (await reader.catch_up(Registrations())).controllers


def assert_rejected(node, controller_id, reason):
    before = trio.run(read_registrations, node)
    result = reregister(node, controller_id)
    assert result.returncode == 1
    assert "no longer counts" not in result.stdout
    assert reason in result.stderr
    assert trio.run(read_registrations, node) == before


def test_only_the_stale_controller_is_reregistered_even_if_a_broker_has_its_id(kafka_tools, any_release):
    kafka_tools(any_release)
    frequent_snapshots = {"metadata.log.max.snapshot.interval.ms": "1000"}
    with RealQuorum(any_release, (1, 2), metadata_version="3.7-IV0", properties=frequent_snapshots) as quorum:
        leader = quorum.active()
        (follower,) = quorum.followers()
        add_stale_registration(leader, controller_id=9, features=OLD_RANGES)
        assert_rejected(follower, leader.node_id, "is the active controller")
        assert_rejected(follower, follower.node_id, "is a voter")
        assert_rejected(follower, controller_id=8, reason="is not registered")

        upgrade = ("--bootstrap-controller", quorum.bootstrap, "upgrade", "--feature", "metadata.version=19")
        exit_code, _, _ = run(kafka_features.main, *upgrade)
        assert exit_code == 1

        with RealBroker(leader, node_id=9):
            result = reregister(follower, controller_id=9)
            assert result.returncode == 0, result.stderr
            assert "fetches as 9 is a broker" in result.stdout
            exit_code, _, _ = run(kafka_features.main, *upgrade)
            assert exit_code == 0


def test_running_observer_paused_observer_and_static_voter_are_rejected(make_real_controller):
    leader = make_real_controller(NEWEST, node_id=1)
    observer = make_real_controller(NEWEST, node_id=2, join=leader)
    assert_rejected(leader, controller_id=2, reason="is fetching")
    check_paused_observer_is_rejected(leader=leader, observer=observer)
    check_dead_static_voter_is_rejected(leader=leader, observer=observer)


def check_paused_observer_is_rejected(*, leader, observer):
    os.kill(observer.pid, signal.SIGSTOP)
    # The leader records a held fetch again when it completes.
    with AdminClient(bootstrap_controllers=leader.bootstrap) as admin:
        wait_until(lambda: admin.describe_metadata_quorum().find_fetch_age_ms(2) > 1000, "its last fetch has ended")
    assert_rejected(leader, controller_id=2, reason="may be paused")


def check_dead_static_voter_is_rejected(*, leader, observer):
    """Kill the observer, and restart the leader with both nodes in controller.quorum.voters."""
    first_registration = trio.run(read_registrations, leader)[leader.node_id]
    observer.kill()
    leader.kill()
    with (leader.folder / "server.properties").open("a") as file:
        file.write(f"controller.quorum.voters=1@{leader.bootstrap},2@{observer.bootstrap}\n")
    leader.restart()
    wait_until(
        lambda: trio.run(read_registrations, leader)[leader.node_id] != first_registration,
        "the leader's new registration",
    )
    assert_rejected(leader, controller_id=2, reason="is in controller.quorum.voters")


def test_reregistration_requires_permission_to_check_the_guards(make_real_controller):
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }
    node = make_real_controller(NEWEST, properties=authorizer)
    add_stale_registration(node, controller_id=9)
    grant = ("--bootstrap-controller", node.bootstrap, "--add", "--cluster", "--allow-principal", "User:ANONYMOUS")
    assert node.tools.acls(*grant, "--operation", "Alter", "--operation", "ClusterAction").returncode == 0
    assert_rejected(node, controller_id=9, reason="without DESCRIBE_CONFIGS")
    assert node.tools.acls(*grant, "--operation", "DescribeConfigs").returncode == 0
    assert "The registration is deleted." in reregister(node, controller_id=9).stdout
