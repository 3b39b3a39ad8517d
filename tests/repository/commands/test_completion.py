"""Tests that the script of ``kafkaproto completion`` makes bash complete the arguments of every program."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main

# Calls the program's completion function for the command line in $1, and prints its suggestions and errors.
_COMPLETE = """
source ./script
COMP_WORDS=($1) COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
complete -p ${COMP_WORDS[0]} | grep -o '_shtab_[a-z_]*' >function
$(<function) 2>error
echo ${COMPREPLY[@]} $(<error)
"""


@pytest.fixture(scope="module")
def script_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with the completion script."""
    directory = tmp_path_factory.mktemp("completion")
    with pytest.MonkeyPatch.context() as patch, (directory / "script").open("w", encoding="utf-8") as script:
        patch.setattr("sys.stdout", script)
        assert main(["completion", "bash"]) == 0
    return directory


@pytest.mark.parametrize(
    ("typed", "completed"),
    [
        ("mock-controller --lis", "--listen"),
        ("mock-controller se", "serve"),
        ("mock-controller serve --control-", "--control-token"),
        ("kafka-upgrade check --from scr", "script"),
        ("mock-broker --bootstrap", "--bootstrap-controller"),
        ("real-kafka --data", "--data-dir"),
        ("kafka-cluster unregister-", "unregister-controller"),
        ("kafka-configs --entity-t", "--entity-type"),
        ("kafka-features upgrade --dr", "--dry-run"),
        ("kafka-metadata-quorum remove-controller --controller-i", "--controller-id"),
        ("kafka-storage form", "format"),
        ("kafka-upgrade ok-to-stop --accept-una", "--accept-unavoidable"),
        ("kafkaproto explain --fi", "--file"),
        ("kafkaproto dump-log --deep", "--deep-iteration"),
        ("kafkaproto kafka-features upgrade --dr", "--dry-run"),
    ],
)
def test_each_program_is_completed(typed: str, completed: str, script_directory: Path) -> None:
    process = subprocess.run(
        ["bash", "-c", _COMPLETE, "bash", typed], cwd=script_directory, check=True, capture_output=True, text=True
    )
    assert process.stdout == f"{completed}\n"
    assert process.stderr == ""
