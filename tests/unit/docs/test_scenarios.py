"""Each built-in scenario has a page, whose examples run (P4 in docs/dev/requirements.md)."""

from __future__ import annotations

from pathlib import Path

import pytest

from mockcontroller.options.scenario import list_scenarios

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
