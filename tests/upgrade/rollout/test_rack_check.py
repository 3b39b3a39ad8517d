"""A run stops at the first broker whose new rack leaves a partition in fewer racks than before the rollout."""

import json
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest import mock

import pytest

from kafkaproto.client import ClientError
from kafkaproto.messages import PartitionChangeRecord
from kafkaupgrade import Goal
from kafkaupgrade.rollout.verification import config_check, rack_check
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.rollout.serving_cluster import HIDDEN_LOG, QUICK, ServingCluster, virtually

pytestmark = pytest.mark.extended


CHANGE = "change=broker.rack"
LOSS = "racks: its restart left a partition in fewer, which was announced or accepted."
PAIRS = ((2, 3), (4, 5))


@asynccontextmanager
async def serve_racks(directory, before, after, assignments=((2, 3, 4),), **fields):
    """Yield controller 1 and brokers from id 2 on, whose racks are these letters before and after their restarts."""
    brokers = [NodeSpec(node_id, "4.2", "broker", voter_list=(1,), rack=rack) for node_id, rack in enumerate(before, 2)]
    nodes = (NodeSpec(1, "4.2", "controller", voter_list=(1,)), *brokers)
    topics = (TopicSpec("orders", assignments, min_isr=1),)
    spec = ClusterSpec(nodes=nodes, voters=(1,), is_dynamic=False, metadata_version="4.2", topics=topics, **fields)
    async with simulate(spec) as simulated:
        cluster = ServingCluster(simulated, directory / "state.json")
        set_next_racks(cluster, after)
        yield cluster


def set_next_racks(cluster, racks):
    nodes = cluster.simulated.nodes
    for node_id, rack in enumerate(racks, 2):
        nodes[node_id] = replace(nodes[node_id], rack=rack)


async def roll(cluster, *accept, **options):
    return await cluster.apply(accept=["quorum", "incomplete", *accept], command_waits=True, **QUICK, **options)


def list_rack_gaps(ending):
    assert ending.kind == "completed", ending
    return [gap for gap in ending.fields["notVerified"] if "rack" in gap]


@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_one_rack_for_all_stops_at_the_first_broker_until_it_is_accepted(tmp_path, access):
    async with serve_racks(tmp_path, "abc", "ccc", **access) as cluster:
        ending = await roll(cluster)

        assert (ending.fields["accept"], cluster.restarted_ids) == ([CHANGE], [1, 2])
        assert ending.fields["seen"] == [
            "The broker.rack of node 2 has changed from 'a' to 'c', which is that of broker 4.",
            "In fewer racks than before the first restart: partition orders-0.",
        ]
        assert (await roll(cluster)).fields["accept"] == [CHANGE]
        assert list_rack_gaps(await roll(cluster, CHANGE)) == [f"On nodes 2, 3, {LOSS}"]


@pytest.mark.parametrize(("before", "after"), [("abc", "abc"), ("abc", "xyz"), ("aab", "xxy"), ([None] * 3, "xxy")])
@virtually
async def test_new_names_stop_nothing_across_runs(tmp_path, before, after):
    async with serve_racks(tmp_path, before, after) as cluster:
        assert (await roll(cluster, max_nodes=2)).kind == "paused"

        assert list_rack_gaps(await roll(cluster)) == []
    assert all("racks" in event.fields["verified"] for event in cluster.list_events("restarted")[1:])


@virtually
async def test_one_new_name_for_all_stops_at_the_second_broker_in_a_later_run(tmp_path):
    async with serve_racks(tmp_path, "abc", "xxx") as cluster:
        await roll(cluster, max_nodes=2)
        ending = await roll(cluster)

    assert (ending.node_id, ending.fields["accept"]) == (3, [CHANGE])


@pytest.mark.parametrize(("after", "failed_id"), [("xxyz", None), ("xxcc", 4)])
@virtually
async def test_each_broker_of_a_batch_is_judged_by_its_own_partitions(tmp_path, after, failed_id):
    async with serve_racks(tmp_path, "aabc", after, PAIRS) as cluster:
        ending = await roll(cluster, goal=Goal(restart_all=True, batch_size=2))

    assert any(event.fields.get("nodeIds") == [3, 4] for event in cluster.events)
    assert (ending.kind, ending.node_id) == ("failed" if failed_id else "completed", failed_id)


@virtually
async def test_an_accepted_loss_does_not_stop_a_later_renaming(tmp_path):
    async with serve_racks(tmp_path, "abc", "bbz") as cluster:
        await roll(cluster, CHANGE, max_nodes=2)

        assert list_rack_gaps(await roll(cluster)) == [f"On node 2, {LOSS}"]


@virtually
async def test_an_accepted_loss_stays_listed_after_a_restart_for_another_goal(tmp_path):
    async with serve_racks(tmp_path, "abc", "bbc") as cluster:
        await roll(cluster, CHANGE, max_nodes=2)
        ending = await roll(cluster, goal=Goal(release_version="4.3"), replan=True)

    assert (ending.kind, cluster.restarted_ids.count(2)) == ("held", 2)
    assert f"On node 2, {LOSS}" in ending.fields["notVerified"]


@virtually
async def test_an_announced_rack_stops_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr(config_check, "list_announced", lambda *_: {"broker.rack"})
    async with serve_racks(tmp_path, "abc", "ccc") as cluster:
        assert list_rack_gaps(await roll(cluster)) == [f"On nodes 2, 3, {LOSS}"]


@virtually
async def test_a_reassignment_into_one_rack_stops_nothing(tmp_path):
    async with serve_racks(tmp_path, "aba", "xyx", ((2, 3),)) as cluster:
        await roll(cluster, max_nodes=2)
        topic_id = cluster.simulated.image.topics.find("orders").topic_id
        await cluster.simulated.write(
            PartitionChangeRecord(topic_id=topic_id, partition_id=0, replicas=[2, 4], isr=[2, 4], leader=2)
        )

        assert list_rack_gaps(await roll(cluster)) == []


@virtually
async def test_a_broker_that_joins_a_rack_between_two_runs_stops_the_second(tmp_path):
    async with serve_racks(tmp_path, "abc", "abc") as cluster:
        await roll(cluster, max_nodes=2)
        set_next_racks(cluster, "bbc")
        await cluster.simulated.stop(2)
        await cluster.start(2)

        assert (await roll(cluster, "restarted=2")).fields["accept"] == [CHANGE]
        # A roll restarts such a node once more.
        assert list_rack_gaps(await roll(cluster, "restarted=2", CHANGE)) == [f"On node 2, {LOSS}"]


@pytest.mark.parametrize(("after", "gaps"), [("xyz", []), ("bbc", ["On node 2, racks: no response."])])
@virtually
async def test_unread_partitions_are_a_gap_only_for_a_broker_that_has_joined_a_rack(tmp_path, monkeypatch, after, gaps):
    monkeypatch.setattr(rack_check, "read_partitions", mock.AsyncMock(side_effect=ClientError("no response")))
    async with serve_racks(tmp_path, "abc", after) as cluster:
        assert list_rack_gaps(await roll(cluster)) == gaps


@pytest.mark.parametrize(("racks", "gap_count"), [("abc", 0), ([None] * 3, 0), ("aab", 1)])
@virtually
async def test_a_missing_record_is_a_gap_only_for_a_broker_that_shares_its_rack(tmp_path, racks, gap_count):
    async with serve_racks(tmp_path, racks, racks) as cluster:
        await roll(cluster, verify=lambda node: node.node_id != 2)
        stored = json.loads(cluster.state_file.read_text())
        stored["progress"]["pending"][0]["evidence"] = {}
        cluster.state_file.write_text(json.dumps(stored))

        assert len(list_rack_gaps(await roll(cluster))) == gap_count


@virtually
async def test_a_merger_that_a_renaming_has_hidden_stops_the_run_once_it_shows(tmp_path):
    async with serve_racks(tmp_path, "abca", "xccx", ((2, 3, 4, 5),)) as cluster:
        ending = await roll(cluster)

    assert (ending.node_id, ending.fields["accept"]) == (3, [CHANGE])
