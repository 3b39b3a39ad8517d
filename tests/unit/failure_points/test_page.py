"""The HTML report, in a real browser."""

from __future__ import annotations

from pathlib import Path

from selenium import webdriver
from selenium.webdriver.common.keys import Keys

from kafkaproto.client import ClientConfig, blocking
from mockcontroller import MockCluster, every_fault
from mockcontroller.failure_points.page import write_page
from tests.browser import fits_its_window, save_screenshot, wait_for_text


def unregister_without_retries(cluster: MockCluster) -> None:
    with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap, config=ClientConfig(retries=0)) as admin:
        admin.unregister_controller(9990)


def test_output_is_plain_text(tmp_path):
    report = every_fault(
        unregister_without_retries, register=["9990=4.0"], faults="error=NOT_CONTROLLER@UnregisterController"
    )
    result = report.results[0]._replace(output="\x1b[1;31m<b>failed\x1b[0m\a")
    write_page(report._replace(results=[result]), tmp_path / "report.html", "<b>", {result.name: "<b>"})
    page = (tmp_path / "report.html").read_text("utf-8")
    assert "<pre>&lt;b&gt;failed</pre>" in page
    assert "NOT_CONTROLLER (41)" in page
    assert "<b>" not in page
    assert "\x1b" not in page


def open_report(browser: webdriver.Chrome, tmp_path: Path) -> None:
    report = every_fault(
        unregister_without_retries, register=["9990=4.0"], faults="elect,drop=before,drop=after,error=NOT_CONTROLLER"
    )
    title = "kafka-cluster unregister-controller --bootstrap-controller {bootstrap_controller} --id 9990"
    commands = {
        result.name: f"mock-controller every-fault --faults {result.name} … -- {title}" for result in report.results
    }
    write_page(report, tmp_path / "report.html", title, commands)
    browser.set_window_size(1100, 1280)
    browser.get((tmp_path / "report.html").as_uri())


def check_cell_opens_its_case(browser: webdriver.Chrome) -> None:

    wait_for_text(browser, "#points a", "false-failure").send_keys(Keys.ENTER)
    wait_for_text(browser, ".case h2", "drop=after@UnregisterController#1")
    wait_for_text(browser, ".case summary", "no response")
    wait_for_text(browser, "#legend tr", "false-success critical")


def check_cells_show_severity_and_selection_without_the_focus(browser: webdriver.Chrome) -> None:
    browser.execute_script("document.activeElement.blur()")
    cells = [wait_for_text(browser, "#points a", text) for text in ("false-failure", "clean-failure", "ok")]
    assert len({cell.value_of_css_property("color") for cell in cells}) == 3
    assert [cell.value_of_css_property("outline-style") for cell in cells] == ["solid", "none", "none"]


def check_request_expands_to_its_fields(browser: webdriver.Chrome) -> None:

    wait_for_text(browser, ".case summary", "UnregisterController").click()
    wait_for_text(browser, ".case pre", '"controllerId": 9990')


def check_page_fits_a_narrow_window(browser: webdriver.Chrome) -> None:
    browser.set_window_size(500, 800)
    assert fits_its_window(browser)


def test_reader_can_navigate_from_a_cell_to_its_request(browser: webdriver.Chrome, tmp_path: Path) -> None:
    open_report(browser, tmp_path)
    check_cell_opens_its_case(browser)
    check_cells_show_severity_and_selection_without_the_focus(browser)
    check_request_expands_to_its_fields(browser)
    browser.execute_script("scrollTo(0, 0)")
    save_screenshot(browser, "failure-points")
    check_page_fits_a_narrow_window(browser)
