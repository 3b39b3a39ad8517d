"""An option of ``apply`` never goes to COMMAND unnoticed, and each ending prints commands with all options."""

import json
import shlex
import subprocess
from pathlib import Path

import pytest

from kafkaupgrade.commands.kafka_upgrade import main
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.command_line import CommandLine
from kafkaupgrade.rollout.entry_points import Console
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting

APPLY = "kafka-upgrade apply -C 127.0.0.1:1 --release-version 4.2 --format json --wait 0"


@pytest.fixture
def run(cluster, capsys, monkeypatch, tmp_path):
    """Runs a command line on the modelled cluster, and returns the events."""
    monkeypatch.chdir(tmp_path)

    def run_line(line):
        exit_code = main(shlex.split(line)[1:])
        events = list(map(json.loads, capsys.readouterr().out.splitlines()))
        assert exit_code == events[-1]["exitCode"]
        return events

    return run_line


def list_commands(go_on):
    return [line for line in go_on.splitlines() if line.startswith("kafka-upgrade")]


@pytest.mark.extended
@pytest.mark.parametrize("arguments", ["", " '{node_id}' x"])
@pytest.mark.parametrize("option", ["--dry-run", "--max-nodes 1", "--max-nodes=1", "--max-time 2h", "--max-time=1h30m"])
def test_restraining_option_after_the_dashes_is_rejected_with_both_corrections(run, arguments, option):
    command = f"echo{arguments}"
    (ending,) = run(f"{APPLY} --yes -- {command} {option}")

    for_apply, for_command = list_commands(ending["goOn"].replace(" YOUR_ARGUMENTS", arguments))
    assert (ending["event"], for_apply) == ("refused", f"{APPLY} --yes {option} -- {command}")
    wrapped = for_command.partition(" -- ")[2]
    assert subprocess.check_output(shlex.split(wrapped), text=True).split() == shlex.split(f"{command} {option}")[1:]
    assert run(f"{APPLY} --dry-run -- {wrapped}")[-1]["event"] == "ready"


@pytest.mark.parametrize(
    ("command", "names"),
    [
        ("echo {node_id} --max-time 30 --yes --yes --other", "--max-time, --yes"),
        ("echo --accept=quorum", "--accept"),
        ("echo --dry-run --max-nodes 1 {node_id}", None),
        ("sh -c true", None),
    ],
)
def test_any_other_option_of_apply_in_that_place_is_named_once(run, command, names):
    events = run(f"{APPLY} --dry-run -- {command}")

    notices = [event["message"].partition(", since")[0] for event in events if event["event"] == "notice"]
    assert (events[-1]["event"], notices) == ("ready", [f"COMMAND gets {names}"] if names else [])


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_resumed_run_keeps_its_command_but_gains_no_restraining_option(run, cluster, is_of_earlier_release):
    cluster.apply(command=["false", "--max-time", "5m"])
    if is_of_earlier_release:
        cluster.state_file.write_bytes(Path(__file__).with_name("state-version-1.json").read_bytes())
        cluster.start(Restart(2, "4.2"))
    line = f"{APPLY} --state-file {cluster.state_file} --dry-run -- false --max-time 5m"

    assert run(line)[-1]["event"] == "ready"
    assert run(f"{line} --max-nodes 1")[-1]["seen"][0].startswith("COMMAND gets --max-nodes,")


def test_endings_print_the_command_after_a_repair_and_then_the_one_that_accepts(cluster):
    def restart(request):
        cluster.start(request.planned)
        cluster.settings[2] = {"num.io.threads": Setting(Origin.DEFAULT, "8")}

    cluster.settings[2] = {"num.io.threads": Setting(Origin.STATIC, "16")}
    cluster.restart = restart
    cluster.connection["_console"] = Console(CommandLine(APPLY.split(), ["restart", "a b"]))

    failed = cluster.apply()
    held = cluster.apply(accept=failed.fields["accept"])

    assert list_commands(failed.fields["goOn"]) == [
        f"{APPLY} -- restart YOUR_ARGUMENTS",
        f"{APPLY} --accept change=num.io.threads -- restart YOUR_ARGUMENTS",
    ]
    assert list_commands(held.fields["goOn"]) == [f"{APPLY} --finalize"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("--accept restarted=2 --yes", "--yes"),
        ("--accept=restarted=2,22", "--accept=restarted=22"),
        ("--state-file restarted=2 --accept data-loss=2", "--state-file restarted=2 --accept data-loss=2"),
    ],
)
def test_only_the_named_acceptance_is_dropped(before, after):
    assert CommandLine(before.split()).drop_acceptances("restarted", ["2"]).format() == after
