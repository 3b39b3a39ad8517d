"""How ``every-fault`` creates, fills and chooses the topics of a service with fixed names."""

import json
import sys

import pytest

from mockcontroller import every_fault
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import (
    RETRIED_WRITE,
    SERVICE_FLAGS,
    SERVICE_OPTIONS,
    build_command,
    find_warning,
    list_risks,
    list_verdicts,
)

pytestmark = pytest.mark.usefixtures("newest_kafka")

BILLING = build_command("billing_service.py")
FROM_LATEST = [*BILLING, "--consumer=auto.offset.reset=latest"]
LOG_PARTITION_COUNT = """
import sys
from confluent_kafka.admin import AdminClient

admin = AdminClient({"bootstrap.servers": sys.argv[1]})
with open(sys.argv[2], "a") as log:
    print(len(admin.list_topics().topics["orders"].partitions), file=log)
"""


def test_each_named_input_is_filled_and_each_named_output_is_judged():
    topics = ["--input-topic", "returns", "--output-topic", "invoices", "--output-topic", "credits"]
    options = [*SERVICE_FLAGS, *topics, "--faults", "drop=after@Produce#40", "--format", "json"]

    process = run_every_fault(*options, "--", *BILLING, "--route=returns=credits")

    assert process.returncode == 0, process.stdout + process.stderr
    report = json.loads(process.stdout)
    coverage = report["coverage"]
    assert (coverage["input"], coverage["fetched"], coverage["output"]) == (40, 40, 40)
    assert sorted(coverage["judged_topics"]) == ["credits", "invoices"]
    assert [case["outcome"] for case in report["cases"]] == ["duplicated"]


def test_topic_that_varies_is_named_and_not_judged():
    report = every_fault([*BILLING, "--traces"], faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert (report.coverage.judged_topics, report.coverage.other_topics) == (["invoices"], ["traces"])
    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report
    assert "do not agree" in find_warning(report, "topic traces is not judged")


def test_fixed_group_that_starts_at_latest_gets_committed_offsets_and_a_risk():
    report = every_fault(FROM_LATEST, faults="crash=after@Produce#1", **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert list_verdicts(report) == {"crash=after@Produce#1": "duplicated"}, report
    assert "committed for group billing" in list_risks(report)["latest"].message


def test_random_group_that_starts_at_latest_gets_its_input_late():
    report = every_fault([*FROM_LATEST, "--random-group"], faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report
    assert "written after its first Fetch" in list_risks(report)["latest"].message


def test_declared_topic_keeps_its_partitions_in_each_run(tmp_path):
    log = tmp_path / "partition-counts"
    setup = [sys.executable, "-c", LOG_PARTITION_COUNT, "{bootstrap_server}", str(log)]

    report = every_fault(BILLING, topic=["orders:3"], setup=setup, faults=RETRIED_WRITE, **SERVICE_OPTIONS)

    assert log.read_text().split() == ["3", "3", "3"]
    assert report.record_count == 20
    assert list_verdicts(report) == {RETRIED_WRITE: "ok"}, report
