"""An error of every-fault hits the request that its case names, although other requests cannot carry that error."""

import pytest

from everyfault.report.sentences import describe_result
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server, read_metadata
from tests.support.mocks.requests import send

ERROR = "error=LEADER_NOT_AVAILABLE"


def build_client(attempts):
    """Return a client that lists all topics, tries ``attempts`` times to read t, and reads u without a check."""

    def read_topics(mock):
        send(get_server(mock), "Metadata", version=9, topics=None)
        assert any(read_metadata(mock, "t").topics[0].error_code == ErrorCode.NONE for _ in range(attempts))
        read_metadata(mock, "u")

    return read_topics


def run_cases(faults, *, attempts):
    report = every_fault(build_client(attempts), faults=faults, topic=["t", "u"], **BROKER_OPTIONS)
    return {result.name: result for result in report.results}


def test_an_error_hits_the_request_that_its_case_names():
    results = run_cases(ERROR, attempts=1)

    assert {name: result.outcome.shown for name, result in results.items()} == {
        f"{ERROR}@Metadata#1": "not-met",
        f"{ERROR}@Metadata#2": "clean-failure",
        f"{ERROR}@Metadata#3": "ok",
    }
    assert "named no item that can carry the error" in describe_result(results[f"{ERROR}@Metadata#1"])


def test_the_name_of_a_wrong_case_repeats_it():
    (result,) = run_cases(f"{ERROR}@Metadata#2", attempts=1).values()
    assert not result.right


@pytest.mark.extended
def test_a_client_that_retries_is_wrong_only_if_the_error_outlasts_its_attempts():
    results = run_cases(f"{ERROR},{ERROR} times=2@Metadata#2", attempts=2)
    assert [name for name, result in results.items() if not result.right] == [f"{ERROR} times=2@Metadata#2"]
