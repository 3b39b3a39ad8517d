"""With ``--compare-output``, every-fault judges a client that changes no state by its output.

A topic is given as ``NAME:PARTITIONS:REPLICAS``, and both counts default to 1.
``report.wrong`` has the cases that the client failed.
"""

import itertools
import json
from contextlib import suppress

import pytest

from everyfault.cases.errors import BaselineFailedError
from everyfault.cases.outcomes import Outcome
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server, list_offset, read_metadata
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.controller_clients import CLIENT_COMMAND
from tests.support.mocks.requests import send

KILLED_ID = 3000
"""The leader of the three nodes, which ``kill`` crashes."""
ARGUMENTS = ("--faults", "delay=0.001,drop=before", "--", *CLIENT_COMMAND)


@pytest.mark.extended
def test_command_that_hides_a_failure_passes_with_a_notice_if_the_comparison_is_off(tmp_path):
    plain = run_every_fault("--no-compare-output", "--html", str(tmp_path / "page.html"), *ARGUMENTS)
    assert plain.returncode == 0
    assert "only the exit code was judged" in plain.stdout
    assert "only the exit code was judged" in (tmp_path / "page.html").read_text()


@pytest.mark.extended
def test_compare_output_finds_a_command_that_hides_a_failure():
    report = json.loads(run_every_fault("--compare-output", "--format", "json", *ARGUMENTS).stdout)
    assert report["judged"] == ["exit-code", "output"]
    assert [case["outcome"] for case in report["cases"]] == ["same", "wrong-output"]


def test_an_empty_result_for_an_offline_partition_is_wrong():
    def list_and_ignore_errors(mock):
        with suppress(Exception):
            return [list_offset(mock)]
        return []

    report = every_fault(
        list_and_ignore_errors, faults="kill@ListOffsets", compare_output=True, topic=["t"], **BROKER_OPTIONS
    )
    assert [result.outcome for result in report.wrong] == [Outcome.WRONG_OUTPUT]
    # Without the fault, `list_offset` returns the error code 0.
    assert report.wrong[0].difference == ["unexpected output: []", "missing output: [0]"]


def test_rerun_that_reaches_no_broker_does_not_excuse_wrong_output():
    def list_and_ignore_errors(mock):
        with suppress(Exception):
            response = send(get_server(mock, node_id=KILLED_ID), "Metadata", version=9, topics=None)
            return [topic.name for topic in response.topics]
        return []

    report = every_fault(list_and_ignore_errors, faults="kill", compare_output=True, topic=["t:3:3"], **BROKER_OPTIONS)
    assert [result.outcome for result in report.wrong] == [Outcome.WRONG_OUTPUT]


def test_a_client_may_send_fewer_requests_to_a_degraded_cluster():
    def check_health(mock):
        read_metadata(mock, "t")
        if KILLED_ID not in mock.nodes:
            return "degraded"
        send(get_server(mock), "ListGroups", version=4)
        return "healthy"

    report = every_fault(check_health, faults="kill@Metadata", compare_output=True, topic=["t:3:3"], **BROKER_OPTIONS)
    assert report.wrong == []


def test_the_report_says_if_there_was_no_output_to_compare():
    def describe(mock):
        read_metadata(mock)

    report = every_fault(describe, faults="delay=0.001", compare_output=True, **BROKER_OPTIONS)
    assert report.judged == ["exit-code"]
    assert "prints or returns nothing" in str(report)


def test_comparison_ignores_ports_varying_numbers_and_a_new_leader():
    durations = itertools.count()

    def describe(mock):
        ports = [broker.port for broker in read_metadata(mock).brokers]
        return f"{ports}\nleader {mock.active_id}\ntook {next(durations)} ms"

    assert every_fault(describe, faults="elect", compare_output=True, **BROKER_OPTIONS).wrong == []


def test_output_that_differs_without_faults_is_rejected():
    varying_texts = iter("ab")

    def describe(mock):
        return read_metadata(mock).cluster_id, next(varying_texts)

    with pytest.raises(BaselineFailedError, match="two runs had different output"):
        every_fault(describe, compare_output=True, **BROKER_OPTIONS)
