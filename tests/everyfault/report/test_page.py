"""The HTML report of every-fault, for a client that unregisters a controller without retries."""

from __future__ import annotations

from pathlib import Path

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from everyfault.report.fault_effects import EFFECTS, explain_fault
from everyfault.report.page import write_page
from kafkaproto.client import ClientConfig, blocking
from mockcontroller import MockCluster, every_fault
from mockcontroller.options.faults import ACTIONS
from tests.everyfault.admin.quota_client import BROKERS, set_quota
from tests.support.browser import (
    fits_its_window,
    open_at_width,
    read_texts,
    save_screenshot,
    set_viewport,
    wait_for_text,
)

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
    set_viewport(browser, 1100, 1000)
    browser.get(report_path.as_uri())
    wait_for_text(browser, "#points a", "false-failure").send_keys(Keys.ENTER)
    wait_for_text(browser, ".case h2", "drop=after@UnregisterController#1")
    return browser


def show(browser, report, directory):
    write_page(report, directory / "report.html", title="client")
    open_at_width(browser, directory / "report.html", 1100)


def list_hit_apis(browser):
    """Return the API of each request of the selected case that is marked as hit by the fault."""
    names = read_texts(browser, ".case:target summary:has(.badge) .api")
    return [name.split()[0] for name in names]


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


@pytest.mark.extended
def test_overlapping_entries_of_faults_select_a_case_once():
    faults = "elect@ApiVersions,elect@ApiVersions#1"
    report = every_fault(unregister_without_retries, register=[f"{STALE_ID}=4.0"], faults=faults)
    assert [result.name for result in report.results] == ["elect@ApiVersions#1"]


def test_headline_is_the_verdict(page):
    wait_for_text(page, "h1", "The client is wrong in ")


def test_selected_case_shows_its_lost_response(page: webdriver.Chrome) -> None:
    wait_for_text(page, ".case summary", "no response")


def test_faults_are_explained_in_a_legend_and_in_each_case(page):
    effect = "the request is handled, but the connection closes without a response"
    wait_for_text(page, "#fault-legend tr", f"drop=after {effect}")
    wait_for_text(page, ".case p", f"At UnregisterController#1: {effect}.")


def test_only_the_request_that_the_fault_has_hit_is_marked(page):
    assert len(read_texts(page, ".case:target .requests summary")) > 1
    assert list_hit_apis(page) == ["UnregisterController"]


def test_passing_case_is_reproduced_without_repeats(page):
    wait_for_text(page, "#points a", "ok").click()
    assert read_texts(page, ".case:target .command") == ["--faults 'elect@ApiVersions#1'"]


def test_failed_stale_read_has_a_column_and_details_below_a_headline_that_warns(browser, tmp_path):
    show(browser, every_fault(set_quota, **BROKERS), tmp_path)

    wait_for_text(browser, "h1.warning", "passes 14 of 14 cases, but has a warning in 1 advisory case.")
    assert read_texts(browser, "#points th")[-1] == "stale-read"
    wait_for_text(browser, "#points a", "warning").click()
    wait_for_text(browser, ".case:target", "it failed although the change was made")
    assert list_hit_apis(browser) == ["AlterClientQuotas", "DescribeClientQuotas"]

    browser.find_element(By.XPATH, "//tr[td='Envelope#1']//a").click()
    wait_for_text(browser, ".case:target", "between the controller and the broker that forwards the marked request")
    assert list_hit_apis(browser) == ["AlterClientQuotas"]


def test_case_that_did_not_run_differs_from_one_that_does_not_apply(browser, tmp_path):
    faults = "drop=before,error=NOT_CONTROLLER"
    report = every_fault(unregister_without_retries, register=[f"{STALE_ID}=4.0"], faults=faults, fail_fast=True)
    show(browser, report, tmp_path)

    cells = read_texts(browser, "#points td")
    assert cells.count("not run") == len(report.not_run) > 0
    assert cells[2] == "\N{EN DASH}", "no follower rejects ApiVersions"
    assert str(report).count("not run") == len(report.not_run) + 1, "the text has the same cells, and their total"


def test_fault_that_is_no_default_is_explained_by_its_parameters(browser, tmp_path):
    faults = "delay=0.01@ApiVersions+error=REQUEST_TIMED_OUT times=2@UnregisterController"
    show(browser, every_fault(unregister_without_retries, register=[f"{STALE_ID}=4.0"], faults=faults), tmp_path)

    delay, error = read_texts(browser, "#fault-legend td:last-child")
    assert delay == "the request is delayed by 0.01 s"
    assert error.startswith(
        "the request gets the error REQUEST_TIMED_OUT, and changes nothing; this happens at up to 2"
    )


def test_every_action_that_a_case_can_have_is_explained():
    # An edit needs an API among its parameters, which --faults does not take.
    assert {name.partition("=")[0] for name in EFFECTS} == ACTIONS - {"edit"} | {"node", "times"}
    assert explain_fault("stale-read=2 node=3001").endswith("only 2 s after its response; only broker 3001 lags")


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

    set_viewport(page, 390)

    assert fits_its_window(page)
