"""The arguments of COMMAND and ``--verify`` reach their programs and the private rollback script, and nothing else."""

import errno
import json
import shlex
import stat
import subprocess
from pathlib import Path

import pytest

from kafkaupgrade.commands.kafka_upgrade import main
from kafkaupgrade.rollout.endings import rollback_script
from tests.support.commands.in_process import run

TOKEN = "t0ken-7f3a"
APPLY = "apply -C 127.0.0.1:1 --release-version 4.2 --wait 0 --yes"
RESTART = f"./restart --token {TOKEN} {{node_id}}"
SCRIPT = Path("kafka-upgrade-state.json.rollback.sh")


@pytest.fixture
def apply(cluster, monkeypatch, tmp_path):
    """Runs ``apply`` on the modelled cluster, whose COMMAND notes its arguments and fails."""
    monkeypatch.chdir(tmp_path)
    Path("restart").write_text("#!/bin/sh\nprintf '%s\\n' \"$@\" >arguments\nexit 1\n")
    Path("restart").chmod(0o700)
    return lambda arguments: run(main, *shlex.split(f"{APPLY} {arguments}"))


def list_files_with_token():
    return sorted(path.name for path in Path().iterdir() if TOKEN.encode() in path.read_bytes())


@pytest.mark.parametrize("form", ["text", "json"])
@pytest.mark.parametrize(
    ("arguments", "exit_code", "shown"),
    [
        pytest.param(f"--dry-run -- {RESTART}", 0, "./restart", id="dry run"),
        pytest.param(f"-- {RESTART}", 1, "-- ./restart YOUR_ARGUMENTS", id="failure"),
        pytest.param(f"--verify 'true {TOKEN}' -- {RESTART}", 1, "--verify 'true YOUR_ARGUMENTS'", id="check"),
        pytest.param(f"--verify='true {TOKEN}' -- {RESTART}", 1, "--verify=true YOUR_ARGUMENTS", id="check after ="),
        pytest.param(f"-- {RESTART} --dry-run --key={TOKEN}", 1, "--dry-run -- ./restart", id="misplaced option"),
        pytest.param(f"-- '{RESTART}'", 2, "'./restart ...' is not", id="quoted as a whole"),
        pytest.param(f"-- TOKEN={TOKEN} ./restart", 2, "'TOKEN=...' is not", id="assignment"),
    ],
)
def test_output_has_only_the_program(apply, form, arguments, exit_code, shown):
    result = apply(f"--format {form} {arguments}")

    assert result.code == exit_code
    assert shown in result.out + result.err
    assert TOKEN not in result.out + result.err


def test_dry_run_prints_the_values_of_the_placeholders(apply):
    assert "  node 2: ./restart, with {node_id}=2 {release}=4.2.2\n" in apply(f"--dry-run -- {RESTART} {{release}}").out


def test_command_gets_its_arguments_with_only_the_placeholders_replaced(apply):
    apply(f"--host 2={{release}} -- {RESTART}@{{host}} ${{host}} {{print}} {{}}")

    assert Path("arguments").read_text().split() == ["--token", TOKEN, "2@{release}", "${host}", "{print}", "{}"]


@pytest.mark.parametrize("exists", [False, True])
def test_only_the_private_script_keeps_the_arguments(apply, exists):
    if exists:
        SCRIPT.touch()
        SCRIPT.chmod(0o644)

    apply(f"-- {RESTART}")

    assert list_files_with_token() == ["arguments", SCRIPT.name]
    assert stat.S_IMODE(SCRIPT.stat().st_mode) == 0o600


@pytest.mark.extended
def test_run_without_command_keeps_the_earlier_script_private(apply, cluster):
    async def restart(_restarter, request):
        cluster.start(request.planned)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(rollback_script.CommandRestarter, "restart", restart)
        assert apply(f"--stable-for 0 -- {RESTART}").code == 0
    SCRIPT.chmod(0o755)

    assert apply("--stable-for 0").code == 0

    assert (list_files_with_token(), stat.S_IMODE(SCRIPT.stat().st_mode)) == ([SCRIPT.name], 0o700)


def test_script_that_cannot_be_saved_is_printed_with_a_prompt_in_place_of_command(apply, monkeypatch):
    def fail(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(rollback_script, "write_atomically", fail)

    output = apply(f"--format json -- {RESTART}").out

    ending = json.loads(output.splitlines()[-1])
    assert TOKEN not in output
    assert ending["goBackScript"] in ending["goBack"]
    assert "Restart node 2 with Kafka" in ending["goBackScript"]
    subprocess.run(["sh", "-n"], input=ending["goBackScript"], text=True, check=True)


@pytest.mark.parametrize("arguments", ["-- ./restart YOUR_ARGUMENTS", "--verify 'true YOUR_ARGUMENTS' -- ./restart"])
def test_pasted_line_runs_nothing_until_it_has_its_arguments(apply, arguments):
    result = apply(arguments)

    assert (result.code, Path("arguments").exists()) == (2, False)
    assert "replace YOUR_ARGUMENTS" in result.err
