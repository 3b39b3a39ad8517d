"""An ending puts the urgent step first, names each accepted loss, and offers no election that would spread one."""

import json
import shlex
from pathlib import Path

from kafkaupgrade import Goal
from tests.property.upgrades.specs import TopicSpec
from tests.unit.kafkaupgrade.rollout.serving_cluster import QUICK, list_items, virtually
from tests.unit.kafkaupgrade.rollout.trimmed_cluster import LED, LOST, serve_logs, trim_at_start

LAST = 1
"""The node that restarts last, and so leads nothing in the end."""
TWO_LED = TopicSpec("orders", ((LAST, 3, 2), (LAST, 2, 3)))


def list_titles(ending):
    return [section.title for section in ending.sections if section.items]


def read_elected_partitions(ending):
    *_, option, path = shlex.split(ending.fields["electLeaders"])
    assert option == "--path-to-json-file"
    return json.loads(Path(path).read_text())["partitions"]


@virtually
async def test_urgent_step_precedes_the_rollback_which_has_a_caution(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)

        ending = await cluster.apply(goal=Goal(release_version="4.4"))

    assert list_titles(ending)[-3:] == ["To go on", "To go back", "Cause"]
    assert list_items(ending, "To go on")[0].startswith("Act now")
    assert list_items(ending, "To go back")[0].startswith("Node 2 must be repaired first")


@virtually
async def test_election_leaves_out_the_partition_whose_loss_was_accepted(tmp_path):
    async with serve_logs(tmp_path, TWO_LED) as (cluster, logs):
        cluster.on_start = lambda node_id: node_id == LAST and logs.trim(LAST, LOST, indexes=[0])

        ending = await cluster.apply(accept=[f"data-loss={LAST}"], **QUICK)

    assert read_elected_partitions(ending) == [{"topic": "orders", "partition": 1}]
    assert list_items(ending, "Accepted losses")[0].startswith("Node 1 lacks the oldest records of partition orders-0.")
    assert not any("accepted" in gap for gap in list_items(ending, "Not verified"))


@virtually
async def test_election_leaves_out_a_loss_that_no_check_of_the_run_has_seen(tmp_path):
    async with serve_logs(tmp_path, TWO_LED) as (cluster, logs):
        cluster.on_event = lambda event: (
            (event.kind, event.node_id) == ("restarted", LAST) and logs.trim(LAST, LOST, indexes=[1])
        )

        ending = await cluster.apply(**QUICK)

    assert read_elected_partitions(ending) == [{"topic": "orders", "partition": 0}]


@virtually
async def test_ending_without_a_restart_prints_no_limits(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        ending = await cluster.apply(dry_run=True, **QUICK)

    assert {"Not verified", "Limits of every run"}.isdisjoint(list_titles(ending))
