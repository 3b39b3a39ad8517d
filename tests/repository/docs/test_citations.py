"""Each section sign in the code, tests and docs refers to an existing section of a page under ``docs``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

import pytest

from tests.support.paths import ROOT

DIRECTORIES = ("server", "kafkaproto", "tools", "scripts", "tests", "docs")
DEFAULT_PAGE = "kafka-behaviour"
"""The page of a citation that names none."""
SIGN = "\N{SECTION SIGN}"
"""Examples use this name, so that the search of the repository does not take them for citations."""

# A line break, also within a comment, may follow the page's name. Consecutive signs share that name.
_CITATION = re.compile(r"(?:\b([a-z\d]+(?:-[a-z\d]+)+),?[\s#]+)?(§\s?\d+(?:(?:,|,? and)\s+§\s?\d+)*)")
_HEADING = re.compile(r"^## (\d+)\. ", re.MULTILINE)


class Citation(NamedTuple):
    page: str
    section: int


def find_citations(text: str) -> Iterator[Citation]:
    for name, sections in _CITATION.findall(text):
        for number in re.findall(r"\d+", sections):
            yield Citation(name or DEFAULT_PAGE, int(number))


@cache
def section_exists(citation: Citation) -> bool:
    page = ROOT / "docs/dev" / f"{citation.page}.md"
    return page.exists() and str(citation.section) in _HEADING.findall(page.read_text("utf-8"))


def test_every_cited_section_exists() -> None:
    citations = []
    for directory in DIRECTORIES:
        for path in [*(ROOT / directory).rglob("*.py"), *(ROOT / directory).rglob("*.md")]:
            citations += [(path.relative_to(ROOT), citation) for citation in find_citations(path.read_text("utf-8"))]

    assert {"server", "tests"} <= {path.parts[0] for path, _ in citations}, "the search misses known citations"
    assert [f"{path}: {citation}" for path, citation in citations if not section_exists(citation)] == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(f"(see also; kafka-behaviour, {SIGN}6)", [Citation("kafka-behaviour", 6)], id="named page"),
        pytest.param(f"kafka-behaviour\n    # {SIGN} 99", [Citation("kafka-behaviour", 99)], id="wrapped comment"),
        pytest.param(f"as in {SIGN} 3, {SIGN} 0", [Citation(DEFAULT_PAGE, 3), Citation(DEFAULT_PAGE, 0)], id="no page"),
        pytest.param(
            f"no-such-page, {SIGN}1 and {SIGN}2",
            [Citation("no-such-page", 1), Citation("no-such-page", 2)],
            id="two sections of one page",
        ),
        pytest.param(f"a section sign ({SIGN}) alone", [], id="no number"),
    ],
)
def test_citations_are_found_in_text(text: str, expected: list[Citation]) -> None:
    assert list(find_citations(text)) == expected


@pytest.mark.parametrize("section", [3, 6])
def test_section_with_a_numbered_heading_exists(section: int) -> None:
    assert section_exists(Citation(DEFAULT_PAGE, section))


@pytest.mark.parametrize("section", [0, 99], ids=["before the first", "after the last"])
def test_section_without_a_heading_does_not_exist(section: int) -> None:
    assert not section_exists(Citation(DEFAULT_PAGE, section))


@pytest.mark.parametrize("section", [1, 2])
def test_section_of_a_missing_page_does_not_exist(section: int) -> None:
    assert not section_exists(Citation("no-such-page", section))
