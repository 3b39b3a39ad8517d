"""A loss of the oldest records stops each later run until it is repaired, also after a repeated restart."""

import json
import time

import pytest

from kafkaproto.client import ClientError
from kafkaupgrade import Goal
from kafkaupgrade.rollout.verification import first_offset_check
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import (
    FIRST,
    HIDDEN_LOG,
    QUICK,
    check_stopped_at_first,
    list_items,
    virtually,
)
from tests.upgrade.rollout.simulated_logs import HOUR_MS
from tests.upgrade.rollout.trimmed_cluster import (
    DAY,
    LED,
    LOSS,
    LOST,
    ONE_NODE,
    elect,
    elect_during_command,
    find_gap,
    is_verified,
    serve_logs,
    trim_at_start,
)


@pytest.mark.extended
@virtually
async def test_loss_that_spreads_after_the_stop_is_not_taken_for_delete_records(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        await elect(cluster, FIRST)
        assert logs.list_first_offsets(3) == [LOST]
        await elect(cluster, 3)

        ending = await cluster.apply()

    assert (ending.fields["accept"], "have adopted" in ending.message) == ([LOSS], True)


@pytest.mark.extended
@virtually
async def test_restart_that_an_earlier_release_has_begun_is_still_compared_with_the_leaders(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        await cluster.apply(verify=lambda _: not cluster.restarted_ids, **QUICK)
        state = json.loads(cluster.state_file.read_text())
        del state["progress"]["pending"][0]["evidence"]["first offsets"]
        cluster.state_file.write_text(json.dumps(state))
        logs.trim(FIRST, LOST)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        logs.trim(FIRST, 0)
        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "first offsets: they were not recorded")


@pytest.mark.extended
@virtually
async def test_no_election_is_offered_if_each_misplaced_partition_has_a_loss(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)

        await cluster.apply(accept=[LOSS], max_nodes=1)
        # Stored files have these words, so a later release must still recognize them.
        assert ": an election could spread a loss of its oldest records" in cluster.state_file.read_text()
        start = cluster.start

        async def start_and_lead(node_id):
            await start(node_id)
            await elect(cluster, node_id)

        cluster.start = start_and_lead
        ending = await cluster.apply(accept=[LOSS], **QUICK)

    assert (ending.fields["misplacedLeaders"], ending.fields["electLeaders"]) == (1, None)
    assert list_items(ending, "Leaders")[0].startswith("Keep the present leader of partition orders-0.")


def fail_once(cluster, *, after_restart):
    """Let the next COMMAND fail, before it has stopped its node or after it has started it."""
    restart = cluster.restart

    async def fail(request):
        cluster.restart = restart
        if after_restart:
            await restart(request)
        raise OSError("the host does not respond")

    cluster.restart = fail


@pytest.mark.extended
@virtually
async def test_repeated_restart_hides_no_loss_that_has_spread(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        fail_once(cluster, after_restart=True)
        await cluster.apply()
        await elect(cluster, FIRST)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)


@virtually
async def test_repeated_restart_compares_the_followers_again(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        fail_once(cluster, after_restart=False)
        await cluster.apply()
        logs.trim(3, LOST)

        assert ((await cluster.apply()).fields["accept"], cluster.restarted_ids) == (["older-loss=3"], [])


@pytest.mark.extended
@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_repeated_restart_is_compared_with_the_offsets_just_before_it(tmp_path, access):
    async with serve_logs(tmp_path, LED, **access) as (cluster, logs):
        options = {"accept": ["incomplete"], "command_waits": True, **ONE_NODE}
        fail_once(cluster, after_restart=False)
        await cluster.apply(**options)
        logs.delete_records(100)
        elect_during_command(cluster)

        assert ((await cluster.apply(**options)).kind, is_verified(cluster)) == ("paused", True)


@pytest.mark.extended
@pytest.mark.parametrize("is_repaired", [False, True])
@virtually
async def test_loss_of_a_follower_stops_each_run_until_it_is_repaired(tmp_path, is_repaired):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(3, LOST)
        await cluster.apply()
        if is_repaired:
            logs.trim(3, 0)
        await elect(cluster, 3)

        ending = await cluster.apply(**QUICK)

    assert ending.fields.get("accept") == (None if is_repaired else ["older-loss=3"])
    assert ("copy the segments" in str(ending.fields["goOn"])) != is_repaired


@virtually
async def test_proven_loss_does_not_expire_with_its_oldest_record(tmp_path, monkeypatch):
    async with serve_logs(tmp_path, LED, configs=DAY) as (cluster, logs):
        logs.ages_ms[:10] = [23 * HOUR_MS] * 10
        trim_at_start(cluster, logs)
        await cluster.apply()
        await elect(cluster, FIRST)
        later = time.time() + 2 * 3600
        monkeypatch.setattr(time, "time", lambda: later)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)


@pytest.mark.extended
@virtually
async def test_delete_records_after_a_repair_stops_nothing(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        logs.trim(FIRST, 0)
        logs.delete_records(LOST + 10)

        assert ((await cluster.apply(**ONE_NODE)).kind, is_verified(cluster)) == ("paused", True)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("configs", "offset"), [({}, 100), ({"retention.ms": "-1"}, 100), ({"retention.bytes": "1"}, 340)]
)
@virtually
async def test_repaired_broker_that_leads_may_trim_its_log(tmp_path, configs, offset):
    async with serve_logs(tmp_path, LED, configs=configs) as (cluster, logs):
        logs.size = 0
        trim_at_start(cluster, logs)
        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        logs.trim(FIRST, 0)
        logs.size = 1000
        await elect(cluster, FIRST)
        logs.delete_records(offset)

        assert ((await cluster.apply(**ONE_NODE)).kind, is_verified(cluster)) == ("paused", True)


@pytest.mark.extended
@virtually
async def test_loss_of_a_follower_stops_the_hold_although_no_node_is_left_to_stop(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("orders", ((1, 3, FIRST),))) as (cluster, logs):
        upgrade = {"goal": Goal(release_version="4.4"), **QUICK}
        await cluster.apply(max_nodes=2, **upgrade)
        logs.trim(3, LOST)
        ending = await cluster.apply(**upgrade)
        assert find_gap(ending, "On node 3, the oldest records: a run has found a loss")
        await cluster.simulated.stop(1)
        cluster.simulated.install(1, "4.4", drop_voters=(), properties={})
        await cluster.start(1)
        await elect(cluster, 3)

        assert (await cluster.apply(**upgrade)).fields["accept"] == ["data-loss=3"]
        ending = await cluster.apply(accept=["data-loss=3"], **upgrade)

    assert (ending.kind, bool(find_gap(ending, "On node 3, first offsets: a loss was accepted"))) == ("held", True)


@pytest.mark.extended
@virtually
async def test_comparison_that_fails_before_a_repeated_restart_is_a_gap(tmp_path, monkeypatch):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        fail_once(cluster, after_restart=False)
        await cluster.apply()
        read_partitions = first_offset_check.read_partitions

        async def fail_before_the_restart(*arguments):
            if not cluster.restarted_ids:
                raise ClientError("no broker responds")
            return await read_partitions(*arguments)

        monkeypatch.setattr(first_offset_check, "read_partitions", fail_before_the_restart)
        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "not compared before its repeated restart")
    assert not is_verified(cluster)


@virtually
async def test_repeated_restart_keeps_the_doubt_about_a_partition_that_was_not_recorded(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        fail_once(cluster, after_restart=True)
        await cluster.apply()
        # The record is then that of a broker which got its partition during the restart.
        state = json.loads(cluster.state_file.read_text())
        state["progress"]["pending"][0]["evidence"]["first offsets"]["topics"] = []
        cluster.state_file.write_text(json.dumps(state))
        await elect(cluster, FIRST)
        assert logs.list_first_offsets(3) == [LOST]

        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "orders-0 was not compared before its repeated restart: it leads already")
    assert not is_verified(cluster)
