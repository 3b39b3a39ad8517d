"""When a run makes the operator's own check, and what its failure does."""

import sys

import pytest
import trio

from kafkaupgrade import Interruption, NodeRestart, RolloutError
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.processes.verifiers import CommandVerifier
from tests.support.commands.command_lines import run_line

ACCEPT = ["verify=before-2"]


def set_check(cluster, passes):
    """Make the check call ``passes``. Returns the list of its calls, each with the number of restarts so far."""
    calls = []

    async def verify(node):
        calls.append((len(cluster.requests), node.node_id, node.release))
        return passes()

    cluster.connection["verify"] = verify
    return calls


@pytest.mark.extended
def test_the_check_runs_before_the_first_restart_after_each_node_and_before_the_irreversible_step(cluster):
    calls = set_check(cluster, lambda: None)

    assert cluster.apply().kind == "held"
    assert cluster.apply(finalize=True).kind == "completed"

    release = cluster.requests[0].release
    assert calls == [(0, 2, "keep"), (1, 2, release), (2, 3, release), (3, 1, release), (3, 1, "keep")]


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_failure_before_the_first_restart_needs_an_acceptance(cluster, dry_run):
    set_check(cluster, lambda: False)

    ending = cluster.apply(dry_run=dry_run)

    assert (ending.kind, ending.fields["accept"], cluster.requests) == ("refused", ACCEPT, [])
    assert not cluster.state_file.exists()


def test_an_accepted_failure_lasts_only_until_the_check_passes(cluster):
    set_check(cluster, lambda: len(cluster.requests) == 2)

    ending = cluster.apply(accept=ACCEPT)

    assert (ending.kind, ending.node_id, ending.fields["doneNodeIds"]) == ("failed", 1, [2, 3])
    assert "On node 2, --verify: its failure was accepted." in ending.fields["notVerified"]
    assert cluster.apply(accept=ACCEPT).fields["accept"] == ["verify=1"]
    assert cluster.apply(accept=[*ACCEPT, "verify=1"]).kind == "held"


def test_a_repair_is_noticed_although_the_check_needs_a_second_attempt(cluster):
    calls = set_check(cluster, lambda: len(calls) == 3)

    assert cluster.apply(accept=ACCEPT).fields["accept"] == ["verify=3"]


def test_the_acceptance_of_one_run_does_not_excuse_a_later_failure_in_the_next(cluster):
    interruption = Interruption()
    cluster.on_event = lambda event: event.kind == "restarted" and interruption.request()
    set_check(cluster, lambda: bool(cluster.requests))
    cluster.apply(accept=ACCEPT, interruption=interruption)
    set_check(cluster, lambda: False)

    assert cluster.apply(accept=ACCEPT).fields["accept"] == ["verify=before-3"]


def test_a_failure_after_a_restart_is_retried_and_then_stops_the_run_until_it_passes(cluster):
    def passes():
        if cluster.requests:
            raise TimeoutError("no record arrived")

    calls = set_check(cluster, passes)

    ending = cluster.apply()

    assert (ending.kind, cluster.restarted_ids, len(calls)) == ("failed", [2], 5)
    assert ending.fields["seen"] == ["The verify function raised TimeoutError('no record arrived')."]
    set_check(cluster, lambda: True)
    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids == [2, 3, 1]


def test_a_failure_prevents_the_irreversible_step(cluster):
    cluster.apply()
    set_check(cluster, lambda: False)

    assert cluster.apply(finalize=True, accept=[*ACCEPT, "verify=1"]).fields["accept"] == ["verify=irreversible"]
    assert cluster.steps == []
    assert cluster.apply(finalize=True, accept=["verify=irreversible"]).kind == "completed"


def test_a_check_that_hangs_is_a_failure(cluster):
    async def hang(_):
        await trio.sleep_forever()

    cluster.connection["verify"] = hang

    assert "did not end within 30 s" in cluster.apply().fields["seen"][1]


async def test_a_command_gets_the_placeholders_and_stdin_and_fails_with_its_last_lines():
    script = "import json, sys; print(sys.argv[1:], json.load(sys.stdin)['roles']); sys.exit(3)"
    verifier = CommandVerifier([sys.executable, "-c", script, "{node_id}", "{host} $HOME"])

    reasons = await verifier.verify(NodeRestart(2, "kafka2", "broker", "keep", Restart(2, None)))

    assert reasons == ["The check of --verify exited with 3.", "Its output: ['2', 'kafka2 $HOME'] broker"]


def test_a_string_is_not_taken_for_a_program(cluster):
    cluster.connection["verify"] = "true"

    with pytest.raises(RolloutError, match="verify: expected a function or a list"):
        cluster.apply()


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("''", "expected a command"),
        ("'true \"a'", "no closing quotation"),
        ("'true && false'", "no shell interprets '&&'"),
        ("'true; false'", "no shell interprets ';'"),
        ("'true x>/dev/null'", "no shell interprets '>'"),
        ("\"no-such-program --if='lag > 0' a\\\\;\"", "is not an executable program"),
        ("'true\nfalse'", "no shell interprets"),
        ("true --accept verify=befor", "expected before-NODE, NODE or irreversible"),
        ("'true {node}'", "--verify: unknown placeholder {node}"),
        ("no-such-program", "--verify: 'no-such-program' is not an executable program"),
    ],
)
def test_an_invalid_command_is_rejected_before_any_connection(command, message):
    code, _, errors = run_line(f"kafka-upgrade apply -C 127.0.0.1:1 --restart-all --verify {command} -- true")

    assert (code, message in errors) == (2, True), errors
