"""Tests ``decommission-controller --reregister`` on Apache Kafka controllers.

The command replaces a stale controller's registration with one that blocks no upgrade
(docs/guides/upgrades/stale-controller.md). It must reject a controller that may still be in use.
"""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack

import pytest
import trio

from kafkaproto.client.blocking import AdminClient
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.registrations import Registrations, read_registrations
from kafkaproto.tools.kafka import kafka_features
from tests.support.commands.in_process import run
from tests.support.real_kafka.metadata_versions import MV_3_7_IV0, MV_3_7_IV4
from tests.support.real_kafka.nodes import RealBroker, add_stale_registration, wait_until
from tests.support.real_kafka.voters import create_voters, start_voters
from tests.support.releases import NEWEST

pytestmark = pytest.mark.soak

LEADER_ID = 1
OBSERVER_ID = 2
UNKNOWN_ID = 8
STALE_ID = 9
RANGES_UP_TO_3_7_IV0 = {"metadata.version": (1, MV_3_7_IV0)}
FETCH_COMPLETED_AFTER_MS = 1000
"""Twice the time for which a leader holds a controller's fetch."""


def reregister(node, controller_id):
    command = [sys.executable, "-m", "kafkaproto.tools.kafka.kafka_cluster", "decommission-controller", "--reregister"]
    arguments = ["-C", node.bootstrap, "--controller-id", str(controller_id)]
    return subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=120, check=False)


async def read_controllers(node):
    async with MetadataObserver(node.bootstrap) as reader:
        registrations = (await read_registrations(reader, Registrations())).controllers
    # A snapshot may list the features in another order than the log did.
    for registration in registrations.values():
        registration.features.sort(key=lambda feature: feature.name)
    return registrations


def assert_rejected(node, controller_id, reason):
    before = trio.run(read_controllers, node)
    result = reregister(node, controller_id)
    assert result.returncode == 1
    assert "no longer counts" not in result.stdout
    assert reason in result.stderr
    assert trio.run(read_controllers, node) == before


def try_upgrade_to_3_7_iv4(leader):
    """Run ``kafka-features upgrade``, and return its exit code."""
    upgrade = ("upgrade", "--feature", f"metadata.version={MV_3_7_IV4}")
    exit_code, _, _ = run(kafka_features.main, "--bootstrap-controller", leader.bootstrap, *upgrade)
    return exit_code


@pytest.fixture
def blocked_quorum(kafka_tools, any_release, tmp_path):
    """A leader and a follower at 3.7-IV0, with a stale registration that supports no later metadata.version."""
    kafka_tools(any_release)  # Skips the test if this release cannot run.
    frequent_snapshots = {"metadata.log.max.snapshot.interval.ms": "1000"}
    voters = create_voters(
        any_release, (1, 2), "static", tmp_path, metadata_version="3.7-IV0", properties=frequent_snapshots
    )
    with ExitStack() as stack:
        leader = start_voters(voters, stack)
        add_stale_registration(leader, STALE_ID, features=RANGES_UP_TO_3_7_IV0)
        yield leader, next(voter for voter in voters if voter is not leader)


def test_only_the_stale_controller_is_reregistered_even_if_a_broker_has_its_id(blocked_quorum):
    leader, follower = blocked_quorum
    assert_rejected(follower, leader.node_id, reason="is the active controller")
    assert_rejected(follower, follower.node_id, reason="is a voter")
    assert_rejected(follower, UNKNOWN_ID, reason="is not registered")
    assert try_upgrade_to_3_7_iv4(leader) == 1

    with RealBroker(leader, node_id=STALE_ID):
        result = reregister(follower, STALE_ID)
        assert result.returncode == 0, result.stderr
        assert f"fetches as {STALE_ID} is a broker" in result.stdout
        assert try_upgrade_to_3_7_iv4(leader) == 0


def pause(observer, *, leader):
    """Suspend the observer's process, and wait until the leader has completed its last fetch."""
    os.kill(observer.pid, signal.SIGSTOP)
    # The leader records a held fetch again when it completes.
    with AdminClient(bootstrap_controllers=leader.bootstrap) as admin:
        wait_until(
            lambda: admin.describe_metadata_quorum().find_fetch_age_ms(observer.node_id) > FETCH_COMPLETED_AFTER_MS,
            "its last fetch has ended",
        )


def restart_with_static_voters(leader, voters):
    """Restart the leader with these nodes in controller.quorum.voters, and wait until it has registered again."""
    first_registration = trio.run(read_controllers, leader)[leader.node_id]
    leader.kill()
    voter_list = ",".join(f"{voter.node_id}@{voter.bootstrap}" for voter in voters)
    with (leader.folder / "server.properties").open("a") as file:
        file.write(f"controller.quorum.voters={voter_list}\n")
    leader.restart()
    wait_until(
        lambda: trio.run(read_controllers, leader)[leader.node_id] != first_registration,
        "the leader's new registration",
    )


def test_observer_is_rejected_while_it_runs_is_paused_or_is_listed_as_a_static_voter(make_real_controller):
    leader = make_real_controller(NEWEST, node_id=LEADER_ID)
    observer = make_real_controller(NEWEST, node_id=OBSERVER_ID, join=leader)
    assert_rejected(leader, OBSERVER_ID, reason="is fetching")

    pause(observer, leader=leader)
    assert_rejected(leader, OBSERVER_ID, reason="may be paused")

    observer.kill()
    restart_with_static_voters(leader, voters=[leader, observer])
    assert_rejected(leader, OBSERVER_ID, reason="is in controller.quorum.voters")


def test_reregistration_requires_the_describe_configs_permission(make_real_controller):
    """The command must read controller.quorum.voters. With that permission, Kafka 4.4 deletes the registration."""
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }
    node = make_real_controller(NEWEST, properties=authorizer)
    add_stale_registration(node, STALE_ID)
    grant = ("--bootstrap-controller", node.bootstrap, "--add", "--cluster", "--allow-principal", "User:ANONYMOUS")
    assert node.tools.acls(*grant, "--operation", "Alter", "--operation", "ClusterAction").returncode == 0
    assert_rejected(node, STALE_ID, reason="without DESCRIBE_CONFIGS")

    assert node.tools.acls(*grant, "--operation", "DescribeConfigs").returncode == 0
    assert "The registration is deleted." in reregister(node, STALE_ID).stdout
