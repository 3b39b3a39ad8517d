"""A loss from before a broker's restart stops a run, but is not blamed on COMMAND, and has its own acceptance."""

import pytest

from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK, virtually
from tests.upgrade.rollout.trimmed_cluster import LED, LOSS, LOST, ONE_NODE, serve_logs, trim_at_start

FOLLOWED = TopicSpec("orders", ((1, 2, 3), (2, 3, 1), (1, 3, 2), (2, 1, 3)))
"""Node 3 follows each partition, of which only two have the leader that restarts first."""
OLDER = "older-loss=3"


@pytest.mark.extended
@pytest.mark.parametrize("dry_run", [True, False])
@virtually
async def test_run_lists_each_partition_of_an_older_loss_before_its_first_restart(tmp_path, dry_run):
    async with serve_logs(tmp_path, FOLLOWED) as (cluster, logs):
        logs.trim(3, LOST)

        ending = await cluster.apply(dry_run=dry_run)

    assert (ending.exit_code, ending.fields["accept"], cluster.restarted_ids) == (1, [OLDER], [])
    assert ending.message.endswith("This loss is older than the rollout.")
    advice = ending.fields["goOn"]
    assert advice.startswith("The usual cause is a retention that was raised")
    assert all(f"orders-{index} (0 to {LOST - 1})" in advice for index in range(4))
    assert "If COMMAND" not in advice
    assert not (dry_run and cluster.state_file.exists())


@pytest.mark.extended
@pytest.mark.parametrize("acceptance", [OLDER, "data-loss=3"])
@virtually
async def test_accepted_older_loss_stops_no_later_run_and_each_ending_names_it(tmp_path, acceptance):
    async with serve_logs(tmp_path, FOLLOWED) as (cluster, logs):
        logs.trim(3, LOST, indexes=[1, 2])

        ready = await cluster.apply(accept=[acceptance], dry_run=True)
        endings = [await cluster.apply(accept=[acceptance], **ONE_NODE), await cluster.apply(**QUICK)]

    assert [ending.kind for ending in (ready, *endings)] == ["ready", "paused", "completed"]
    for ending in endings:
        assert ending.fields["acceptedLosses"] == [
            {"nodeId": 3, "topic": "orders", "partition": index} for index in (1, 2)
        ]


@pytest.mark.extended
@pytest.mark.parametrize("indexes", [[0], [2]], ids=["same partition", "other partition"])
@pytest.mark.parametrize("is_at_restart", [False, True])
@virtually
async def test_acceptance_of_an_older_loss_covers_no_later_one(tmp_path, indexes, is_at_restart):
    async with serve_logs(tmp_path, FOLLOWED) as (cluster, logs):
        logs.trim(3, 100, indexes=[0])
        await cluster.apply(accept=[OLDER], **ONE_NODE)
        if is_at_restart:
            cluster.on_start = lambda node_id: logs.trim(node_id, LOST, indexes=indexes)
        else:
            logs.trim(3, LOST, indexes=indexes)

        ending = await cluster.apply(accept=[OLDER], **QUICK)

    assert (ending.kind, ending.fields["accept"]) == ("failed", ["data-loss=3"])
    assert "older" not in ending.message


@pytest.mark.parametrize("indexes", [[0], [2]], ids=["same partition", "other partition"])
@virtually
async def test_printed_acceptance_covers_no_loss_that_arises_before_its_use(tmp_path, indexes):
    async with serve_logs(tmp_path, FOLLOWED) as (cluster, logs):
        logs.trim(3, 100, indexes=[0])
        accept = (await cluster.apply()).fields["accept"]
        logs.trim(3, LOST, indexes=indexes)

        ending = await cluster.apply(accept=accept, **QUICK)

    assert (accept, ending.fields["accept"], cluster.restarted_ids) == ([OLDER], ["data-loss=3"], [])


@virtually
async def test_loss_in_a_restart_is_not_older(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)

        for _ in range(2):
            ending = await cluster.apply(accept=[f"older-loss={FIRST}"], **QUICK)
            assert (ending.fields["accept"], "If COMMAND" in ending.fields["goOn"]) == ([LOSS], True)


@pytest.mark.extended
@virtually
async def test_each_of_two_damaged_brokers_needs_its_own_acceptance(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(1, 100)
        logs.trim(3, LOST)

        accept = sorted((await cluster.apply()).fields["accept"])
        assert accept == ["older-loss=1", OLDER]
        assert (await cluster.apply(accept=accept[:1])).fields["accept"] == [OLDER]
        assert (await cluster.apply(accept=accept, **QUICK)).kind == "completed"
