"""Each section sign in the code, tests and docs refers to an existing section of a page under ``docs``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest

ROOT = Path(__file__).resolve().parents[3]
DIRECTORIES = ("server", "kafkaproto", "scripts", "tests", "docs")
DEFAULT_PAGE = "kafka-behaviour"
"""The page of a citation that names none."""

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
    page = ROOT / "docs" / f"{citation.page}.md"
    return page.exists() and str(citation.section) in _HEADING.findall(page.read_text("utf-8"))


def test_every_cited_section_exists() -> None:
    citations = []
    for directory in DIRECTORIES:
        for path in [*(ROOT / directory).rglob("*.py"), *(ROOT / directory).rglob("*.md")]:
            citations += [(path.relative_to(ROOT), citation) for citation in find_citations(path.read_text("utf-8"))]

    assert {"server", "tests"} <= {path.parts[0] for path, _ in citations}, "the search misses known citations"
    assert [f"{path}: {citation}" for path, citation in citations if not section_exists(citation)] == []


# Written with the sign's name, so that the search above doesn't find them here.
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("(U1; kafka-behaviour, \N{SECTION SIGN}6)", {("kafka-behaviour", 6): True}),
        ("kafka-behaviour\n    # \N{SECTION SIGN} 99", {("kafka-behaviour", 99): False}),
        ("as in \N{SECTION SIGN} 3, \N{SECTION SIGN} 0", {("kafka-behaviour", 3): True, ("kafka-behaviour", 0): False}),
        (
            "no-such-page, \N{SECTION SIGN}1 and \N{SECTION SIGN}2",
            {("no-such-page", 1): False, ("no-such-page", 2): False},
        ),
        ("a section sign (\N{SECTION SIGN}) alone", {}),
    ],
)
def test_citation_of_a_missing_section_is_detected(text: str, expected: dict[tuple[str, int], bool]) -> None:
    assert {citation: section_exists(citation) for citation in find_citations(text)} == expected
