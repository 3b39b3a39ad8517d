"""Tests runs with batches, on controller 1 and the mock brokers 10 to 15.

Brokers 10 and 13, 11 and 14, and 12 and 15 share no partition. So the order is 1, 10, [11, 14], [12, 15], 13.
"""

import uuid
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import product
from unittest import mock

import pytest
import trio

from kafkaproto.messages import PartitionChangeRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Goal
from mockcontroller.decisions.configs import static_configs
from mockcontroller.state.broker_state import LogDirectory
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.rollout.serving_cluster import QUICK, SHORT_LAG_TIME, ServingCluster, virtually

GOAL = Goal(restart_all=True, batch_size=4)
BATCH = [11, 14]
_ASSIGNMENTS = [
    replicas[shift:] + replicas[:shift] for replicas in product((10, 13), (11, 14), (12, 15)) for shift in range(3)
]


@asynccontextmanager
async def serve_brokers(directory, assignments=_ASSIGNMENTS):
    roles = {1: "controller", **dict.fromkeys(range(10, 16), "broker")}
    nodes = tuple(NodeSpec(node_id, "4.2", role, voter_list=(1,)) for node_id, role in roles.items())
    topics = (TopicSpec("orders", tuple(assignments), min_isr=2),)
    spec = ClusterSpec(nodes=nodes, voters=(1,), is_dynamic=False, metadata_version="4.2", topics=topics)
    with mock.patch.object(static_configs, "list_controller_settings", return_value=SHORT_LAG_TIME):
        async with simulate(spec) as simulated:
            cluster = ServingCluster(simulated, directory / "state.json")
            # Only the batches are of interest.
            await cluster.apply(goal=GOAL, accept=["quorum"], max_nodes=1, **QUICK)
            cluster.events.clear()
            cluster.restarted_ids.clear()
            yield cluster


def replace_directory(cluster, node_id):
    cluster.simulated.raft.broker_state.directories[node_id] = LogDirectory(uuid.UUID(int=1000 + node_id))


def list_gates(cluster, node_ids):
    return [event.message for event in cluster.list_events("gate") if event.fields.get("nodeIds") == node_ids]


@pytest.mark.extended
@virtually
async def test_nodes_of_a_batch_get_every_check_with_one_watch(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        checked_ids = []

        ending = await cluster.apply(goal=GOAL, max_nodes=4, verify=lambda node: checked_ids.append(node.node_id))

        assert (ending.kind, cluster.restarted_ids) == ("paused", [10, *BATCH, 12]), ending
        alone, *together, _ = (event.fields["verified"] for event in cluster.list_events("restarted"))
        assert "leadership" in alone
        assert together == [alone, alone]
        assert sorted(checked_ids) == [10, 10, 11, 12, 14]
        assert list_gates(cluster, BATCH).count("Checking that the cluster stays healthy for 8 s.") == 1


@pytest.mark.extended
@virtually
async def test_failure_names_each_broken_node_of_the_batch_with_its_acceptance(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        cluster.on_start = lambda node_id: node_id in BATCH and replace_directory(cluster, node_id)

        ending = await cluster.apply(goal=GOAL, **QUICK)

        assert (ending.kind, ending.fields["pendingNodeIds"]) == ("failed", BATCH)
        assert sorted(ending.fields["accept"]) == ["new-directory=11", "new-directory=14"]
        assert "Also failed: node" in ending.message
        assert all(f"Act now: node {node_id}" in ending.fields["goOn"] for node_id in BATCH)
        last, other, *_ = ending.fields["goBackRestarts"]
        assert (last["nodeId"], other["nodeId"]) == (14, 11)
        assert "--awaiting-repair 11" in last["okToStop"]

        ending = await cluster.apply(goal=GOAL, accept=ending.fields["accept"], max_nodes=2, **QUICK)

        assert (ending.kind, cluster.restarted_ids) == ("paused", [10, *BATCH])


async def fail_commands(cluster, *node_ids):
    """Run until the COMMANDs of these nodes have failed without stopping them, and return the last event."""
    restart = cluster.restart

    async def restart_or_fail(request):
        if request.node_id in node_ids:
            await trio.sleep(1)
            raise OSError("no route to the host")
        await restart(request)

    with mock.patch.object(cluster, "restart", restart_or_fail):
        return await cluster.apply(goal=GOAL, **QUICK)


@virtually
async def test_failed_command_lets_the_other_finish_and_still_checks_its_node(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        cluster.on_start = lambda node_id: node_id == 14 and replace_directory(cluster, node_id)

        ending = await fail_commands(cluster, 11)

        assert ending.message == "The restart of node 11 failed. Also failed: node 14."
        assert (cluster.restarted_ids, ending.fields["accept"]) == ([10, 14], ["new-directory=14"])


@pytest.mark.extended
@virtually
async def test_resumed_run_repeats_a_broken_node_first_and_finishes_the_batch_before_it_pauses(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        assert (await fail_commands(cluster, *BATCH)).fields["pendingNodeIds"] == BATCH

        simulated = cluster.simulated
        topic = simulated.image.topics.find("orders")
        index, partition = next(
            item for item in topic.partitions.items() if 14 in item[1].replicas and item[1].leader != 14
        )
        simulated.raft.broker_state.lagging.add(14)
        isr = [node_id for node_id in partition.isr if node_id != 14]
        await simulated.write(PartitionChangeRecord(topic_id=topic.topic_id, partition_id=index, isr=isr))

        ending = await cluster.apply(goal=GOAL, max_nodes=1, **QUICK)

        assert (ending.kind, cluster.restarted_ids, ending.fields["pendingNodeIds"]) == ("paused", [10, 14, 11], [])


@pytest.mark.extended
@virtually
async def test_run_without_batches_starts_a_node_that_has_died_after_its_batch_failed(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        cluster.on_start = lambda node_id: node_id == 11 and replace_directory(cluster, node_id)
        accept = (await cluster.apply(goal=GOAL, **QUICK)).fields["accept"]
        await cluster.simulated.stop(14)
        await cluster.simulated.settle()

        ending = await cluster.apply(accept=accept, max_nodes=2, **QUICK)

        assert (ending.kind, cluster.restarted_ids) == ("paused", [10, *BATCH, 14])


@pytest.mark.extended
@virtually
async def test_accepted_failure_excuses_no_later_batch_if_the_check_has_passed_beside_it(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        ending = await cluster.apply(
            goal=GOAL, verify=lambda node: node.node_id in (10, 14), accept=["verify=11"], **QUICK
        )

        assert (ending.kind, ending.fields["pendingNodeIds"]) == ("failed", [12, 15])


@pytest.mark.extended
@virtually
async def test_reason_of_a_failed_command_precedes_the_verification_of_the_others(tmp_path):
    async with serve_brokers(tmp_path) as cluster:
        await fail_commands(cluster, 11)

        messages = [event.message for event in cluster.events]
        position = next(index for index, message in enumerate(messages) if "no route to the host" in message)
        assert (cluster.events[position].kind, cluster.events[position + 1 :][-2].kind) == ("notice", "restarted")


@pytest.mark.extended
@virtually
async def test_pass_of_the_operators_check_for_one_node_ends_the_excuse_for_its_batch(tmp_path):
    async with serve_brokers(tmp_path) as cluster:

        def check(node):
            return node.node_id == 11 or not cluster.restarted_ids

        ending = await cluster.apply(goal=GOAL, verify=check, accept=["verify=10"], **QUICK)

        assert (ending.kind, ending.node_id, cluster.restarted_ids) == ("failed", 14, [10, *BATCH])


@virtually
async def test_broker_that_breaks_before_the_gate_is_not_excused_by_its_batch(tmp_path):
    async with serve_brokers(tmp_path) as cluster:

        def fail_directory(node_id, response):
            if node_id == 14 and list_gates(cluster, BATCH):
                response.results[0].error_code = ErrorCode.KAFKA_STORAGE_ERROR

        cluster.edit(ApiKey.DESCRIBE_LOG_DIRS, fail_directory)

        ending = await cluster.apply(goal=GOAL, **QUICK)

        assert (ending.kind, ending.node_id, cluster.restarted_ids) == ("failed", 14, [10])


@pytest.mark.extended
@virtually
async def test_replica_that_moves_at_the_gate_splits_the_batch(tmp_path):
    async with serve_brokers(tmp_path) as cluster, trio.open_nursery() as nursery:
        topic = cluster.simulated.image.topics.find("orders")
        # Two other replicas remain, so only the rule for batches keeps these brokers apart.
        replicas = [10, 11, 12, 14]
        directories = [cluster.simulated.image.brokers[node_id].log_dirs[0] for node_id in replicas]
        move = PartitionChangeRecord(
            topic_id=topic.topic_id, partition_id=0, replicas=replicas, isr=replicas, directories=directories
        )
        cluster.on_event = lambda event: (
            "together" in event.message and nursery.start_soon(cluster.simulated.write, move)
        )

        await cluster.apply(goal=GOAL, max_nodes=3, **QUICK)

    assert list_gates(cluster, BATCH) == ["Checking that they can be stopped together."]


@pytest.mark.extended
@pytest.mark.parametrize("is_down", [False, True])
@virtually
async def test_gone_node_takes_no_other_node_of_its_batch_out_of_the_verification(tmp_path, is_down):
    async with serve_brokers(tmp_path, assignments=[(10, 12, 13)]) as cluster:
        cluster.on_start = lambda node_id: node_id == 12 and replace_directory(cluster, node_id)
        assert (await fail_commands(cluster, 11)).fields["pendingNodeIds"] == [11, 12]
        for node_id in [11, 12] if is_down else [11]:
            await cluster.simulated.stop(node_id)
        await cluster.simulated.settle()

        ending = await cluster.apply(goal=replace(GOAL, gone={11}), replan=True, accept=["quorum"], **QUICK)

    assert (ending.fields["accept"], ending.fields["pendingNodeIds"]) == (["new-directory=12"], [12])
    assert set(cluster.restarted_ids) == {10, 12}
    assert "On node 11, its restart: the node was declared gone." in ending.fields["notVerified"]
