"""``kafka-upgrade`` finds nothing wrong with a healthy mock of separate controllers and brokers, and rolls it."""

import pytest

from kafkaupgrade import Goal, RunOptions, apply_plan
from mockcontroller import running_cluster
from tests.support.mocks.layouts import BROKER_IDS, separate_roles
from tests.support.upgrade.kafka_upgrade_runs import PASSED, check, plan_as_json


@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_a_healthy_cluster_is_not_blocked(quorum):
    with running_cluster(
        nodes=separate_roles("4.2"), quorum=quorum, topic="orders:3:3", metadata_version="4.1"
    ) as mock:
        assert check(mock.bootstrap).code == PASSED
        report = plan_as_json(mock.bootstrap)
    assert (report["outcome"], report["obstacles"]) == ("passed", [])


@pytest.mark.extended
def test_apply_restarts_the_controllers_and_then_the_brokers():
    with running_cluster(nodes=separate_roles(), topic="orders:3:3") as cluster:

        def restart(node):
            cluster.stop(node.node_id)
            cluster.start(node.node_id)

        options = RunOptions(stable_for_s=0)
        ending = apply_plan(Goal(restart_all=True), restart, options, bootstrap_controllers=cluster.bootstrap)
    assert (ending.kind, ending.fields["doneNodeIds"]) == ("completed", [2, 3, 1, *BROKER_IDS])
