"""Tests how the long forms of ``every-fault`` on applications store their trials."""

import sys
from unittest.mock import Mock

import pytest

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.parts import RESULTS_VARIABLE
from tests.everyfault.long_forms import delivery, delivery_page, recording
from tests.everyfault.long_forms.applications import APPLICATIONS
from tests.everyfault.long_forms.dependencies import checks as dependencies
from tests.everyfault.long_forms.dependencies.catalog import SCENARIOS
from tests.everyfault.long_forms.public_bugs import trials as public_bugs
from tests.everyfault.long_forms.public_bugs.catalog import BUGS
from tests.everyfault.long_forms.results import load_results, locate_results
from tests.everyfault.long_forms.sample_runs import (
    FAILING_RISK,
    LOSS,
    NO_VERDICT,
    PASS,
    PASS_WITH_RISK,
    build_case,
    build_run,
    store_runs,
)
from tests.everyfault.long_forms.services import checks as services
from tests.everyfault.long_forms.services import page as services_page
from tests.everyfault.long_forms.services.catalog import SERVICES
from tests.everyfault.long_forms.services.installation import Installation

ENTRIES = {
    delivery.FORM_NAME: APPLICATIONS,
    services.FORM_NAME: SERVICES,
    dependencies.FORM_NAME: SCENARIOS,
    public_bugs.FORM_NAME: [service for bug in BUGS for service in bug.services],
}
TWO_INSTANCES = build_run(build_case("handover", "same", right=True), build_case("takeover", "same", right=True))


@pytest.fixture
def run_delivery(empty_results, tmp_path, monkeypatch):
    """Run the long form with these arguments, where each trial has the same result."""
    monkeypatch.setattr(delivery, "install_applications", lambda *_arguments: None)

    def run_form(run, *arguments):
        monkeypatch.setattr(delivery, "run_application", lambda *_arguments, faults="": run._replace(faults=faults))
        monkeypatch.setattr(sys, "argv", ["delivery", "--directory", str(tmp_path), *arguments])
        delivery.main()

    return run_form


@pytest.fixture
def check_first_service(empty_results, tmp_path, monkeypatch):
    """Check a correct service, whose trials have these results. Return the surprises."""
    installation = Installation(SERVICES[0], tmp_path)
    installation.directory.mkdir()

    def check(*runs):
        remaining_runs = list(runs)
        monkeypatch.setattr(services, "run_service", lambda *_arguments, **_options: remaining_runs.pop(0))
        return list(services.check_service(installation, run_count=1))

    return check


def find_row(page, text):
    (row,) = (line for line in page.splitlines() if line.startswith("|") and text in line)
    return row


@pytest.mark.parametrize("form_name", ENTRIES)
def test_each_committed_trial_is_of_an_entry_in_the_catalog(form_name):
    assert load_results(form_name).keys() <= {entry.name for entry in ENTRIES[form_name]}


def test_defect_of_a_client_explains_each_committed_trial_of_its_program():
    results = load_results(delivery.FORM_NAME)
    trials = [trial for name in delivery.CLIENT_DEFECTS for trial in results.get(name, ())]

    assert [line for trial in trials for line in delivery.list_surprises(trial)] == []


def test_uncommitted_code_is_rejected_before_a_trial(run_delivery):
    recording.CHECKOUT.find_exact_commit = lambda: None

    with pytest.raises(SystemExit, match="java-safe: a row must name the commit that ran"):
        run_delivery(None, "java-safe")


@pytest.mark.parametrize("exit_code", [-9, 143])
def test_trial_that_a_signal_has_ended_is_not_stored_and_interrupts_the_form(run_delivery, exit_code, capsys):
    with pytest.raises(SystemExit, match=r"^130$"):
        run_delivery(NO_VERDICT._replace(exit_code=exit_code), "java-safe")

    assert "a signal has ended every-fault" in capsys.readouterr().out
    assert load_results(delivery.FORM_NAME) == {}


def test_run_of_named_entries_replaces_only_their_rows(run_delivery):
    store_runs(delivery.FORM_NAME, "java-safe", LOSS, LOSS)
    store_runs(delivery.FORM_NAME, "sarama-safe", LOSS)
    (kept_trial,) = load_results(delivery.FORM_NAME)["sarama-safe"]

    run_delivery(PASS, "java-safe", "franz-go-[ds]*")

    results = load_results(delivery.FORM_NAME)
    assert results.pop("sarama-safe") == [kept_trial]
    passes = {name: [trial.passes for trial in trials] for name, trials in results.items()}
    assert passes == {"franz-go-default": [True], "franz-go-safe": [True], "java-safe": [True]}


def test_misspelt_entry_is_an_error_beside_a_valid_one(run_delivery, capsys):
    with pytest.raises(SystemExit, match="2"):
        run_delivery(PASS, "java-safe", "java-save")

    assert "java-save matches none of kafka-python-2-unchecked, " in capsys.readouterr().err
    assert load_results(delivery.FORM_NAME) == {}


@pytest.mark.parametrize(
    ("run", "surprise", "cells"),
    [
        (LOSS, r"are \['lost'\] instead of \[\]", "**lost** | 1 of 2 | `crash=before` | 2.0 s | 1.5 min |"),
        (FAILING_RISK, "fails the trial", "**risk `unconfirmed-loss`** | 0 of 1 |  | 2.0 s | 1.5 min |"),
        (NO_VERDICT, "no verdict", "no verdict |  |  |  |  |"),
    ],
    ids=["wrong case", "failing risk", "no verdict"],
)
def test_accusation_fails_the_form_and_reaches_the_page(run_delivery, run, surprise, cells):
    with pytest.raises(SystemExit, match=surprise):
        run_delivery(run, "franz-go-safe")

    assert find_row(delivery_page.render_results(), "AllISRAcks").endswith(cells)


def test_page_shows_the_version_and_commit_that_ran_and_what_has_not_run(empty_results):
    store_runs(delivery.FORM_NAME, "franz-go-safe", PASS)

    page = delivery_page.render_results()

    assert find_row(page, "AllISRAcks").startswith("| client 1.0 | safe producer |")
    assert "at the commit 0123abcd." in page
    assert page.count("| not run |") == len(APPLICATIONS) - 1


@pytest.mark.parametrize(
    ("runs", "cells", "surprise_count"),
    [
        ([PASS_WITH_RISK, TWO_INSTANCES], "at least once | none of 1 | `latest` | right | 1.5 min |", 0),
        ([NO_VERDICT], "no verdict |  |  | not run |  |", 1),
        ([PASS, NO_VERDICT], "at least once | none of 1 |  | no verdict | 1.5 min |", 1),
        ([LOSS, TWO_INSTANCES], "**lost** | `crash=before@Produce#1` |  | right |  |", 1),
        ([PASS, PASS], "none of 1 |  | `handover` is not met, `takeover` is not met | 1.5 min |", 2),
    ],
    ids=["pass", "no verdict", "no verdict with two instances", "loss", "unmet faults"],
)
def test_row_of_a_service_shows_both_of_its_trials(check_first_service, runs, cells, surprise_count):
    assert len(check_first_service(*runs)) == surprise_count
    assert find_row(services_page.render_results(), "Kafka Streams 4").endswith(cells)


def test_interrupted_entry_keeps_its_earlier_rows(check_first_service):
    check_first_service(LOSS, TWO_INSTANCES)
    earlier_results = load_results(services.FORM_NAME)

    # The trial with two instances has no result to return.
    with pytest.raises(IndexError):
        check_first_service(PASS)

    assert load_results(services.FORM_NAME) == earlier_results


def test_resumed_entry_keeps_the_accusation_of_a_trial_that_had_ended(check_first_service, tmp_path, monkeypatch):
    monkeypatch.setattr(Checkout, "hash_code", lambda _: "the same code")
    monkeypatch.setenv(RESULTS_VARIABLE, str(tmp_path / "parts"))
    with pytest.raises(IndexError):
        check_first_service(LOSS)

    check_first_service(TWO_INSTANCES)

    assert [trial.passes for trial in load_results(services.FORM_NAME)[SERVICES[0].name]] == [False, True]


def test_failed_reproduction_is_a_surprise_that_does_not_end_the_form(empty_results, tmp_path, monkeypatch):
    monkeypatch.setattr(public_bugs, "reproduce", Mock(side_effect=RuntimeError("no node")))
    service = BUGS[0].services[0]

    surprises = list(public_bugs.check_variant(BUGS[0], service, tmp_path))

    assert surprises == [f"{service.name}: the reproduction has failed: no node"]
    assert load_results(public_bugs.FORM_NAME) == {}


def test_damaged_row_is_an_error_that_names_its_line_and_loses_no_row(empty_results):
    store_runs(delivery.FORM_NAME, "java-safe", PASS)
    path = locate_results(delivery.FORM_NAME)
    text = path.read_text("utf-8") + "<<<<<<< HEAD\n"
    path.write_text(text, "utf-8")

    with pytest.raises(SystemExit, match=r"delivery\.jsonl:2: expected the row of a trial"):
        store_runs(delivery.FORM_NAME, "sarama-safe", PASS)

    assert path.read_text("utf-8") == text


@pytest.mark.parametrize("service", SERVICES, ids=lambda service: service.name)
def test_catalog_accepts_the_risk_that_the_stored_trials_need(service):
    trials = load_results("services-test")[service.name]

    assert ",".join({code for trial in trials for code in trial.accepted_risks}) == service.program.accepted_risk
