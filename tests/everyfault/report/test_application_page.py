"""The HTML report on an application, in Chromium."""

from itertools import pairwise

import pytest
from selenium.webdriver.common.by import By

from everyfault.application.explain.run_reports import report_obstacle
from everyfault.application.model.calls import Call, CallLog, Phase
from everyfault.application.model.fault_log import Intervention
from everyfault.application.model.settings import DeliverySettings
from everyfault.report.page import write_page
from tests.everyfault.application.runs import build_case
from tests.support.browser import open_at_width, wait_for_text

from .application_reports import CRASH, MARKUP, RISK, build_hang, build_loss, build_report, build_result

PASSED = build_result("error=GROUP_AUTHORIZATION_FAILED@TxnOffsetCommit#1")
LIST_OVERFLOWS = """
for (const details of document.querySelectorAll("details")) details.open = true;
const overflows = ({left, right}) => left < 0 || right > document.documentElement.clientWidth;
return [...document.querySelectorAll("main *")]
  .filter(each => overflows(each.getBoundingClientRect()) || each.matches("p, pre") && each.scrollWidth > innerWidth)
  .map(each => each.outerHTML);
"""


@pytest.fixture
def show(browser, tmp_path):
    """Opens a report, and returns a function that finds its elements."""

    def open_report(*results, width=1280, **fields):
        report = build_report(*results, **fields)
        write_page(report, tmp_path / "report.html", MARKUP)
        open_at_width(browser, tmp_path / "report.html", width)
        return lambda selector: browser.find_elements(By.CSS_SELECTOR, selector)

    return open_report


def read(elements):
    return [element.text for element in elements if element.is_displayed()]


def test_failing_report_shows_the_loss_and_its_cause_without_a_click(show):
    find = show(PASSED, build_loss(), risks=[RISK], warnings=["slow"])

    assert read(find("h1")) == ["The application loses records in 1 of 2 cases."]
    assert read(find("h2")) == ["Wrong cases", "Risks", "Cases", "Warnings", "Coverage"]
    (case,) = read(find(".wrong"))
    assert f"1 lost: {MARKUP}" in case
    assert "Usual cause: offsets are committed" in case


def test_each_cause_has_one_card_in_which_a_further_case_opens_on_a_click(show, browser):
    find = show(build_loss(), build_hang(), build_loss(name="sigterm@Produce#1"))

    loss, hang = read(find(".wrong"))
    assert loss.count("offsets are committed") == 1
    assert loss.endswith(f"1 further case with the same cause\nsigterm@Produce#1: 1 lost: {MARKUP}")
    assert "it timed out" in hang
    assert [link.get_dom_attribute("href") for link in find("#cases a")] == ["#cause-1", "#cause-2", "#cause-1"]
    wait_for_text(browser, ".further summary", "sigterm").click()
    assert "--faults 'sigterm@Produce#1'" in find(".further")[0].text


def test_passing_report_opens_a_case_on_a_click(show, browser):
    find = show(build_result(), report_obstacle(build_case("resume@Input#2"), "no input"))

    assert read(find("h1")) == ["The application passes 1 of 2 cases."]
    assert read(find("figure")) == []
    wait_for_text(browser, "#cases summary", CRASH).click()
    assert "lost record" not in wait_for_text(browser, "figure", "is killed").text


def test_chart_marks_the_commit_the_fault_and_the_restart(show):
    find = show(build_loss())

    assert read(find("figcaption li")) == [
        "OffsetCommit#1 commits past the lost record at {input_topic}-0 offset 0 at 0.00 s",
        "Produce#1 at broker 1: no response <- crash=before at 0.00 s",
        "the application is killed at 0.00 s",
        "the application restarts at 60.00 s",
        "the application exits with 0 at 60.01 s",
    ]
    titles = [title.get_attribute("textContent").split()[0] for title in find(".traffic title")]
    assert titles[:4] == ["Fetch#2", "OffsetCommit#1", "Produce#1", "Fetch#3"]
    assert find(".traffic .bad")[0].get_attribute("cx") == find(".mark.bad circle")[0].get_attribute("cx")


def test_sigterm_precedes_the_commit_of_a_shutdown(show):
    result = build_loss(signal_time=1000.0025)

    signal, commit, *_ = read(show(result)("figcaption li"))

    assert signal.startswith("the application gets SIGTERM")
    assert commit.startswith("OffsetCommit#1")
    assert result.delivery.timeline[:2] == ["the application gets SIGTERM", "OffsetCommit#1 at broker 1: ok"]


def test_chart_says_if_it_omits_restarts(show):
    assert "Later stops and restarts" in show(build_loss(restart_count=12))("figcaption")[0].text


def test_chart_has_the_calls_to_a_dependency_and_their_fault(show):
    (dependency,) = DeliverySettings(dependency=["127.0.0.1:1=127.0.0.1:2"]).list_dependencies()
    calls = CallLog(dependency, [Call(50, 0.0, Phase.WORK, wall_time=1000.0022)])
    outage = Intervention(0, 2, "resets the connections", is_fault=True, time=1000.0025)

    find = show(build_loss(name="outage@Dependency#1", call_logs=[calls], interventions=[outage]))

    assert read(find("figcaption li"))[0].startswith("every-fault resets the connections")
    assert find(".traffic .failed")[0].get_attribute("textContent") == "Dependency#1: failed"


def test_requests_have_their_numbers_the_fault_and_the_restart(show, browser):
    find = show(build_loss())

    wait_for_text(browser, "summary", "Requests").click()

    commit, write, *steps = read(find(".requests li"))[3:7]
    assert "OffsetCommit#1" in commit
    assert "past the lost record" in commit
    assert "Produce#1" in write
    assert write.endswith("the fault")
    assert steps == ["the application is killed", "the application restarts"]


@pytest.mark.parametrize("width", [400, 1280])
@pytest.mark.parametrize("result", [PASSED, build_loss(write_count=20, restart_count=12)], ids=["passing", "failing"])
def test_page_fits_its_window_and_no_marks_overlap(show, browser, width, result):
    word = "x" * 300
    find = show(result._replace(difference=[word], output=word), warnings=[word], width=width)

    assert browser.execute_script("return innerWidth") == width
    assert browser.execute_script(LIST_OVERFLOWS) == []
    marks = [mark.rect for mark in find(".mark circle")]
    assert len(marks) > 1
    assert all(left["x"] + left["width"] <= right["x"] for left, right in pairwise(marks))


def test_markup_stays_text_and_nothing_is_loaded(show, browser):
    loss = build_loss(interventions=[Intervention(0, 1, MARKUP, is_fault=True, time=1000.0)])
    find = show(loss._replace(description=MARKUP), risks=[RISK], warnings=[MARKUP], error=MARKUP)

    assert MARKUP in find("figcaption")[0].text
    assert find("img, script, link, [src]") == []
    assert browser.execute_script("return performance.getEntriesByType('resource')") == []


def test_long_run_keeps_few_events_and_all_that_explain_it():
    result = build_loss(name="crash=before@Produce#2000", write_count=3000)

    assert len(result.events) < 1000
    marked = [str(event.point) for event in result.events if event.is_fault or event.loss]
    assert marked == ["OffsetCommit#1", "Produce#2000"]
