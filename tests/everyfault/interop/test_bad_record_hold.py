"""The case ``bad-record`` holds the writes, and so finds a commit that passes unwritten records."""

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts, write_orders
from tests.everyfault.long_forms.relay_defects import name_case

pytestmark = pytest.mark.usefixtures("newest_kafka")

BAD_RECORD = name_case("bad-record")
CRASH_AT_WRITE = {"http": "crash-in-call@Http#1", "kafka": "crash=before@Produce#1"}


def judge(directory, output, *arguments):
    faults = f"bad-record,{CRASH_AT_WRITE[output]}"
    if output == "http":
        address = f"127.0.0.1:{reserve_port()}"
        arguments = (*arguments, "--url", f"http://{address}/invoices")
        options = {"output_http": address}
    else:
        options = {"output_topic": ["invoices"]}
    command = build_command("collecting_service.py", *arguments)
    return every_fault(command, input=write_orders(directory), faults=faults, **SERVICE_OPTIONS, **options)


def list_unseen(report):
    return [line for line in report.coverage.not_tried if "a commit at a bad record" in line]


@pytest.mark.parametrize("output", CRASH_AT_WRITE)
def test_commit_of_a_skipped_record_loses_its_batch_only_at_a_bad_record(tmp_path, output):
    report = judge(tmp_path, output, "--commit-skipped")

    assert list_verdicts(report) == {BAD_RECORD: "lost 3/3", CRASH_AT_WRITE[output]: "ok"}, report
    assert "by the commit of a bad record" in report.wrong[0].delivery.cause


@pytest.mark.parametrize("output", CRASH_AT_WRITE)
def test_service_that_commits_a_skipped_record_with_its_batch_passes(tmp_path, output):
    report = judge(tmp_path, output)

    assert list_verdicts(report) == {BAD_RECORD: "ok", CRASH_AT_WRITE[output]: "ok"}, report
    assert (report.risks, list_unseen(report)) == ([], []), report
