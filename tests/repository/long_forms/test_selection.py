"""Tests how the variables of ``make long`` select forms and reach their commands."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from scripts.drift import ROOT
from scripts.long_forms.errors import UsageError
from scripts.long_forms.selection import select_jobs
from scripts.long_forms.table import FORMS

AWKWARD_WORDS = """* "it's" '$(shell echo x)' $HOME ;"""


def select_job(*arguments, **environment):
    (job,) = select_jobs(FORMS, arguments, environment)
    return job


def run_make(*arguments, **variables):
    command = ["make", "--assume-old=setup", f"BIN={Path(sys.executable).parent}", *arguments]
    environment = {"PATH": os.environ["PATH"], **variables}
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["NAME=fuz"], "NAME=fuz: expected one of fuzz, "),
        (["NAME="], "NAME=: expected one of fuzz, "),
        (["AREA=fuzz"], "AREA=fuzz: expected one of codec, "),
        (["ROUNDS=2"], "expected either NAME or AREA, but got ROUNDS"),
        (["NAME=fuzz", "AREA=codec"], "expected either NAME or AREA, but got AREA, NAME"),
        (["fuzz"], "fuzz: expected an assignment"),
        (["NAME=kill-test", "ROUNDS=2"], "ROUNDS: no selected form takes it; they take KAFKAPROTO_SEED, KILLS"),
        (["NAME=fuzz", "KAFKAPROTO_PURE=1"], "KAFKAPROTO_PURE: expected it in the environment"),
        (["NAME=plan-test", "CLUSTERS=0"], "CLUSTERS=0: expected a whole number of at least 1"),
        (["NAME=fuzz", "KAFKAPROTO_SEED=x"], "KAFKAPROTO_SEED=x: expected a whole number"),
        (["NAME=upgrade-test", "CASES='a"], "CASES='a: No closing quotation"),
        (["NAME=upgrade-test", "CASES=--resume", "KAFKAPROTO_SEED=1"], "upgrade-test cannot combine it with"),
    ],
)
def test_invalid_arguments_are_rejected(arguments, message):
    with pytest.raises(UsageError, match=message):
        select_jobs(FORMS, arguments, {})


def test_command_line_overrides_the_environment_which_overrides_defaults():
    job = select_job("NAME=plan-test", "FIRST=3", FIRST="1", CLUSTERS="2", KILLS="4")

    assert job.values == {"FIRST": "3", "CLUSTERS": "2", "ROUNDS": "20"}


def test_settings_of_the_environment_distinguish_a_job():
    assert select_job("NAME=fuzz", "ROUNDS=20", KAFKAPROTO_PURE="1", HOME="/").variables == {"KAFKAPROTO_PURE": "1"}


@pytest.mark.parametrize(("cases", "takes_seed"), [("own-*", True), ("--resume", False), ("--seed=3 own-*", False)])
def test_upgrade_test_gets_no_seed_if_its_options_choose_one(cases, takes_seed):
    job = select_job("NAME=upgrade-test", f"CASES={cases}")

    assert job.form.takes_seed(job.values) == takes_seed


def test_make_ignores_name_and_area_in_the_environment():
    result = run_make("long", NAME="laptop", AREA="51")

    assert result.returncode == 0, result.stderr
    assert "AREA=codec\n  fuzz: " in result.stdout


def test_form_that_only_the_environment_names_is_an_error():
    result = run_make("long", NAME="fuzz")

    assert result.returncode != 0
    assert "NAME: expected it on the command line" in result.stderr


def test_make_passes_values_as_text():
    value = AWKWARD_WORDS + " $(error expanded)"

    result = run_make("long", "NAME=fuzz", f"ROUNDS={value}")

    assert f"make long: ROUNDS={value}: expected a whole number" in result.stderr


def test_form_that_calls_make_passes_values_as_text():
    job = select_job("NAME=sanitize", f"TESTS={AWKWARD_WORDS}")
    *_, assignment = job.form.build_command(job.values).arguments

    result = run_make("--eval", r"words: ; @printf '%s\n' $(TESTS)", "words", assignment)

    assert result.stdout.splitlines() == ["*", "it's", "$(shell echo x)", "$HOME", ";"]
