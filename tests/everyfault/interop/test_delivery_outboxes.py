"""A failed write of an outbox is lost if nobody was told, and no restart delivers it."""

import pytest

from everyfault.application.faults.rejected_write import RejectedWrite
from everyfault.application.selection import case_selection
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import (
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_risks,
    list_verdicts,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

REJECTION = "rejected-write@Produce#1"
OUTBOX = build_command("outbox.py", "{work_dir}/outbox.db")
OPTIONS = {"real_brokers": 1, "output_topic": "events", "setup": [*OUTBOX, "fill"]}


@pytest.fixture(autouse=True)
def _omit_other_default_cases(monkeypatch):
    """Naming the case in ``faults`` would change its verdict."""
    monkeypatch.setattr(case_selection, "FAULTS", [RejectedWrite])


def test_service_that_drops_a_rejected_row_has_no_caller_and_has_not_stalled():
    report = every_fault([*OUTBOX, "ignore-errors", "wait"], service=True, quiet_time=2, **OPTIONS)

    assert list_verdicts(report)[REJECTION] == "lost 3/3", report
    assert "every-fault restarted it" not in str(report)


@pytest.mark.parametrize(
    ("step", "verdict", "risks"),
    [
        ("ignore-errors", "lost 3/3", []),
        ("print-errors", "lost", ["failed-write"]),
        ("exit-at-errors", "ok", []),
        ("keep-failed", "ok", []),
    ],
)
def test_command_must_report_a_failed_write_or_deliver_it_later(step, verdict, risks):
    report = every_fault([*OUTBOX, step], **OPTIONS)
    assert (list_verdicts(report), list(list_risks(report))) == ({REJECTION: verdict}, risks), report
    assert report.failing_risks == report.risks


def test_service_that_has_committed_all_is_restarted_before_a_record_is_lost():
    report = every_fault([*OUTBOX, "relay"], output_topic="events", faults=REJECTION, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {REJECTION: "ok"}, report
    assert "--quiet-time" in find_warning(report, "only after a restart")
