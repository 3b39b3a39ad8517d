"""An ending puts the urgent step first, names each accepted loss, and offers no election that would spread one."""

import json
import shlex
from pathlib import Path

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Goal
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import QUICK, list_items, virtually
from tests.upgrade.rollout.trimmed_cluster import LED, LOST, serve_logs, trim_at_start

LAST = 1
"""The node that restarts last, and so leads nothing in the end."""
TWO_LED = TopicSpec("orders", ((LAST, 3, 2), (LAST, 2, 3)))


def list_titles(ending):
    return [section.title for section in ending.sections if section.items]


def read_elected_partitions(ending):
    *_, option, path = shlex.split(ending.fields["electLeaders"])
    assert option == "--path-to-json-file"
    return json.loads(Path(path).read_text())["partitions"]


@pytest.mark.extended
@virtually
async def test_urgent_step_precedes_the_rollback_which_has_a_caution(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)

        ending = await cluster.apply(goal=Goal(release_version="4.4"))

    assert list_titles(ending)[-3:] == ["To go on", "To go back", "Cause"]
    assert list_items(ending, "To go on")[0].startswith("Act now")
    assert list_items(ending, "To go back")[0].startswith("Repair node 2 before you stop any other broker.")


@virtually
async def test_election_leaves_out_the_partition_whose_loss_was_accepted(tmp_path):
    async with serve_logs(tmp_path, TWO_LED) as (cluster, logs):
        cluster.on_start = lambda node_id: node_id == LAST and logs.trim(LAST, LOST, indexes=[0])

        ending = await cluster.apply(accept=[f"data-loss={LAST}"], **QUICK)

    assert read_elected_partitions(ending) == [{"topic": "orders", "partition": 1}]
    assert list_items(ending, "Accepted losses")[0].startswith(
        "Node 1 has lost the oldest records of partition orders-0."
    )
    assert not any("accepted" in gap for gap in list_items(ending, "Not verified"))


@pytest.mark.extended
@virtually
async def test_loss_that_arises_during_the_hold_stops_the_finalization(tmp_path):
    async with serve_logs(tmp_path, TWO_LED) as (cluster, logs):
        upgrade = {"goal": Goal(release_version="4.4"), **QUICK}
        await cluster.apply(**upgrade)
        logs.trim(LAST, LOST, indexes=[1])

        ending = await cluster.apply(finalize=True, **upgrade)

    assert (ending.kind, ending.fields["accept"], ending.fields["electLeaders"]) == ("failed", ["data-loss=1"], None)
    assert "A retention that was raised" in ending.fields["goOn"]


@pytest.mark.extended
@virtually
async def test_offsets_that_become_unreadable_during_the_hold_are_a_gap_and_get_no_election(tmp_path):
    async with serve_logs(tmp_path, TWO_LED) as (cluster, logs):
        upgrade = {"goal": Goal(release_version="4.4"), **QUICK}
        assert (await cluster.apply(**upgrade)).fields["electLeaders"] is not None
        logs.find_error = lambda *_: ErrorCode.TOPIC_AUTHORIZATION_FAILED

        ending = await cluster.apply(finalize=True, **upgrade)

    assert (ending.kind, ending.fields["electLeaders"]) == ("completed", None)
    assert any("first offsets" in gap for gap in list_items(ending, "Not verified"))


@pytest.mark.extended
@virtually
async def test_election_leaves_out_a_replica_that_is_ahead_for_an_unknown_reason(tmp_path):
    configs = {"cleanup.policy": "compact,delete", "retention.bytes": "1000000"}
    async with serve_logs(tmp_path, TWO_LED, configs=configs) as (cluster, logs):
        cluster.on_start = lambda node_id: node_id == LAST and logs.trim(LAST, LOST, indexes=[1])

        ending = await cluster.apply(**QUICK)

    assert read_elected_partitions(ending) == [{"topic": "orders", "partition": 0}]


@virtually
async def test_ending_without_a_restart_prints_no_limits(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        ending = await cluster.apply(dry_run=True, **QUICK)

    assert {"Not verified", "Limits of every run"}.isdisjoint(list_titles(ending))
