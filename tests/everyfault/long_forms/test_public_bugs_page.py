"""Tests the figures of ``docs/reference/public-bugs.md``."""

import re

import pytest

from tests.everyfault.long_forms import delivery
from tests.everyfault.long_forms.dependencies import checks as dependencies
from tests.everyfault.long_forms.public_bugs import reviews
from tests.everyfault.long_forms.public_bugs.accusations import CORRECT_ENTRIES
from tests.everyfault.long_forms.public_bugs.catalog import BUGS, KNOWN_BUGS, UNSEEN_BUGS
from tests.everyfault.long_forms.public_bugs.page import render_results
from tests.everyfault.long_forms.public_bugs.results import list_surprises
from tests.everyfault.long_forms.public_bugs.reviews import Review
from tests.everyfault.long_forms.public_bugs.trials import FORM_NAME
from tests.everyfault.long_forms.results import load_results
from tests.everyfault.long_forms.sample_runs import (
    FAILING_RISK,
    LOSS,
    NO_VERDICT,
    PASS,
    PASS_WITH_RISK,
    build_case,
    build_run,
    build_trial,
    store_runs,
)
from tests.support.paths import ROOT

ALL_ORDERS = (3, 3)
SOME_ORDERS = (2, 3)
CORRECT_COUNT = sum(map(len, CORRECT_ENTRIES.values()))


@pytest.fixture
def set_review(monkeypatch):
    return lambda bug, review: monkeypatch.setitem(reviews.REVIEWS, bug.name, review)


def store_bug(bug, faulty_run, repaired_run):
    faulty, repaired = bug.services
    store_runs(FORM_NAME, faulty.name, faulty_run, plain_kafka=SOME_ORDERS)
    store_runs(FORM_NAME, repaired.name, repaired_run, plain_kafka=ALL_ORDERS)


def read_figures(text):
    return re.findall(r"\d+ of \d+", text)[:3]


def test_bug_is_found_only_by_its_reported_cause_and_if_its_repair_passes(empty_results, set_review):
    for bug, revealing_case, faulty_run, repaired_run in [
        (KNOWN_BUGS[0], "crash=*", LOSS, PASS),
        (KNOWN_BUGS[1], "outage@*", LOSS, PASS),
        (KNOWN_BUGS[2], "crash=*", PASS, PASS),
        (UNSEEN_BUGS[0], "crash=*", LOSS, LOSS),
        (UNSEEN_BUGS[1], "crash=*", LOSS, FAILING_RISK),
    ]:
        set_review(bug, Review([revealing_case]))
        store_bug(bug, faulty_run, repaired_run)

    assert read_figures(render_results()) == ["1 of 3", "0 of 2", "2 of 5"]


def test_bug_without_both_trials_is_reported_as_not_run(empty_results):
    store_bug(KNOWN_BUGS[0], PASS, PASS)
    store_runs(FORM_NAME, KNOWN_BUGS[1].services[0].name, LOSS, plain_kafka=SOME_ORDERS)

    known_line = render_results().splitlines()[0]

    assert read_figures(known_line) == ["0 of 1"]
    assert known_line.endswith(f"lacks {len(KNOWN_BUGS) - 1} of these bugs, whose trials have not run.")


@pytest.mark.parametrize("run", [LOSS, FAILING_RISK, NO_VERDICT], ids=["wrong case", "failing risk", "no verdict"])
def test_any_trial_can_accuse_a_correct_configuration(empty_results, run):
    store_runs(dependencies.FORM_NAME, "http-retry", PASS, run, PASS)
    store_runs(dependencies.FORM_NAME, "go-mariadb", PASS)
    store_runs(dependencies.FORM_NAME, "psycopg-skip", LOSS)

    page = render_results()

    assert read_figures(page)[2] == "1 of 2"
    assert "| `http-retry` |" in page
    assert f"lacks {CORRECT_COUNT - 2} of the correct configurations" in page


def test_page_counts_the_configurations_with_a_risk_and_with_only_selected_cases(empty_results):
    selected = PASS_WITH_RISK._replace(faults="backlog")
    store_runs(dependencies.FORM_NAME, "http-retry", PASS_WITH_RISK, selected)
    store_runs(dependencies.FORM_NAME, "sink-slow", selected)
    store_runs(dependencies.FORM_NAME, "go-mariadb", PASS)

    page = render_results()

    assert "accused: 0 of 3.** Of the same configurations, 2 get a risk, and 1 ran only selected cases." in page
    assert "`latest` (2)" in page


@pytest.mark.parametrize(
    ("run", "cell"), [(PASS, "passes"), (build_run(build_case("rejected-batch", "hung", right=False)), "**hung**")]
)
def test_program_with_a_defective_client_is_listed_apart_whether_or_not_it_hangs(empty_results, run, cell):
    store_runs(delivery.FORM_NAME, "java-transactional", run)

    page = render_results()

    assert read_figures(page)[2] == "0 of 0"
    assert re.search(rf"^\| `java-transactional` \|.*\| {re.escape(cell)} \|$", page, re.MULTILINE)


@pytest.mark.parametrize(
    ("variant", "delivered", "surprise"),
    [
        (0, ALL_ORDERS, "the bug does not reproduce on plain Kafka"),
        (0, (0, 3), "a service delivers nothing on plain Kafka, so it may not work at all"),
        (1, SOME_ORDERS, "the repaired service delivers only 2 of 3 orders on plain Kafka"),
    ],
)
def test_bug_that_does_not_reproduce_or_has_no_repair_is_a_surprise(set_review, variant, delivered, surprise):
    set_review(BUGS[0], Review())
    service = BUGS[0].services[variant]

    surprises = list_surprises(BUGS[0], service, build_trial(PASS, plain_kafka=delivered))

    assert list(surprises) == [f"{service.name}: {surprise}"]


@pytest.mark.parametrize("is_race", [False, True])
def test_miss_of_a_found_bug_is_a_surprise_unless_the_bug_is_a_race(set_review, is_race):
    set_review(BUGS[0], Review(["crash=*"], is_race=is_race))

    surprises = list_surprises(BUGS[0], BUGS[0].services[0], build_trial(PASS, plain_kafka=SOME_ORDERS))

    assert any(surprises) != is_race


@pytest.mark.parametrize("unrelated_cases", [["crash=*"], ["gaps@*"]])
def test_wrong_case_of_a_missed_bug_is_a_surprise_unless_the_review_explains_it(set_review, unrelated_cases):
    set_review(BUGS[0], Review(unrelated_cases=unrelated_cases))

    surprises = list_surprises(BUGS[0], BUGS[0].services[0], build_trial(LOSS, plain_kafka=SOME_ORDERS))

    assert any(surprises) == (unrelated_cases == ["gaps@*"])


def test_reviews_explain_each_committed_trial():
    results = load_results(FORM_NAME)
    trials = [
        (bug, service, trial) for bug in BUGS for service in bug.services for trial in results.get(service.name, ())
    ]

    assert [line for arguments in trials for line in list_surprises(*arguments)] == []


def test_readme_repeats_the_figures_of_the_page():
    (paragraph,) = (text for text in (ROOT / "README.md").read_text("utf-8").split("\n\n") if "unseen" in text)
    summary, _, _ = (ROOT / "docs/reference/public-bugs.md").read_text("utf-8").partition("\n## ")
    figure = re.compile(r"\d+ (?:of \d+|pass only with|get a risk|ran only selected cases)")

    assert figure.findall(paragraph) == figure.findall(summary)
    assert len(figure.findall(summary)) == 6
