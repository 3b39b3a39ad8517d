"""A gate rejects each stop that a run would reject for the sake of the oldest records."""

import json
import shlex
from functools import partial

import pytest
import trio

from kafkaproto.messages import ListOffsetsRequest
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import RolloutError, check_health, check_stop, wait_until_passed_async
from kafkaupgrade.commands import kafka_upgrade
from mockcontroller.decisions.configs import static_configs
from tests.upgrade.property.reports import to_json
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK, virtually
from tests.upgrade.rollout.trimmed_cluster import DAY, LED, LOSS, LOST, ONE_NODE, elect, serve_logs, trim_at_start

LEADER = 3
"""The node that leads `LED` once the first node has stopped."""


async def run_gate(cluster, node_id=None, *, has_state=True, **options):
    """Return the JSON of ``ok-to-stop`` for this node, or else that of ``health``."""
    check = check_health if node_id is None else partial(check_stop, node_id=node_id)
    if has_state and cluster.state_file.exists():
        options["state_file"] = cluster.state_file
    return to_json(await wait_until_passed_async(check, **options, **cluster.connection))


async def list_outcomes(cluster, **options):
    """Return the outcomes for the stops of nodes 1, 2 and 3, and that of ``health``."""
    return [(await run_gate(cluster, node_id, **options))["outcome"] for node_id in (1, 2, 3, None)]


@pytest.mark.extended
@pytest.mark.parametrize("has_state", [True, False], ids=["state file", "no state file"])
@virtually
async def test_leader_cannot_be_stopped_until_its_follower_is_repaired(tmp_path, has_state):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        assert await list_outcomes(cluster, has_state=has_state) == ["passed", "passed", "blocked", "blocked"]

        began = trio.current_time()
        (blocker,) = (await run_gate(cluster, LEADER, has_state=has_state, wait_s=600))["blockers"]
        assert "Broker 2 lacks the oldest records of partition orders-0." in blocker
        assert trio.current_time() - began < 10

        logs.trim(FIRST, 0)
        assert await list_outcomes(cluster, has_state=has_state) == ["passed"] * 4


@virtually
async def test_follower_that_retention_has_put_ahead_blocks_no_stop(tmp_path):
    async with serve_logs(tmp_path, LED, configs=DAY, expired_count=LOST) as (cluster, logs):
        logs.trim(3, LOST)

        assert await list_outcomes(cluster) == ["passed"] * 4


@pytest.mark.extended
@virtually
async def test_accepted_loss_blocks_no_stop_until_it_grows(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply(accept=[LOSS], **ONE_NODE)
        assert await list_outcomes(cluster) == ["passed"] * 4

        logs.trim(FIRST, LOST + 1)
        assert (await run_gate(cluster, LEADER))["outcome"] == "blocked"


@pytest.mark.extended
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


@pytest.mark.extended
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


@pytest.mark.extended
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
        assert options.keep_records is not False
        assert options.state_file == str(cluster.state_file)


@virtually
async def test_finding_names_a_raised_retention_and_an_override_that_passes(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(3, LOST)

        (blocker,) = (await run_gate(cluster, FIRST))["blockers"]
        assert "a retention that was raised" in blocker
        assert blocker.endswith("--exempt-topics=orders")
        assert await list_outcomes(cluster, keep_records=False) == ["passed"] * 4


@virtually
async def test_gate_that_waits_compares_no_offsets_while_it_fails_otherwise(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        await cluster.simulated.stop(3)

        assert (await run_gate(cluster, wait_s=5))["outcome"] == "blocked"
        assert not any(isinstance(body, ListOffsetsRequest) for _, body in cluster.requests)


@virtually
async def test_leader_that_moves_during_the_comparison_fails_no_gate(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        errors = [ErrorCode.NOT_LEADER_OR_FOLLOWER]
        logs.find_error = lambda node_id, topic: errors.pop() if errors else ErrorCode.NONE

        report = await run_gate(cluster)

    assert (errors, report["outcome"], report["assumptions"]) == ([], "passed", [])


async def store_accepted_loss(cluster, logs):
    """Leave the default state file of a run that has accepted a loss, and return its path."""
    trim_at_start(cluster, logs)
    await cluster.apply(accept=[LOSS], **ONE_NODE)
    return cluster.state_file.rename("kafka-upgrade-state.json")


def assign_to_other_cluster(path):
    path.write_text(json.dumps(json.loads(path.read_text()) | {"cluster_id": "other"}))


@pytest.mark.extended
@virtually
async def test_gate_reads_the_default_state_file_only_if_that_is_this_clusters(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        path = await store_accepted_loss(cluster, logs)
        assert await list_outcomes(cluster) == ["passed"] * 4

        assign_to_other_cluster(path)
        assert await list_outcomes(cluster) == ["passed", "passed", "blocked", "blocked"]


@virtually
async def test_given_state_file_of_another_cluster_is_rejected(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        path = await store_accepted_loss(cluster, logs)
        assign_to_other_cluster(path)

        with pytest.raises(RolloutError, match="--state-file is for cluster other, not"):
            await run_gate(cluster, LEADER, state_file=path)


@virtually
async def test_invalid_default_state_file_is_reported_and_fails_no_gate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "kafka-upgrade-state.json").touch()
    async with serve_logs(tmp_path, LED) as (cluster, _):
        report = await run_gate(cluster)

    assert report["outcome"] == "passed"
    assert "kafka-upgrade-state.json is invalid" in str(report["assumptions"])


@virtually
async def test_inaccessible_default_state_file_is_reported_and_fails_no_gate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # Permissions would not stop root.
    (tmp_path / "kafka-upgrade-state.json").symlink_to("kafka-upgrade-state.json")
    async with serve_logs(tmp_path, LED) as (cluster, _):
        report = await run_gate(cluster)

    assert report["outcome"] == "passed"
    assert "kafka-upgrade-state.json: Too many levels" in str(report["assumptions"])


@pytest.mark.parametrize(
    ("path", "message"),
    [("missing.json", "--state-file missing.json: No such file"), ("empty.json", "--state-file empty.json is invalid")],
)
def test_unusable_state_file_is_an_error(tmp_path, monkeypatch, capsys, path, message):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "empty.json").touch()

    with pytest.raises(SystemExit, match="2"):
        kafka_upgrade.main(["health", "--bootstrap-controller", "127.0.0.1:1", "--state-file", path])

    assert message in capsys.readouterr().err


@pytest.mark.extended
@virtually
async def test_exempt_topic_leaves_the_others_compared(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()

        assert await list_outcomes(cluster, exempt_topics=["orders"]) == ["passed"] * 4
        assert await list_outcomes(cluster, exempt_topics="orders") == ["passed"] * 4
        assert await list_outcomes(cluster, exempt_topics=["other"]) == ["passed", "passed", "blocked", "blocked"]
