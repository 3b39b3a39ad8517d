"""Tests ``apply`` on clusters that need repairs."""

import random
from collections import Counter

import pytest

from tests.upgrade.property.repair_property import generate_damaged_cluster, verify_repairs
from tests.upgrade.property.reports import build_goal
from tests.upgrade.property.rollouts import open_rollout
from tests.upgrade.property.runner import list_cluster_numbers, verify_clusters
from tests.upgrade.property.simulation import run_virtually
from tests.upgrade.property.specs import ClusterSpec, Condition, NodeSpec
from tests.upgrade.property.startup import simulate

pytestmark = pytest.mark.extended


def describe_cluster_with_a_stopped_broker(**options):
    nodes = (NodeSpec(1, "4.4", "broker,controller"), NodeSpec(100, "4.0", "broker", Condition.DOWN))
    return ClusterSpec(nodes=nodes, voters=(1,), is_dynamic=True, metadata_version="4.0", target="4.4", **options)


def test_apply_does_not_fail_an_approved_plan_on_a_damaged_cluster(seed):
    numbers = list_cluster_numbers(1, soak_count=200)
    verify_clusters(verify_repairs, seed, numbers, generate=generate_damaged_cluster)


@pytest.mark.parametrize("number", [14, 185], ids=["a voter outside the leader's list", "a gone broker that 3.9 hides"])
def test_an_admin_does_not_fail_at_a_node_that_the_first_plan_could_not_read(number):
    verify_clusters(verify_repairs, 2638904535, [number], generate=generate_damaged_cluster)


def test_an_admin_is_asked_for_a_review_once_equal_voter_lists_show_a_further_voter():
    verify_clusters(verify_repairs, 7, [1571], generate=generate_damaged_cluster)


def test_apply_asks_for_a_review_if_a_started_node_permits_another_feature():
    counts = Counter()
    run_virtually(verify_repairs, describe_cluster_with_a_stopped_broker(), random.Random(0), counts)
    assert counts == {"step: review a plan that has grown": 1, "a super user: completed": 1}


def test_removed_node_may_still_be_declared_gone_after_a_new_approval():
    async def verify():
        spec = describe_cluster_with_a_stopped_broker(gone=frozenset({100}))
        async with simulate(spec) as cluster, open_rollout(cluster, build_goal(cluster), random.Random(0)) as rollout:
            rollout.set_options(replan=True)
            assert (await rollout.run_once()).kind == "held"
            assert 100 not in cluster.image.brokers
            assert (await rollout.advance()).kind == "completed"

    run_virtually(verify)


def test_approved_restarts_of_unreachable_controllers_go_on_once_the_dry_run_passes():
    async def verify():
        controllers = [NodeSpec(node_id, "4.1" if node_id == 2 else "4.3", "controller") for node_id in (1, 2, 3)]
        spec = ClusterSpec(
            nodes=(*controllers, NodeSpec(100, "4.3", "broker")),
            voters=(1, 2, 3),
            is_dynamic=True,
            metadata_version="4.1",
            target="4.3",
            through_broker=True,
            hides_controllers=True,
        )
        async with simulate(spec) as cluster, open_rollout(cluster, build_goal(cluster), random.Random(0)) as rollout:
            assert (await rollout.advance()).kind == "completed"
            assert rollout.command.launch_counts == {1: 1, 2: 1, 3: 1}

    run_virtually(verify)
