"""The workflows run the first tier before a change or a release, and all of the second tier at night."""

import re

import pytest
import yaml

from scripts.long_forms.table import FORMS
from tests.support.paths import ROOT

DIRECTORY = ROOT / ".github/workflows"
TESTS = ROOT / "tests"
FIRST_TIER = "./.github/workflows/tests.yml"
EVENTS = True
"""The key ``on``, which YAML reads as a boolean."""

pytestmark = pytest.mark.skipif(not DIRECTORY.exists(), reason="an sdist has no workflows")


def read_workflow(name):
    return yaml.safe_load((DIRECTORY / name).read_text("utf-8"))


def test_first_tier_runs_at_each_push_and_pull_request():
    workflow = read_workflow("tests.yml")
    (job,) = workflow["jobs"].values()

    assert workflow[EVENTS] == {"push": {"branches": ["**"]}, "pull_request": None, "workflow_call": None}
    assert job["steps"][-1] == {"run": ".ci/run"}


def test_tag_publishes_only_after_the_first_tier():
    jobs = read_workflow("release.yml")["jobs"]

    assert FIRST_TIER in [jobs[name].get("uses") for name in jobs["publish"]["needs"]]
    assert "if" not in jobs["publish"]


def test_nightly_jobs_cover_the_second_tier():
    matrix = read_workflow("nightly.yml")["jobs"]["second-tier"]["strategy"]["matrix"]
    commands = [entry["run"] for entry in matrix["include"]]
    targets = re.search(r"^test-nightly: (.*) ##", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE)[1].split()
    expected = {f"make {target}" for target in targets} - {"make test-extended", "make upgrade-properties"}
    expected |= {f"make long NAME={form.name}" for form in FORMS if form.area == "upgrade-properties"}
    extended = [command for command in commands if command.startswith("make test-extended AREA=")]
    areas = [area for command in extended for area in command.partition("=")[2].strip('"').split()]

    assert sorted(commands) == sorted([*expected, *extended])
    assert sorted(areas) == sorted({path.relative_to(TESTS).parts[0] for path in TESTS.glob("*/**/test_*.py")})
