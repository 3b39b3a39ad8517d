"""Causes, warnings and errors agree with what the run has shown, on a real broker."""

import pytest

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command
from tests.support.clients.installation import DRIVERS_DIRECTORY

pytestmark = pytest.mark.usefixtures("newest_kafka")

ORDERS = DRIVERS_DIRECTORY / "services" / "orders.jsonl"
OUTAGE = "outage@Http#3"


def judge(mode, faults=OUTAGE, **options):
    address = f"127.0.0.1:{reserve_port()}"
    command = build_command("notifying_service.py", f"http://{address}", "{work_dir}", mode)
    return every_fault(command, input=ORDERS, output_http=address, faults=faults, **options, **SERVICE_OPTIONS)


@pytest.mark.parametrize(
    ("mode", "faults", "words"),
    [
        ("no-group", OUTAGE, ["never fetched it again", "no stored position"]),
        ("marker", OUTAGE, ["fetched again", "committed without an output"]),
        ("never-commits", "crash-in-call delay=1@Http#3", ["fetched again", "no output"]),
    ],
)
def test_cause_is_the_history_of_the_lost_input(mode, faults, words):
    (result,) = judge(mode, faults, quiet_time=2, timeout=20).wrong

    cause = result.delivery.cause
    assert [word for word in words if word not in cause] == [], cause
    assert not any(word in cause for word in ("exit", "offsets are committed")), cause


def test_long_backoff_gets_one_warning_that_says_what_was_seen():
    report = judge("backoff")

    (warning,) = report.warnings
    assert (report.wrong, "silent for" in warning, "must" in warning) == ([], True, False), report


def test_service_that_waits_for_a_real_response_gets_that_request_in_its_error():
    with pytest.raises(BaselineFailedError, match=r"(?s)\{\} to GET /_cluster/health.*LISTEN=TARGET") as error:
        judge("health", timeout=10)

    assert "--input" not in str(error.value)


def test_service_that_stops_halfway_gets_its_numbers_in_its_error():
    with pytest.raises(BaselineFailedError, match=r"(?s)of 20 input records, written 10 and committed 10.*its last"):
        judge("half", timeout=10)


def test_wrong_case_quotes_the_error_at_its_fault_although_a_long_log_follows():
    command = build_command("chatty_relay.py")

    report = every_fault(command, input=ORDERS, faults="rejected-batch@Produce#2", **SERVICE_OPTIONS)

    assert "  its output around the fault:\n    could not write the invoice, error INVALID_RECORD\n  1 lost" in str(
        report
    )
