"""With ``--keep-records``, a gate rejects each stop that a run would reject for the sake of the oldest records."""

import shlex
from dataclasses import replace
from functools import partial

import pytest
import trio

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import RolloutError, check_health, check_stop
from kafkaupgrade.commands import kafka_upgrade
from kafkaupgrade.inspection.wait_clock import WaitClock
from kafkaupgrade.rollout.record_gate import read_known_state, wait_for_record_gate
from kafkaupgrade.rollout.state.records import State
from mockcontroller.decisions.configs import static_configs
from tests.property.upgrades.reports import to_json
from tests.property.upgrades.specs import TopicSpec
from tests.unit.kafkaupgrade.rollout.serving_cluster import FIRST, QUICK, virtually
from tests.unit.kafkaupgrade.rollout.trimmed_cluster import (
    DAY,
    LED,
    LOSS,
    LOST,
    ONE_NODE,
    elect,
    serve_logs,
    trim_at_start,
)

LEADER = 3
"""The node that leads `LED` once the first node has stopped."""


async def run_gate(cluster, node_id=None, *, state=None, wait_s=0):
    """Return the JSON of ``ok-to-stop`` for this node, or else that of ``health``."""
    check = check_health if node_id is None else partial(check_stop, node_id=node_id)
    if state is None:
        state = read_known_state(str(cluster.state_file) if cluster.state_file.exists() else None)
    terms = {"wait_s": wait_s, "stable_for_s": 0, "on_wait": lambda _: None}
    return to_json(await wait_for_record_gate(check, cluster.connection, WaitClock(""), state, **terms))


async def list_outcomes(cluster, **options):
    """Return the outcomes for the stops of nodes 1, 2 and 3, and that of ``health``."""
    return [(await run_gate(cluster, node_id, **options))["outcome"] for node_id in (1, 2, 3, None)]


@pytest.mark.parametrize("state", [None, State()], ids=["state file", "no state file"])
@virtually
async def test_leader_cannot_be_stopped_until_its_follower_is_repaired(tmp_path, state):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        assert await list_outcomes(cluster, state=state) == ["passed", "passed", "blocked", "blocked"]

        began = trio.current_time()
        (blocker,) = (await run_gate(cluster, LEADER, state=state, wait_s=600))["blockers"]
        assert "Broker 2 lacks the oldest records of partition orders-0." in blocker
        assert trio.current_time() - began < 10

        logs.trim(FIRST, 0)
        assert await list_outcomes(cluster, state=state) == ["passed"] * 4


@virtually
async def test_follower_that_retention_has_put_ahead_blocks_no_stop(tmp_path):
    async with serve_logs(tmp_path, LED, configs=DAY, expired_count=LOST) as (cluster, logs):
        logs.trim(3, LOST)

        assert await list_outcomes(cluster) == ["passed"] * 4


@virtually
async def test_accepted_loss_blocks_no_stop_until_it_grows(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply(accept=[LOSS], **ONE_NODE)
        assert await list_outcomes(cluster) == ["passed"] * 4

        logs.trim(FIRST, LOST + 1)
        assert (await run_gate(cluster, LEADER))["outcome"] == "blocked"


@virtually
async def test_loss_that_has_spread_blocks_the_stops_that_would_delete_the_last_segments(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        await elect(cluster, FIRST)

        assert await list_outcomes(cluster) == ["blocked", "passed", "blocked", "blocked"]
        assert "copy those segments first" in str(await run_gate(cluster, LEADER))


@virtually
async def test_loss_that_has_grown_before_it_spread_blocks_those_stops_too(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        logs.trim(FIRST, LOST + 10)
        await elect(cluster, FIRST)

        assert await list_outcomes(cluster) == ["blocked", "passed", "blocked", "blocked"]


@virtually
async def test_blocked_stop_names_each_lost_partition_of_the_broker(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("orders", ((3, FIRST), *[(1, FIRST)] * 24))) as (cluster, logs):
        logs.trim(FIRST, LOST)

        (blocker,) = (await run_gate(cluster, LEADER))["blockers"]

    assert blocker.count("orders-") == 25


@virtually
async def test_replica_that_is_ahead_for_an_unknown_reason_is_named(tmp_path):
    configs = {"cleanup.policy": "compact,delete", "retention.bytes": "1000000"}
    async with serve_logs(tmp_path, LED, configs=configs) as (cluster, logs):
        logs.trim(3, LOST)

        report = await run_gate(cluster, FIRST)

    assert "whether broker 3 has lost the oldest records of partition orders-0" in str(report["assumptions"])


@virtually
async def test_leader_of_only_other_partitions_can_be_stopped(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("orders", ((3, FIRST), (1, 3)))) as (cluster, logs):
        logs.trim(FIRST, LOST, indexes=[0])

        assert await list_outcomes(cluster) == ["passed", "passed", "blocked", "blocked"]


@pytest.mark.parametrize(("has_loss", "outcome"), [(False, "passed"), (True, "incomplete")])
@virtually
async def test_unreadable_offsets_are_reported_and_fail_the_gate_only_after_a_loss(tmp_path, has_loss, outcome):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs, LOST if has_loss else 0)
        await cluster.apply(**ONE_NODE)
        logs.find_error = lambda node_id, topic: ErrorCode.TOPIC_AUTHORIZATION_FAILED

        report = await run_gate(cluster, LEADER)

    assert (report["outcome"], "the first offsets" in str(report)) == (outcome, True)


@virtually
async def test_broker_with_a_rejected_retention_is_not_elected_until_its_configs_are_restored(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        is_shortened = True

        def list_settings(node):
            hours = 1 if is_shortened and node.node_id in cluster.restarted_ids else 168
            return {"log.retention.hours": str(hours)}

        static_configs.list_controller_settings.side_effect = list_settings
        ending = await cluster.apply(**QUICK)
        assert ending.fields["goBack"].startswith("Repair node 2 before you stop any other broker."), ending
        assert await list_outcomes(cluster) == ["passed", "passed", "blocked", "blocked"]

        is_shortened = False
        assert await list_outcomes(cluster) == ["passed"] * 4


@virtually
async def test_each_printed_gate_for_a_stop_obeys_the_state_file(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        ending = await cluster.apply()

    gates = [line for line in ending.fields["goOn"].splitlines() if line.startswith("kafka-upgrade ok-to-stop")]
    gates += [restart["okToStop"] for restart in ending.fields["goBackRestarts"]]
    assert len(gates) == 2
    for gate in gates:
        options = kafka_upgrade.build_parser().parse_args(shlex.split(gate)[1:])
        assert (options.keep_records, options.state_file) == (True, str(cluster.state_file))


@virtually
async def test_state_file_of_another_cluster_is_rejected(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        with pytest.raises(RolloutError, match="--state-file is for cluster other, not"):
            await run_gate(cluster, LEADER, state=replace(State(), cluster_id="other"))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--state-file", "empty.json"], "--state-file needs --keep-records"),
        (["--keep-records", "--state-file", "missing.json"], "--state-file missing.json: no such file"),
        (["--keep-records", "--state-file", "empty.json"], "--state-file empty.json is invalid"),
    ],
)
def test_unusable_state_file_is_an_error(tmp_path, monkeypatch, capsys, options, message):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "empty.json").touch()

    with pytest.raises(SystemExit, match="2"):
        kafka_upgrade.main(["ok-to-stop", "--bootstrap-controller", "127.0.0.1:1", "--node-id", "1", *options])

    assert message in capsys.readouterr().err
