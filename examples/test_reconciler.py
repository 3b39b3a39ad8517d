"""Tests the reconciler on separate controllers and a broker, which are Apache Kafka with ``pytest --real-nodes``.

The environment variable KAFKA_RELEASE chooses their release.
"""

import os
from dataclasses import replace

import pytest
from mock_platform import MockPlatform
from reconciler import Reconciler

from kafkaproto.client import AdminError, ClientConfig, ConfigResourceType, Resource
from kafkaproto.client.blocking import AdminClient

RELEASE = os.environ.get("KAFKA_RELEASE", "4.4")
CAN_UNREGISTER = tuple(map(int, RELEASE.split("."))) >= (4, 4)
BROKER_ID = 11
LEVEL_OF_4_4 = {"metadata.version": 33}


@pytest.fixture
def deploy(make_mock_cluster):
    """Return a function that starts controllers of these releases and a broker, and their reconciler.

    The broker and new controllers have the first release.
    """

    def start(releases, *, behaviour="vanilla", reregister=False):
        controllers = [f"{node_id}={release}/roles=controller" for node_id, release in enumerate(releases, 1)]
        broker = f"{BROKER_ID}={releases[0]}/roles=broker"
        cluster = make_mock_cluster(
            nodes=[*controllers, broker], behaviour=behaviour, controller_quorum_fetch_timeout_ms=100
        )
        platform = MockPlatform(cluster, releases[0])
        config = ClientConfig(expect_cluster_id=cluster.cluster_id)
        watch_s = describe_fetch_timeout_ms(cluster) / 1000 / 2
        return cluster, Reconciler(platform, config, watch_s=watch_s, reregister=reregister)

    return start


def converge(cluster, reconciler, desired_ids):
    """Run passes until the reconciler is done, and check that exactly the desired controllers run and vote."""
    cluster.wait_for(lambda: reconciler.reconcile(desired_ids))
    assert set(describe_voters(cluster)) == desired_ids
    assert set(cluster.nodes) == desired_ids | {BROKER_ID}


def check_registrations(cluster, current_ids, former_ids):
    """Check that the former controllers are unregistered, if the release can do that."""
    assert set(cluster.registrations) == (current_ids if CAN_UNREGISTER else current_ids | former_ids)


def describe_fetch_timeout_ms(cluster):
    """Return the fetch timeout in effect, from which the tests derive their timers. Real nodes raise a short one."""
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        configs = admin.describe_configs(Resource(ConfigResourceType.BROKER, str(cluster.active_id)))
    return next(int(config.value) for config in configs if config.name == "controller.quorum.fetch.timeout.ms")


def shorten_requests(cluster, reconciler):
    """Return a reconciler that soon gives up on a request without a response."""
    timeout_ms = 2 * describe_fetch_timeout_ms(cluster)
    return replace(reconciler, config=replace(reconciler.config, request_timeout_ms=timeout_ms))


def describe_voters(cluster):
    """Return the directory id of each voter, by node id."""
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        return {voter.replica_id: voter.directory_id for voter in admin.describe_metadata_quorum().voters}


def list_changes(cluster):
    """Return the voter changes that were requested, such as ``["+4", "-3"]``."""
    signs = {"AddRaftVoter": "+", "RemoveRaftVoter": "-"}
    return [f"{signs[request.api]}{request.body.voter_id}" for request in cluster.received if request.api in signs]


def test_new_controller_joins_before_the_old_one_leaves(deploy):
    cluster, reconciler = deploy([RELEASE] * 3)

    converge(cluster, reconciler, {1, 2, 4})

    assert list_changes(cluster) == ["+4", "-3"]
    check_registrations(cluster, {1, 2, 4}, former_ids={3})


def test_five_voters_become_three_and_the_leader_leaves_last(deploy):
    cluster, reconciler = deploy([RELEASE] * 5)
    assert cluster.active_id == 1

    converge(cluster, reconciler, {2, 3, 4})

    assert list_changes(cluster) == ["-5", "-1"]
    check_registrations(cluster, {2, 3, 4}, former_ids={1, 5})


def test_old_controller_stays_until_the_new_one_runs(deploy):
    cluster, reconciler = deploy([RELEASE] * 3)
    reconciler.platform.create_controller(4)
    cluster.kill(4)

    assert not reconciler.reconcile({1, 2, 4})
    assert list_changes(cluster) == []
    assert 3 in cluster.nodes

    cluster.start(4)
    converge(cluster, reconciler, {1, 2, 4})


@pytest.mark.parametrize(
    "api",
    [
        "AddRaftVoter",
        "RemoveRaftVoter",
        pytest.param("UnregisterController", marks=pytest.mark.skipif(not CAN_UNREGISTER, reason="needs Kafka 4.4")),
    ],
)
@pytest.mark.parametrize("drop", ["before", "after"])
def test_change_is_repeated_only_if_its_request_was_lost(deploy, api, drop):
    cluster, reconciler = deploy([RELEASE] * 3)
    cluster.fault(api, drop=drop)

    converge(cluster, reconciler, {1, 2, 4})

    assert sum(request.api == api for request in cluster.received) == {"before": 2, "after": 1}[drop]
    check_registrations(cluster, {1, 2, 4}, former_ids={3})


def test_scaling_goes_on_after_the_leader_crashes(deploy):
    cluster, reconciler = deploy([RELEASE] * 5)
    cluster.fault("RemoveRaftVoter", kill=True)

    converge(cluster, reconciler, {2, 3, 4})

    assert list_changes(cluster) == ["-5", "-1", "-5"]


def test_dead_voter_leaves_first(deploy):
    cluster, reconciler = deploy([RELEASE] * 5)
    cluster.kill(5)

    converge(cluster, reconciler, {1, 2, 3})

    assert list_changes(cluster) == ["-5", "-4"]


def test_frozen_controller_is_replaced(deploy):
    cluster, reconciler = deploy([RELEASE] * 3)
    impatient = shorten_requests(cluster, reconciler)
    cluster.pause(1)

    converge(cluster, impatient, {2, 3, 4})


def test_restarted_operator_replaces_a_controller_that_is_down(deploy):
    cluster, reconciler = deploy([RELEASE] * 3)
    cluster.kill(3)

    converge(cluster, replace(reconciler, platform=MockPlatform(cluster, RELEASE)), {1, 2, 4})

    assert list(cluster.controller_addresses) == [1, 2, 4]


def test_voter_stays_while_the_majority_needs_it(deploy):
    cluster, reconciler = deploy([RELEASE] * 5)
    cluster.kill(2)
    cluster.kill(3)

    assert not reconciler.reconcile({1, 2, 3})
    assert list_changes(cluster) == []

    cluster.start(2)
    cluster.start(3)
    converge(cluster, reconciler, {1, 2, 3})


@pytest.mark.parametrize("old_id", [pytest.param(4, id="follower"), pytest.param(1, id="leader")])
def test_controller_is_kept_until_its_removal_is_committed(deploy, old_id):
    cluster, reconciler = deploy([RELEASE] * 4)
    desired_ids = {1, 2, 3, 4} - {old_id}
    impatient = shorten_requests(cluster, reconciler)
    cluster.hold_commits()
    cluster.wait_for(lambda: impatient.reconcile(desired_ids) or list_changes(cluster))
    assert set(describe_voters(cluster)) == desired_ids

    assert not reconciler.reconcile(desired_ids)
    assert old_id in cluster.nodes

    cluster.release_commits()
    converge(cluster, reconciler, desired_ids)


def test_voter_with_a_replaced_disk_gets_its_new_directory_id(deploy):
    cluster, reconciler = deploy([RELEASE] * 3)
    stale_id = describe_voters(cluster)[3]
    reconciler.platform.delete_controller(3)
    reconciler.platform.create_controller(3)

    converge(cluster, reconciler, {1, 2, 3})

    assert describe_voters(cluster)[3] != stale_id
    assert list_changes(cluster) == ["-3", "+3"]


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"behaviour": "patched"}, id="with the decommission patch"),
        pytest.param({"reregister": True}, id="stock Kafka", marks=pytest.mark.extended),
    ],
)
def test_replaced_controller_does_not_block_an_upgrade(deploy, options):
    old_release = "4.3" if CAN_UNREGISTER else RELEASE
    cluster, reconciler = deploy(["4.4", "4.4", old_release], **options)
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        with pytest.raises(AdminError, match="INVALID_UPDATE_VERSION"):
            admin.update_features(LEVEL_OF_4_4)

        converge(cluster, reconciler, {1, 2, 4})

        assert admin.update_features(LEVEL_OF_4_4) == {"metadata.version": None}
