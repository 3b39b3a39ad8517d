"""``make long`` lists the forms, and runs one with its arguments."""

import os
import subprocess
import sys
from pathlib import Path

from scripts.drift import ROOT


def run_make(*arguments, **variables):
    command = ["make", "--assume-old=setup", f"BIN={Path(sys.executable).parent}", "long", *arguments]
    environment = {"PATH": os.environ["PATH"], **variables}
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)


def test_make_lists_the_forms_and_ignores_a_name_in_the_environment():
    result = run_make(NAME="laptop")

    assert result.returncode == 0, result.stderr
    assert "services-test: the verdicts on services" in result.stdout


def test_make_passes_values_as_text():
    name = "* it's $$HOME;"

    assert f"invalid choice: {name!r}" in run_make(f"NAME={name}").stderr


def test_entries_may_begin_with_an_option(project):
    project.run("divided", "--help")

    assert project.count_calls("--help") == [1]


def test_form_with_an_unmet_need_is_not_started(project):
    assert "no no-such-program on the PATH" in project.run("lacking", "first", exit_code=1)
    assert project.count_calls("first") == [0]


def test_form_that_is_already_running_is_rejected(project):
    with project.run_until_blocked("divided", "blocking"):
        assert "already running" in project.run("divided", "first", exit_code=1)
