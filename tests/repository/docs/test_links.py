"""Links in the docs, and paths of pages in the code, lead to existing pages and headings."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.paths import ROOT

DOCS = ROOT / "docs"
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(DOCS.rglob("*.md"))]
# The destination of a relative Markdown link. Either part may be empty.
_LINK = re.compile(r"\]\((?!https?:)(?P<path>[^)#\s]*)#?(?P<anchor>[^)\s]*)\)")


def list_anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    lines = re.findall(r"^#+ (.*)$", page.read_text("utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", line).lower().replace(" ", "-") for line in lines}


def find_dead_links(page: Path) -> Iterator[str]:
    """Yield the broken links that lead into docs or to the page itself. Links to other files are not checked."""
    for target, heading in _LINK.findall(page.read_text("utf-8")):
        path = (page.parent / target).resolve() if target else page
        if path != page and DOCS not in [path, *path.parents]:
            continue
        if not path.exists() or (heading and heading not in list_anchors(path)):
            yield f"{target}#{heading}"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_page_has_no_dead_links(page: Path) -> None:
    assert [*find_dead_links(page)] == []


def test_each_page_that_the_code_cites_exists() -> None:
    sources = [
        path for name in ("kafkaproto", "server", "tools", "scripts", "tests") for path in (ROOT / name).rglob("*.py")
    ]
    cited_pages = {page for path in sources for page in re.findall(r"\bdocs/[\w/-]+\.md", path.read_text("utf-8"))}

    assert cited_pages
    assert [page for page in sorted(cited_pages) if not (ROOT / page).exists()] == []


def test_link_to_a_missing_heading_is_detected(tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    page.write_text("# A heading\n[a](#a-heading) [b](#b) [c](https://example.com/x)")
    assert [*find_dead_links(page)] == ["#b"]
