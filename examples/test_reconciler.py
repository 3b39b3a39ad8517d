"""Tests the reconciler on a mock of separate controllers and brokers."""

from dataclasses import replace

import pytest
from mock_platform import MockPlatform
from reconciler import Reconciler

from kafkaproto.client import AdminError, ClientConfig
from kafkaproto.client.blocking import AdminClient

BROKERS = [f"{node_id}=4.4/roles=broker" for node_id in (11, 12, 13)]
LEVEL_OF_4_4 = {"metadata.version": 33}


@pytest.fixture
def deploy(make_mock_cluster):
    """Return a function that starts controllers of these releases and three brokers, and their reconciler."""

    def start(releases, *, behaviour="vanilla", reregister=False):
        controllers = [f"{node_id}={release}/roles=controller" for node_id, release in enumerate(releases, 1)]
        cluster = make_mock_cluster(
            nodes=controllers + BROKERS, behaviour=behaviour, controller_quorum_fetch_timeout_ms=400
        )
        config = ClientConfig(expect_cluster_id=cluster.cluster_id)
        return cluster, Reconciler(MockPlatform(cluster), config, watch_s=0.005, reregister=reregister)

    return start


def converge(cluster, reconciler, desired_ids):
    """Run passes until the reconciler is done, and check that exactly the desired controllers run and vote."""
    cluster.wait_for(lambda: reconciler.reconcile(desired_ids))
    assert set(describe_voters(cluster)) == desired_ids
    assert set(cluster.nodes) == desired_ids | {11, 12, 13}


def describe_voters(cluster):
    """Return the directory id of each voter, by node id."""
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        return {voter.replica_id: voter.directory_id for voter in admin.describe_metadata_quorum().voters}


def list_changes(cluster):
    """Return the voter changes that were requested, such as ``["+4", "-3"]``."""
    signs = {"AddRaftVoter": "+", "RemoveRaftVoter": "-"}
    return [f"{signs[request.api]}{request.body.voter_id}" for request in cluster.received if request.api in signs]


def test_new_controller_joins_before_the_old_one_leaves(deploy):
    cluster, reconciler = deploy(["4.4"] * 3)

    converge(cluster, reconciler, {1, 2, 4})

    assert list_changes(cluster) == ["+4", "-3"]
    assert list(cluster.registrations) == [1, 2, 4]


def test_five_voters_become_three_and_the_leader_leaves_last(deploy):
    cluster, reconciler = deploy(["4.4"] * 5)
    assert cluster.active_id == 1

    converge(cluster, reconciler, {2, 3, 4})

    assert list_changes(cluster) == ["-5", "-1"]
    assert list(cluster.registrations) == [2, 3, 4]


def test_old_controller_stays_until_the_new_one_runs(deploy):
    cluster, reconciler = deploy(["4.4"] * 3)
    reconciler.platform.create_controller(4)
    cluster.kill(4)

    assert not reconciler.reconcile({1, 2, 4})
    assert list_changes(cluster) == []
    assert 3 in cluster.nodes

    cluster.start(4)
    converge(cluster, reconciler, {1, 2, 4})


@pytest.mark.parametrize("api", ["AddRaftVoter", "RemoveRaftVoter", "UnregisterController"])
@pytest.mark.parametrize("drop", ["before", "after"])
def test_change_is_repeated_only_if_its_request_was_lost(deploy, api, drop):
    cluster, reconciler = deploy(["4.4"] * 3)
    cluster.fault(api, drop=drop)

    converge(cluster, reconciler, {1, 2, 4})

    assert sum(request.api == api for request in cluster.received) == {"before": 2, "after": 1}[drop]
    assert list(cluster.registrations) == [1, 2, 4]


def test_scaling_goes_on_after_the_leader_crashes(deploy):
    cluster, reconciler = deploy(["4.4"] * 5)
    cluster.fault("RemoveRaftVoter", kill=True)

    converge(cluster, reconciler, {2, 3, 4})

    assert list_changes(cluster) == ["-5", "-1", "-5"]


def test_dead_voter_leaves_first(deploy):
    cluster, reconciler = deploy(["4.4"] * 5)
    cluster.kill(5)

    converge(cluster, reconciler, {1, 2, 3})

    assert list_changes(cluster) == ["-5", "-4"]


def test_frozen_controller_is_replaced(deploy):
    cluster, reconciler = deploy(["4.4"] * 3)
    cluster.elect(2)
    cluster.pause(1)
    reconciler = replace(reconciler, config=replace(reconciler.config, request_timeout_ms=300))

    converge(cluster, reconciler, {2, 3, 4})


def test_restarted_operator_replaces_a_controller_that_is_down(deploy):
    cluster, reconciler = deploy(["4.4"] * 3)
    cluster.kill(3)

    converge(cluster, replace(reconciler, platform=MockPlatform(cluster)), {1, 2, 4})

    assert list(cluster.controller_addresses) == [1, 2, 4]


def test_voter_stays_while_the_majority_needs_it(deploy):
    cluster, reconciler = deploy(["4.4"] * 5)
    cluster.kill(2)
    cluster.kill(3)

    assert not reconciler.reconcile({1, 2, 3})
    assert list_changes(cluster) == []

    cluster.start(2)
    cluster.start(3)
    converge(cluster, reconciler, {1, 2, 3})


@pytest.mark.parametrize("old_id", [pytest.param(4, id="follower"), pytest.param(1, id="leader")])
def test_controller_is_kept_until_its_removal_is_committed(deploy, old_id):
    cluster, reconciler = deploy(["4.4"] * 4)
    desired_ids = {1, 2, 3, 4} - {old_id}
    impatient = replace(reconciler, config=replace(reconciler.config, request_timeout_ms=200))
    cluster.hold_commits()
    cluster.wait_for(lambda: impatient.reconcile(desired_ids) or list_changes(cluster))
    assert set(describe_voters(cluster)) == desired_ids

    assert not reconciler.reconcile(desired_ids)
    assert old_id in cluster.nodes

    cluster.release_commits()
    converge(cluster, reconciler, desired_ids)


def test_voter_with_a_replaced_disk_gets_its_new_directory_id(deploy):
    cluster, reconciler = deploy(["4.4"] * 3)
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
    cluster, reconciler = deploy(["4.4", "4.4", "4.3"], **options)
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        with pytest.raises(AdminError, match="INVALID_UPDATE_VERSION"):
            admin.update_features(LEVEL_OF_4_4)

        converge(cluster, reconciler, {1, 2, 4})

        assert admin.update_features(LEVEL_OF_4_4) == {"metadata.version": None}
