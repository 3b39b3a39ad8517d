"""The rollback script, run by sh with stand-ins that log the gates and COMMAND."""

import json
import os
import subprocess
from functools import partial
from pathlib import Path

import pytest
import trio

from kafkaupgrade import Goal, RolloutError
from kafkaupgrade.rollout.processes.locks import StateLocks
from kafkaupgrade.rollout.processes.restarters import CommandRestarter
from tests.support.upgrade.clusters import build_cluster, configure

GATE = """#!/bin/sh
case "$*" in *--release-version*) exit "${HAS_OLD_RELEASE:-1}" ;; esac
case "$*" in *--only-levels*) echo "$*" >>level-checks; exit "${LEVEL_STATUS:-0}" ;; esac
node=$(echo "$*" | sed -n 's/.*--node-id \\([0-9]*\\).*/\\1/p')
line="$1 ${node:-all}"
case "$*" in *" --wait 0") ;; *) echo "$line" >>log ;; esac
case "$*" in *--no-keep-records*) ;; *) [ "$line" != "${DAMAGING:-}" ] || exit 1 ;; esac
[ "$line" != "${FAILING:-}" ] || exit "${GATE_STATUS:-1}"
"""
COMMAND = """#!/bin/sh
echo "restart $1" >>log
printf '%s\\n' "$@" >"arguments-$1"
cat >"stdin-$1"
[ "restart $1" != "${FAILING:-}" ]
"""
ODD_TEXT = "a 'b' \"c\" $(touch hacked) `d` \\ {}"
STEPS = [f"{step} {node_id}" for node_id in (1, 3, 2) for step in ("ok-to-stop", "restart", "health")]


@pytest.fixture
def roll_back(cluster, tmp_path, monkeypatch):
    """Restart the nodes with COMMAND, and return a function that runs the script."""

    async def restart(_restarter, request):
        await trio.lowlevel.checkpoint()
        cluster.start(request.planned)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(CommandRestarter, "restart", restart)
    for name, text in (("kafka-upgrade", GATE), ("env=prod", COMMAND), ("log", "")):
        Path(name).write_text(text)
        Path(name).chmod(0o700)

    def run(*versions, accept=(), **variables):
        if not cluster.state_file.exists():
            prepare(accept)
        return execute(versions, variables)

    def prepare(accept):
        cluster.apply(command=["./env=prod", "{node_id}", "{host}", "kafka-{release}", ODD_TEXT], accept=accept)
        # The run that finalizes has no COMMAND, and must not replace the script.
        cluster.apply(command=[])

    def execute(versions, variables):
        environment = {"PATH": f"{tmp_path}:{os.environ['PATH']}", **variables}
        command = ["sh", f"{cluster.state_file}.rollback.sh", *versions]
        result = subprocess.run(command, env=environment, cwd="/", capture_output=True, text=True, check=False)
        return result, Path("log").read_text().splitlines()

    return run


def test_each_node_gets_the_operators_command_with_the_old_version_between_its_gates(cluster, roll_back):
    result, steps = roll_back("4.1.1")

    assert (result.returncode, steps) == (0, STEPS)
    assert Path("arguments-3").read_text().splitlines() == ["3", "c3", "kafka-4.1.1", ODD_TEXT]
    request = json.loads(Path("stdin-3").read_text())
    assert (request["release"], request["recommendedVersion"], request["roles"]) == ("4.1", "4.1.1", "controller")
    assert not list(Path().glob("state.json*"))


@pytest.mark.extended
@pytest.mark.parametrize("versions", [(), ("4.1",), ("4.1.PATCH",), ("4.2.2",), ("4.1.1;x",), ("4.1.1", "4.1.1")])
def test_nothing_runs_without_the_old_patch_version(roll_back, versions):
    result, steps = roll_back(*versions)

    assert (result.returncode, steps) == (1, [])


@pytest.mark.extended
@pytest.mark.parametrize("failing", ["ok-to-stop 3", "restart 3", "health 3"])
def test_it_stops_at_the_first_failure_and_says_how_to_go_on(cluster, roll_back, failing):
    result, steps = roll_back("4.1.1", FAILING=failing)

    assert (result.returncode, steps) == (1, STEPS[: STEPS.index(failing) + 1])
    assert "stopped at node 3" in result.stderr
    assert "SKIP=1" in result.stderr
    assert cluster.state_file.exists()


def test_it_stops_at_a_node_that_keeps_the_new_release(roll_back):
    result, steps = roll_back("4.1.1", HAS_OLD_RELEASE="0")

    assert (result.stderr.splitlines()[0], steps) == ("Node 1 still runs Kafka 4.2.", STEPS[:3])


def test_a_node_that_is_down_starts_first_and_a_skipped_one_not_at_all(roll_back):
    _, steps = roll_back("4.1.1", DOWN="2", SKIP="1")

    assert steps == ["restart 2", "ok-to-stop 3", "restart 3", "health 3", "health 2"]


@pytest.mark.extended
@pytest.mark.parametrize("down", ["", "2"])
def test_no_node_restarts_once_the_old_release_lacks_a_finalized_level(cluster, roll_back, down):
    result, steps = roll_back("4.1.1", LEVEL_STATUS="1", DOWN=down)

    assert (result.returncode, steps, cluster.state_file.exists()) == (1, [], True)
    assert (
        result.stderr == "The rollback has stopped, since the old binaries would not start. Its state file is kept.\n"
    )
    assert "--only-levels 4.1 " in Path("level-checks").read_text()
    assert roll_back("4.1.1")[1] == STEPS


@pytest.mark.extended
@pytest.mark.parametrize("status", ["2", "3"])
def test_unreadable_levels_keep_no_node_down_and_are_read_again_after_its_start(roll_back, status):
    result, steps = roll_back("4.1.1", LEVEL_STATUS=status, DOWN="2")

    assert (result.returncode, steps[0]) == (0, "restart 2")
    assert "Not verified: that the old binaries support the finalized levels." in result.stdout
    assert [line.rpartition(" ")[2] for line in Path("level-checks").read_text().splitlines()] == ["0", "600"]


def test_it_stops_if_the_release_cannot_be_checked(roll_back):
    assert "could not be checked" in roll_back("4.1.1", HAS_OLD_RELEASE="2")[0].stderr


def test_a_second_attempt_does_not_take_a_started_node_for_down(roll_back):
    _, first_steps = roll_back("4.1.1", DOWN="1,3", FAILING="health 1")
    for node_id in (1, 3):
        result, steps = roll_back("4.1.1", DOWN="1,3")
        assert (f"COMMAND for node {node_id}. If" in result.stderr, steps) == (True, first_steps)
        if node_id == 1:
            Path("state.json.rollback.started.1").unlink()

    assert roll_back("4.1.1")[1] == first_steps + STEPS
    assert not list(Path().glob("state.json*"))


def test_the_script_and_a_run_exclude_each_other(cluster, roll_back):
    roll_back()
    with StateLocks(cluster.state_file).hold_for_run():
        result, steps = roll_back("4.1.1")
    assert ("apply may be running" in result.stderr, steps) == (True, [])

    Path("env=prod").write_text("#!/bin/sh\necho running\nread -r _ <pipe\nexit 1\n")
    os.mkfifo("pipe")
    environment = {"PATH": f"{Path.cwd()}:{os.environ['PATH']}"}
    command = ["sh", f"{cluster.state_file}.rollback.sh", "4.1.1"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as script:
        assert "running\n" in script.stdout
        try:
            with pytest.raises(RolloutError, match="rollback script may be running"):
                cluster.apply()
        finally:
            Path("pipe").write_text("\n")
    assert cluster.apply().kind == "held"


def test_the_script_has_a_node_before_its_command_runs(cluster):
    scripts = []
    path = Path(f"{cluster.state_file}.rollback.sh")
    cluster.on_event = lambda event: event.kind == "restarting" and scripts.append(path.read_text())

    cluster.apply()

    assert "Rolls back nodes 3, 2," in scripts[1]


@pytest.mark.extended
@pytest.mark.parametrize(("variables", "expected"), [({}, []), ({"RESTORED": "yes"}, [*STEPS, "health all"])])
def test_edited_configs_must_be_restored_first(cluster, roll_back, variables, expected):
    cluster.facts = configure(build_cluster("3.9", brokers=(1, 2, 3)), 2, {"log.segment.bytes": "100"})

    assert roll_back("3.9.1", accept=["edit=log.segment.bytes"], **variables)[1] == expected


@pytest.fixture
def roll_back_brokers(cluster, roll_back):
    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3))
    return partial(roll_back, "4.1.1")


def test_stop_that_would_delete_records_ends_the_script_with_its_override(cluster, roll_back_brokers):
    result, first_steps = roll_back_brokers(DAMAGING="ok-to-stop 3")
    assert (result.returncode, first_steps, cluster.state_file.exists()) == (1, STEPS[:4], True)
    assert "ACCEPT_DATA_LOSS=yes" in result.stderr

    result, steps = roll_back_brokers(DAMAGING="ok-to-stop 3", SKIP="1", ACCEPT_DATA_LOSS="yes")
    assert (result.returncode, steps[4:]) == (0, [*STEPS[3:], "health all"])
    assert "Not verified: the first offsets." in result.stdout


def test_gate_that_fails_for_another_reason_keeps_its_exit_code_and_gets_no_override(roll_back_brokers):
    result, _ = roll_back_brokers(FAILING="ok-to-stop 3", GATE_STATUS="3")

    assert (result.returncode, "ACCEPT_DATA_LOSS" in result.stderr) == (3, False)


def test_known_loss_fails_no_check_after_a_restart(roll_back_brokers):
    assert roll_back_brokers(DAMAGING="health 3")[0].returncode == 0


def test_loss_keeps_no_node_down(roll_back_brokers):
    _, steps = roll_back_brokers(DAMAGING="ok-to-stop 1", DOWN="2,3")

    assert steps == ["restart 3", "restart 2", "ok-to-stop 1"]


def test_state_file_stays_while_a_loss_remains_after_the_last_node(cluster, roll_back_brokers):
    result, _ = roll_back_brokers(DAMAGING="health all")
    assert (result.returncode, cluster.state_file.exists()) == (1, True)

    assert roll_back_brokers(SKIP="1,3,2")[0].returncode == 0
    assert not list(Path().glob("state.json*"))


def test_a_rolling_restart_needs_no_version_but_a_command_that_undoes_its_change(cluster):
    cluster.show_processes()
    cluster.restart = lambda request: None

    instructions = cluster.apply(Goal(restart_all=True)).fields["goBack"].splitlines()

    assert "On node 2, undo any change" in instructions[1]
    assert instructions[-1] == f"RESTORED=yes sh {cluster.state_file}.rollback.sh"
