"""The fault set ``broker-errors`` of every-fault injects the transient errors of a broker.

A case is named ``FAULT@API#N``, for the Nth request of that API. ``report.wrong`` has the cases that the client failed.
A topic is given as ``NAME:PARTITIONS:REPLICAS``, and both counts default to 1.
"""

from everyfault.cases.broker_apis import TRANSIENT_ERRORS
from everyfault.cases.fault_specs import DEFAULT_FAULTS, build_cases
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import BaselineRequest, Point
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from mockcontroller.options.api_names import api_keys
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server, list_offset
from tests.support.mocks.requests import send


def test_each_api_gets_its_own_transient_error():
    def read_without_retries(mock):
        coordinator = send(get_server(mock), "FindCoordinator", version=3, key="g")
        assert coordinator.error_code == ErrorCode.NONE
        offsets = send(get_server(mock, coordinator.node_id), "OffsetFetch", version=7, group_id="g", topics=None)
        assert offsets.error_code == ErrorCode.NONE
        assert list_offset(mock) == ErrorCode.NONE

    report = every_fault(read_without_retries, faults="broker-errors", topic=["t:1:3"], **BROKER_OPTIONS)
    assert [result.name for result in report.wrong] == [
        "error=COORDINATOR_NOT_AVAILABLE@FindCoordinator#1",
        "error=NOT_COORDINATOR@OffsetFetch#1",
        "error=NOT_LEADER_OR_FOLLOWER@ListOffsets#1",
    ]


def test_pairs_of_faults_inject_an_error_only_at_an_api_that_has_one():
    """Metadata has no transient error. The sample is larger than the number of possible pairs."""
    requests = [BaselineRequest(Point(api, nth=1), refusal=None, at_broker=True) for api in ("Metadata", "OffsetFetch")]
    cases = build_cases(f"{DEFAULT_FAULTS},broker-errors", requests)

    pairs = sample_pairs(cases, count=1000, seed=1)

    injections = [injection for pair in pairs for injection in pair]
    assert {injection.point.api for injection in injections if "error" in injection.words} == {"OffsetFetch"}


def test_transient_errors_are_listed_only_for_known_apis():
    assert TRANSIENT_ERRORS.keys() <= api_keys().keys()
