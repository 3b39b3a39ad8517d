"""The script of the GitHub action: how it splits options, and which outputs it writes."""

import json
import os
import subprocess
import sys

import pytest

from scripts import github_action

ECHO_ARGUMENTS = "print(json.dumps({'arguments': json.dumps(sys.argv[3:])}))"
"""A program that reports its arguments, without the ``--listen ADDRESS`` that the script puts first."""


def run_action(directory, options, mock_source):
    """Run the script with a Python program in place of the mock. Return the process and the outputs by name."""
    mock_path = directory / "mock-controller"
    mock_path.write_text(f"#!{sys.executable}\nimport json, sys\n{mock_source}\n")
    mock_path.chmod(0o700)
    output_file = directory / "output"
    output_file.touch()
    environment = os.environ | {"OPTIONS": options, "GITHUB_OUTPUT": str(output_file)}

    command = [sys.executable, github_action.__file__, mock_path, directory / "log"]
    process = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    outputs = dict(line.split("=", 1) for line in output_file.read_text().splitlines())
    return process, outputs


@pytest.mark.parametrize(
    "options",
    [
        "a \\\n  b",
        r""" "b \"c\" \$d \e" """,
        r"'f\g' '' h\ i",
        "j#k # it's a comment",
        "l\\\nm",
        '"n\\\no"',
        """a'b c'"d e"f""",
        "'two\nlines'",
    ],
)
def test_options_are_split_as_bash_splits_them(options):
    printed = subprocess.check_output(["bash", "-c", f"printf '%s\\0' {options}"], text=True)
    expected = printed.removesuffix("\0").split("\0")

    assert github_action.split_options(options) == expected


def test_windows_line_ends_continue_a_line():
    assert github_action.split_options("a \\\r\n b\r\n") == ["a", "b"]


def test_options_reach_the_mock_without_expansion(tmp_path):
    process, outputs = run_action(tmp_path, "$(true)\n$HOME *", ECHO_ARGUMENTS)

    assert process.returncode == 0
    assert json.loads(outputs["arguments"]) == ["$(true)", "$HOME", "*"]


def test_line_break_in_a_value_adds_no_output(tmp_path):
    _, outputs = run_action(tmp_path, "", "print(json.dumps({'cluster_id': 'a\\nbootstrap_server=other'}))")

    assert outputs == {"cluster_id": '"a\\nbootstrap_server=other"', "log": str(tmp_path / "log")}


@pytest.mark.parametrize(("options", "position"), [("a 'b", 3), ('ab"c', 3)])
def test_unclosed_quote_fails_the_step_with_its_position(tmp_path, options, position):
    process, outputs = run_action(tmp_path, options, ECHO_ARGUMENTS)

    assert process.returncode == 1
    assert process.stdout == f"options: unclosed quote at character {position}\n"
    assert outputs == {}


def test_mock_that_exits_fails_the_step_with_its_log(tmp_path):
    process, outputs = run_action(tmp_path, "", "sys.exit('invalid option')")

    assert process.returncode == 1
    assert process.stdout == "invalid option\n"
    assert outputs == {}
