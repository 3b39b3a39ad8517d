"""The workflows run ``.ci/run`` before a change or a release, and the extended and soak tests at night."""

from types import SimpleNamespace

import pytest
import yaml

from tests.support.paths import ROOT
from tests.support.tiers import list_directory_markers

DIRECTORY = ROOT / ".github/workflows"
TESTS = ROOT / "tests"
CHECKS = "./.github/workflows/tests.yml"
EVENTS = True
"""The key ``on``, which YAML reads as a boolean."""

pytestmark = pytest.mark.skipif(not DIRECTORY.exists(), reason="an sdist has no workflows")


def read_workflow(name):
    return yaml.safe_load((DIRECTORY / name).read_text("utf-8"))


def test_ci_script_runs_at_each_push_and_pull_request():
    workflow = read_workflow("tests.yml")
    (job,) = workflow["jobs"].values()

    assert workflow[EVENTS] == {"push": {"branches": ["**"]}, "pull_request": None, "workflow_call": None}
    assert job["steps"][-1] == {"run": ".ci/run"}


def test_tag_publishes_only_after_the_ci_script():
    jobs = read_workflow("release.yml")["jobs"]

    assert CHECKS in [jobs[name].get("uses") for name in jobs["publish"]["needs"]]
    assert "if" not in jobs["publish"]


def list_areas_with(marker):
    """Return the directories of tests/ in which pytest selects a test by this marker."""
    config = SimpleNamespace(rootpath=ROOT)
    return {
        path.relative_to(TESTS).parts[0]
        for path in TESTS.glob("*/**/test_*.py")
        if marker in list_directory_markers(path, config) or f"mark.{marker}" in path.read_text("utf-8")
    }


@pytest.mark.parametrize(("target", "marker"), [("test-extended", "extended"), ("soak", "soak")])
def test_nightly_jobs_cover_each_area_of_a_tier_once(target, marker):
    matrix = read_workflow("nightly.yml")["jobs"]["long-tests"]["strategy"]["matrix"]
    commands = [entry["run"] for entry in matrix["include"] if entry["run"].startswith(f"make {target} AREA=")]
    areas = [area for command in commands for area in command.partition("=")[2].strip('"').split()]

    assert len(areas) == len(set(areas))
    assert list_areas_with(marker) <= set(areas)
