"""``every-fault --real-brokers`` on real applications.

`make long NAME=delivery-test` runs more of them, with all their cases.
"""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

import mockcontroller
from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import (
    CLIENT_PROGRAMS,
    TRANSACTIONAL_RELAY,
    find_warning,
    list_verdicts,
    write_orders,
)
from tests.everyfault.interop.example_service import LOSSY_SERVICE, MASKS, copy_examples
from tests.support.docs.console import PATH, Session, parse_steps
from tests.support.docs.pages import Reader, find_files
from tests.support.paths import ROOT

pytestmark = pytest.mark.usefixtures("newest_kafka")

PRODUCER = [sys.executable, str(CLIENT_PROGRAMS / "confluent_producer.py"), "{bootstrap_server}", "{output_topic}"]
CONSUMER = [
    *(sys.executable, str(Path(__file__).with_name("delivery_consumer.py"))),
    *("{bootstrap_server}", "{input_topic}", "{group}"),
]
AUTO_COMMIT_RELAY = [sys.executable, str(Path(__file__).with_name("auto_commit_relay.py")), *TRANSACTIONAL_RELAY[2:]]
WITHOUT_TIME = " .*"
BELOW_SESSION_TIMEOUT_S = 30
"""A rerun hangs at this timeout if it must wait for the session or the transaction of the killed process."""


def read_page(name, port):
    return (ROOT / name).read_text("utf-8").replace(":9092", f":{port}")


@pytest.mark.timeout(1200)
def test_guide_takes_a_faulty_service_to_a_right_one(tmp_path):
    port = reserve_port()
    page = read_page("docs/guides/testing/delivery.md", port)
    before, first_line, second_line, after = re.split(r"```text\n(.*\n)(.*\n)```", page)
    service = tmp_path / "billing.py"
    copy_examples(tmp_path, port)
    with Session(tmp_path, MASKS) as session:
        Reader(tmp_path, session).read(before)
        service.write_text(service.read_text().replace(second_line + first_line, first_line + second_line))
        Reader(tmp_path, session).read(after)
        Reader(tmp_path, session).read(read_page("docs/guides/testing/input-and-frameworks.md", port))


def test_example_prints_what_the_start_page_shows(tmp_path):
    port = reserve_port()
    copy_examples(tmp_path / "examples", port)

    with Session(tmp_path, MASKS) as session:
        session.check(*parse_steps(find_files(read_page("docs/start/every-fault.md", port))["verdict.txt"]))


def run_workflow(directory, source):
    """Run the steps of the guide's workflow that test a service, as the shell of GitHub Actions would."""
    port = reserve_port()
    copy_examples(directory, port)
    (directory / "billing.py").write_text(source.replace(":9092", f":{port}"))
    workflow = find_files(read_page("docs/guides/testing/delivery.md", port))[".github/workflows/delivery.yml"]
    _, *scripts = re.findall(r"run: \|\n((?: {10}.*\n)+)", workflow)
    assert "shell: bash" in workflow
    command = ["bash", "-eo", "pipefail", "-c", "".join(scripts)]
    environment = {**os.environ, "PATH": PATH}
    return subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.timeout(1200)
def test_workflow_passes_a_correct_service_and_shows_its_risk(tmp_path):
    commit, write = LOSSY_SERVICE.splitlines(keepends=True)[-2:]
    # The service stops at a record that is not JSON.
    source = LOSSY_SERVICE.replace(commit + write, f'    __import__("json").loads(order.value())\n{write}{commit}')

    process = run_workflow(tmp_path, source)

    assert process.returncode == 0, process.stdout + process.stderr
    first, *_, totals, warning = process.stdout.splitlines()
    assert first == "The application passes with 1 risk: bad-record."
    assert totals.endswith("none wrong, 1 risk")
    assert warning.startswith("::warning::risk bad-record: ")
    assert len(warning) < 500
    assert 'failures="0"' in (tmp_path / "reports/delivery.xml").read_text("utf-8")


@pytest.mark.timeout(1200)
def test_workflow_fails_the_faulty_service_and_explains_its_cause_once_in_the_last_screen(tmp_path):
    process = run_workflow(tmp_path, LOSSY_SERVICE)

    rows = [line[start : start + 120] for line in process.stdout.splitlines() for start in range(0, len(line) + 1, 120)]
    # The shell's prompt takes the last of the 24 rows.
    screen = "\n".join(rows[-23:])
    cause = "offsets are committed before the output is acknowledged"
    assert process.returncode == 1
    assert process.stdout.count(cause) == 1, process.stdout
    assert [text for text in ("The application loses records in ", "1 lost: ", cause) if text not in screen] == []
    assert "cimpl.KafkaException" in (tmp_path / "reports/delivery.xml").read_text("utf-8")


def test_duplicate_of_a_retry_is_wrong_and_that_of_a_rerun_is_not():
    faults = "drop=before@Produce#1,drop=after@Produce#1,crash=after@Produce#1"
    options = ["--real-brokers", "1", "--exactly-once", "--faults", faults, "--format", "json"]

    process = run_every_fault(*options, "--", *PRODUCER, "default")

    cases = json.loads(process.stdout)["cases"]
    assert [(case["outcome"], case["wrong"]) for case in cases] == [("same", 0), ("duplicated", 3), ("duplicated", 0)]
    assert process.returncode == 1


def test_transactional_relay_survives_moves_and_crashes():
    faults = "move@Produce#1,move@TxnOffsetCommit#1,move@EndTxn#1,crash@EndTxn#2"

    report = every_fault(
        TRANSACTIONAL_RELAY, real_brokers=2, exactly_once=True, faults=faults, timeout=BELOW_SESSION_TIMEOUT_S
    )

    assert list(list_verdicts(report).values()) == ["ok"] * 5, report
    at_faults = [line for result in report.results for line in result.delivery.timeline if line.endswith("<- move")]
    assert {line.split()[0]: line.split()[-3] for line in at_faults} == {
        "Produce#1": "NOT_LEADER_OR_FOLLOWER",
        "TxnOffsetCommit#1": "NOT_COORDINATOR",
        "EndTxn#1": "NOT_COORDINATOR",
    }


@pytest.mark.parametrize("setting", ["group.protocol=consumer", "group.instance.id=static"])
def test_lines_of_a_crashed_consumer_are_judged_together(tmp_path, setting):
    (tmp_path / "orders.txt").write_text("pear\nfig\nplum\n")

    report = every_fault(
        [*CONSUMER, setting],
        real_brokers=1,
        input=tmp_path / "orders.txt",
        compare_pattern=WITHOUT_TIME,
        faults="crash@OffsetCommit#3",
        timeout=BELOW_SESSION_TIMEOUT_S,
    )

    assert report.record_count == 3
    assert list(list_verdicts(report).values()) == ["duplicated", "ok"], report


def test_output_that_varies_is_judged_by_its_ids(tmp_path):
    report = every_fault(CONSUMER, real_brokers=1, input=write_orders(tmp_path), faults="crash@OffsetCommit#3")

    assert list(list_verdicts(report).values()) == ["duplicated", "ok"], report
    assert "the other text was not compared" in find_warning(report, "differ in the lines")
    assert [risk.code for risk in report.failing_risks] == ["printed-lines"]


def test_output_that_varies_without_ids_is_rejected_with_a_remedy(tmp_path):
    (tmp_path / "orders.txt").write_text("pear\n" * 3)

    with pytest.raises(BaselineFailedError, match=r"(?s)two runs had different output.*--compare-pattern"):
        every_fault(CONSUMER, real_brokers=1, input=tmp_path / "orders.txt", faults="crash@OffsetCommit#3")


def test_restarts_are_bounded_and_a_hang_runs_once():
    faults = "error=INVALID_RECORD times=2@Produce#1,error=INVALID_RECORD times=99@Produce#1,hold@Produce#1"

    report = every_fault([*PRODUCER, "default"], real_brokers=1, faults=faults, restarts=2, timeout=8)

    recovered, failed, hung = report.results
    assert (recovered.right, recovered.exit) == (True, 0)
    assert (failed.shown, failed.delivery.restarts) == ("failed 3/3", 2)
    assert hung.shown == "hung 1/1"
    assert shlex.split(report.commands[hung.name])[1:5] == ["--faults", "hold@Produce#1", "--real-brokers", "1"]


def test_run_in_which_no_fault_triggers_exits_with_2():
    process = run_every_fault("--real-brokers", "1", "--faults", "crash=after@Produce#99", "--", *PRODUCER, "safe")

    assert "not-met" in process.stdout
    assert "no fault triggered" in process.stderr
    assert process.returncode == 2


def test_crashed_broker_is_back_for_the_next_case_and_a_setup_fills_each_input():
    feed = [*PRODUCER[:-1], "{input_topic}", "safe"]

    report = every_fault(
        CONSUMER,
        real_brokers=2,
        setup=feed,
        input="/dev/null",
        compare_pattern=WITHOUT_TIME,
        faults="broker-crash@Fetch#1,move@OffsetCommit#2",
        broker_session_timeout_ms=3000,
    )

    assert report.record_count == 20
    assert [(result.right, result.is_counted) for result in report.results] == [(True, True)] * 2, report


def test_loss_by_auto_commit_is_found_although_the_input_is_short():
    report = mockcontroller.every_fault(AUTO_COMMIT_RELAY, real_brokers=1, faults="crash=before@Produce#1")

    assert list_verdicts(report) == {"crash=before@Produce#1": "lost 3/3"}


def test_loss_by_auto_commit_is_found_although_the_held_write_is_retried_on_a_new_connection():
    relay = [*AUTO_COMMIT_RELAY, "request.timeout.ms=1000", "socket.timeout.ms=1000"]

    (result,) = every_fault(relay, real_brokers=1, faults="crash=before@Produce#1").results

    assert result.shown == "lost 3/3"
    assert "the application is killed" in result.delivery.timeline
    # A connection begins with ApiVersions.
    held = [
        request["offset"] for request in result.requests if request["api"] == "Produce" and request["errors"] is None
    ]
    assert any(
        request["api"] == "ApiVersions" and held[0] < request["offset"] < held[-1] for request in result.requests
    )


def test_crash_kills_a_child_in_another_process_group():
    relay = [sys.executable, str(CLIENT_PROGRAMS / "confluent_relay.py"), *TRANSACTIONAL_RELAY[2:], "commit-first"]

    report = every_fault(
        ["sh", "-c", 'timeout 60 "$@"; exit $?', "sh", *relay], real_brokers=1, faults="crash=before@Produce#1"
    )

    assert list_verdicts(report) == {"crash=before@Produce#1": "lost 3/3"}


def test_application_that_survives_its_crash_gets_no_verdict():
    # The timeout ends the survivor.
    detached = ["sh", "-c", 'setsid -w timeout 10 "$@"; exit $?', "sh", *PRODUCER, "safe"]

    with pytest.raises(BaselineFailedError, match="still sends requests after a crash"):
        every_fault(detached, real_brokers=1, faults="crash=before@Produce#1")
