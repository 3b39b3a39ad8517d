"""The workflows run the first tier before a change or a release, and all of the second tier at night."""

import re

import pytest
import yaml

from scripts.long_forms.table import FORMS
from tests.paths import ROOT

DIRECTORY = ROOT / ".github/workflows"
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
    part_count = sum("PART=" in command for command in commands)
    divided_targets = {
        "test-extended": [f"test-extended PART={number + 1}/{part_count}" for number in range(part_count or 1)],
        "upgrade-properties": [f"long NAME={form.name}" for form in FORMS if form.area == "upgrade-properties"],
    }

    assert commands == [f"make {part}" for target in targets for part in divided_targets.get(target, [target])]
