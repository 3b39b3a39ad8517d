"""The built site, as a reader sees it in a browser."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from scripts.site.__main__ import SITE
from scripts.site.contents import TOOL_GROUPS
from tests.support.browser import open_at_width, wait_for_text
from tests.support.paths import ROOT

if TYPE_CHECKING:
    from selenium import webdriver

_DESKTOP_WIDTH = 1400
_HAS_WIDE_TABLE = "return [...document.querySelectorAll('.table-wrapper')].some(t => t.scrollWidth > t.clientWidth)"


@pytest.fixture(scope="module")
def site() -> Path:
    subprocess.run(["make", "docs"], cwd=ROOT, check=True)
    return SITE


def read_property(browser: webdriver.Chrome, selector: str, name: str) -> list[str]:
    """Return a property of each element that matches the CSS selector, also if the element is folded away."""
    script = "return [...document.querySelectorAll(arguments[0])].map(element => element[arguments[1]])"
    return list(browser.execute_script(script, selector, name))


def test_each_table_fits_a_desktop_window(browser: webdriver.Chrome, site: Path) -> None:
    pages = [page for page in sorted(site.rglob("*.html")) if "<table" in page.read_text("utf-8")]
    pages_with_wide_tables = []
    for page in pages:
        open_at_width(browser, page, _DESKTOP_WIDTH)
        if browser.execute_script(_HAS_WIDE_TABLE):
            pages_with_wide_tables.append(page.name)

    assert pages
    assert pages_with_wide_tables == []


def test_sidebar_lists_the_guides_of_each_tool_before_its_reference(browser: webdriver.Chrome, site: Path) -> None:
    open_at_width(browser, site / "index.html", _DESKTOP_WIDTH)

    labels = read_property(browser, ".sidebar-tree .toctree-l1.has-children > a[href^=start]", "textContent")
    guides = read_property(browser, ".sidebar-tree a[href$='-guides.html'] ~ ul a", "href")

    assert labels == ["Guides", "Reference"] * len(TOOL_GROUPS)
    assert guides
    assert [guide for guide in guides if "/guides/" not in guide] == []


def test_search_omits_the_pages_for_contributors(browser: webdriver.Chrome, site: Path) -> None:
    assert "backlog" in (ROOT / "docs/dev/benchmarks.md").read_text("utf-8")

    browser.get(f"{(site / 'search.html').as_uri()}?q=backlog")
    wait_for_text(browser, ".search-summary", "Search finished")

    links = read_property(browser, "ul.search a", "href")
    assert any("/reference/backlog.html" in link for link in links)
    assert [link for link in links if link.startswith((site / "dev").as_uri())] == []
