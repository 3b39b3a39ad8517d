"""The HTML report of every-fault, for a client that unregisters a controller without retries."""

from __future__ import annotations

from pathlib import Path

import pytest
from selenium import webdriver
from selenium.webdriver.common.keys import Keys

from everyfault.report.page import write_page
from kafkaproto.client import ClientConfig, blocking
from mockcontroller import MockCluster, every_fault
from tests.support.browser import fits_its_window, save_screenshot, wait_for_text

STALE_ID = 9990
"""A controller that is registered but does not run."""


def unregister_without_retries(cluster: MockCluster) -> None:
    with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap, config=ClientConfig(retries=0)) as admin:
        admin.unregister_controller(STALE_ID)


@pytest.fixture(scope="module")
def report_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A report with passed cases, clean failures and one false failure."""
    report = every_fault(
        unregister_without_retries,
        register=[f"{STALE_ID}=4.0"],
        faults="elect,drop=before,drop=after,error=NOT_CONTROLLER",
    )
    path = tmp_path_factory.mktemp("page") / "report.html"
    write_page(report, path, title="kafka-cluster")
    return path


@pytest.fixture
def page(browser: webdriver.Chrome, report_path: Path) -> webdriver.Chrome:
    """The report in a browser, after the cell of the false failure was selected with the keyboard."""
    browser.set_window_size(width=1100, height=1280)
    browser.get(report_path.as_uri())
    wait_for_text(browser, "#points a", "false-failure").send_keys(Keys.ENTER)
    wait_for_text(browser, ".case h2", "drop=after@UnregisterController#1")
    return browser


def test_markup_is_escaped_and_terminal_codes_are_removed(tmp_path):
    report = every_fault(
        unregister_without_retries, register=[f"{STALE_ID}=4.0"], faults="error=NOT_CONTROLLER@UnregisterController"
    )
    result = report.results[0]._replace(output="\x1b[1;31m<b>failed\x1b[0m\a")
    write_page(report._replace(results=[result]), tmp_path / "report.html", title="<b>")
    page = (tmp_path / "report.html").read_text("utf-8")
    assert "<pre>&lt;b&gt;failed</pre>" in page
    assert "NOT_CONTROLLER (41)" in page
    assert "<b>" not in page
    assert "\x1b" not in page


def test_headline_is_the_verdict(page):
    wait_for_text(page, "h1", "The client is wrong in ")


def test_selected_case_shows_its_lost_response(page: webdriver.Chrome) -> None:
    wait_for_text(page, ".case summary", "no response")


def test_legend_shows_the_severity_of_an_outcome(page: webdriver.Chrome) -> None:
    wait_for_text(page, "#legend tr", "false-success critical")


def test_cells_show_severity_and_selection_without_the_focus(page: webdriver.Chrome) -> None:
    page.execute_script("document.activeElement.blur()")
    cells = {text: wait_for_text(page, "#points a", text) for text in ("false-failure", "clean-failure", "ok")}
    colors = {cell.value_of_css_property("color") for cell in cells.values()}
    outlines = {text: cell.value_of_css_property("outline-style") for text, cell in cells.items()}
    assert len(colors) == len(cells)
    assert outlines == {"false-failure": "solid", "clean-failure": "none", "ok": "none"}


def test_request_expands_to_fields_that_fit_a_narrow_window(page: webdriver.Chrome) -> None:
    wait_for_text(page, ".case summary", "UnregisterController").click()
    wait_for_text(page, ".case pre", f'"controllerId": {STALE_ID}')
    # The documentation shows the page in this state.
    page.execute_script("scrollTo(0, 0)")
    save_screenshot(page, "failure-points")

    page.set_window_size(width=500, height=800)

    assert fits_its_window(page)
