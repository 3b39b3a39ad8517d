"""By default, a broker loses the controller's response to each write that it forwards, and repeats the write."""

import itertools

import pytest

from kafkaproto.client import AdminError, OutcomeUnknownError
from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister_first
from tests.support.paths import ROOT

pytest_plugins = ["pytester"]

OPTIONS = {"register": STALE_CONTROLLERS, **BROKER_OPTIONS}
CASE = "drop=after@Envelope#1"


def unregister(mock, ids=(9990,), *, is_idempotent=False):
    """Unregister controllers through a broker. Error 136 is a success after a retry, or else if ``is_idempotent``."""
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        for controller_id in ids:
            try:
                admin.unregister_controller(controller_id)
            except OutcomeUnknownError:
                pass
            except AdminError as error:
                if not is_idempotent or error.code != ErrorCode.CONTROLLER_ID_NOT_REGISTERED:
                    raise


def list_envelope_results(results):
    return [(result.name, result.shown) for result in results if "Envelope" in result.name]


def test_false_failure_is_only_a_warning_and_ends_no_trial_early():
    report = every_fault(unregister, fail_fast=True, **OPTIONS)

    assert not report.wrong, report
    assert not report.not_run
    assert list_envelope_results(report.advisories) == [(CASE, "false-failure 3/3")]
    (warning,) = report.warnings
    assert warning.startswith(f"{CASE}: it failed although the change was made")
    assert str(report).endswith("none wrong, 1 warning\n")


def test_client_that_accepts_the_repeated_write_gets_no_warning():
    report = every_fault(lambda mock: unregister(mock, is_idempotent=True), **OPTIONS)

    assert list_envelope_results(report.results) == [(CASE, "ok")]
    assert not report.wrong, report
    assert not report.warnings


@pytest.mark.extended
def test_partial_change_is_wrong():
    report = every_fault(lambda mock: unregister(mock, ids=(9990, 9991)), **OPTIONS)

    assert [(result.name, result.shown) for result in report.wrong] == [(CASE, "half-done 3/3")]


@pytest.mark.extended
def test_failure_of_a_client_that_undoes_its_changes_is_a_warning_too():
    def use_temporary_topic(mock):
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            admin.create_topics("temporary")
            error = admin.delete_topics("temporary")["temporary"]
        assert not isinstance(error, AdminError)

    report = every_fault(use_temporary_topic, **OPTIONS)

    assert not list_envelope_results(report.wrong)
    assert list_envelope_results(report.advisories) == [("drop=after@Envelope#2", "false-failure 3/3")]


def test_false_failure_is_wrong_if_the_user_names_the_fault():
    report = every_fault(unregister, faults="drop=after@Envelope", **OPTIONS)

    assert list_envelope_results(report.wrong) == [(CASE, "false-failure 3/3")]


@pytest.mark.extended
def test_fault_hits_the_write_however_many_reads_precede_it():
    run_numbers = itertools.count()

    def poll_and_unregister(mock):
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            # The first two runs are those without faults.
            for _ in range(1 if next(run_numbers) < 2 else 2):
                admin.describe_metadata_quorum()
        unregister(mock)

    report = every_fault(poll_and_unregister, **OPTIONS)

    assert list_envelope_results([*report.results, *report.advisories]) == [
        ("drop=after@Envelope#2", "false-failure 3/3")
    ]


@pytest.mark.extended
def test_client_of_controllers_gets_no_such_case():
    report = every_fault(unregister_first, **OPTIONS)

    assert not list_envelope_results([*report.results, *report.advisories])


@pytest.mark.extended
def test_warning_does_not_fail_a_suite_that_turns_warnings_into_errors(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(f"""
        from {__name__} import OPTIONS, unregister

        def test_unregister(every_fault):
            every_fault(unregister, **OPTIONS)
    """)

    # The imported module uses that marker.
    result = pytester.runpytest_subprocess("-W", "error::UserWarning", "-o", "markers=extended")

    assert result.ret == pytest.ExitCode.OK
    assert CASE in result.stdout.str()
