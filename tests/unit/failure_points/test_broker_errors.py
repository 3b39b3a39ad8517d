"""The faults of ``broker-errors``."""

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from mockcontroller.failure_points.broker_apis import TRANSIENT_ERRORS
from mockcontroller.failure_points.points import DEFAULT_FAULTS, BaselineRequest, Point, build_cases, sample_pairs
from mockcontroller.options.api_names import api_keys
from tests.unit.broker_role.requests import send
from tests.unit.command.every_fault_runs import run_every_fault
from tests.unit.failure_points.broker_clients import BROKER_OPTIONS, get_server, list_offset


def test_each_request_gets_the_error_that_fits():
    def read(mock):
        coordinator = send(get_server(mock), "FindCoordinator", version=3, key="g")
        assert coordinator.error_code == ErrorCode.NONE
        offsets = send(get_server(mock, coordinator.node_id), "OffsetFetch", version=7, group_id="g", topics=None)
        assert offsets.error_code == ErrorCode.NONE
        assert list_offset(mock) == ErrorCode.NONE

    report = every_fault(read, faults="broker-errors", topic=["t:1:3"], **BROKER_OPTIONS)
    assert [result.name for result in report.wrong] == [
        "error=COORDINATOR_NOT_AVAILABLE@FindCoordinator#1",
        "error=NOT_COORDINATOR@OffsetFetch#1",
        "error=NOT_LEADER_OR_FOLLOWER@ListOffsets#1",
    ]


def test_pairs_of_faults_keep_an_error_at_its_api():
    requests = [BaselineRequest(Point(api, nth=1), refusal=None, at_broker=True) for api in ("Metadata", "OffsetFetch")]
    cases = build_cases(f"{DEFAULT_FAULTS},broker-errors", requests)

    pairs = sample_pairs(cases, count=1000, seed=1)

    injections = [injection for pair in pairs for injection in pair]
    assert {injection.point.api for injection in injections if "error" in injection.words} == {"OffsetFetch"}


def test_the_table_names_known_apis():
    assert TRANSIENT_ERRORS.keys() <= api_keys().keys()


def test_the_help_omits_real_brokers():
    assert "  --real-broker" not in run_every_fault("--help").stdout
