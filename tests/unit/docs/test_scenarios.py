"""P4: each built-in scenario has a page, whose examples run."""

from __future__ import annotations

import json
import tomllib
from pathlib import Path

import jsonschema  # type: ignore[import-untyped]
import pytest

from mockcontroller import running_cluster
from mockcontroller.options.scenario import SCHEMA, list_scenarios
from mockcontroller.options.table import OptionError

from .console import ROOT, Session
from .pages import Reader

DIRECTORY = ROOT / "docs/scenarios"
PAGES = sorted(DIRECTORY.glob("*.md"))


def test_each_scenario_has_a_page_and_a_line_in_the_list() -> None:
    assert {path.stem for path in PAGES} - {"README"} == list_scenarios().keys()
    rows = (DIRECTORY / "README.md").read_text("utf-8")
    for name, about in list_scenarios().items():
        assert f"| [`{name}`]({name}.md) | {about} |" in rows
        assert f"\n\n{about}\n\n" in (DIRECTORY / f"{name}.md").read_text("utf-8")


@pytest.mark.parametrize("page", PAGES, ids=lambda path: path.stem)
def test_examples_print_what_the_page_shows(page: Path, tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page.read_text("utf-8"))


def test_each_scenario_matches_the_json_schema() -> None:
    schema = json.loads(SCHEMA.read_text("utf-8"))
    for name in list_scenarios():
        jsonschema.validate(tomllib.loads((SCHEMA.parent / f"{name}.toml").read_text("utf-8")), schema)


def test_json_schema_rejects_an_unknown_option() -> None:
    schema = json.loads(SCHEMA.read_text("utf-8"))
    with pytest.raises(jsonschema.ValidationError):
        jsonschema.validate({"options": {"nods": "3000=4.4"}}, schema)


def test_explicit_options_override_the_scenario() -> None:
    with running_cluster(scenario="lost-majority", killed=[3002]) as cluster:
        assert cluster.active_id == 3000
        assert sorted(cluster.nodes) == [3000, 3001]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("about = 1 = 2", "scenario"),
        ("options = 3", "an [options] table"),
        ("[options]\nnodes = '3000=4.4'\nnods = 3", "'nods' (did you mean nodes?)"),
        ("steps = []", "expected only 'about' and an [options] table"),
        ("[options]\nnodes = '3000=4.4'\nkilled = [3007]", "killed 3007: the nodes are 3000"),
    ],
)
def test_invalid_scenario_reports_reason(text: str, reason: str, tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_text(text, "utf-8")
    with pytest.raises(OptionError) as error, running_cluster(scenario=str(path)):
        pytest.fail("the cluster started")
    assert reason in str(error.value)


def test_unknown_scenario_gets_a_suggestion() -> None:
    with pytest.raises(OptionError) as error, running_cluster(scenario="lost-majorty"):
        pytest.fail("the cluster started")
    assert "unknown scenario (did you mean lost-majority?)" in str(error.value)
