"""Real consumers get the faults of a Fetch, and lose nothing, at brokers that create fetch sessions."""

import subprocess
from pathlib import Path

import pytest

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command, list_verdicts
from tests.support.real_kafka.nodes import wait_until
from tests.support.real_kafka.proxy_clients import TIMEOUT_S, build_settings, consume, list_requests, produce
from tests.support.releases import NEWEST

pytestmark = pytest.mark.usefixtures("newest_kafka")

SLOTS = "max.incremental.fetch.session.cache.slots"
JAVA_SERVICE = Path(__file__).with_name("delivery_programs") / "BillingService.java"
PYTHON_SERVICES = {"kafka-python": "kafka_python_service.py", "librdkafka": "billing_service.py"}


@pytest.fixture
def build_service(kafka_tools, client):
    def build(servers):
        if client in PYTHON_SERVICES:
            return build_command(PYTHON_SERVICES[client], servers=servers)
        tools = kafka_tools(NEWEST)
        return [str(tools.java), "-cp", tools.distribution.classpath, str(JAVA_SERVICE), servers]

    return build


def is_in_session(mock):
    return any(request.body.session_epoch > 0 for request in list_requests(mock, "Fetch"))


# librdkafka asks for no sessions.
@pytest.mark.parametrize("client", ["java", "kafka-python"])
def test_consumer_leaves_its_session_for_a_partition_error_and_then_opens_another(make_mock_controller, build_service):
    mock = make_mock_controller(
        real_brokers=1,
        proxy_brokers=True,
        topic=["orders", "invoices"],
        real_broker_property=[f"{SLOTS}=1000", "group.initial.rebalance.delay.ms=0"],
    )
    settings = build_settings(mock)
    produce(settings, "orders", [b"first"])

    with subprocess.Popen(build_service(mock.bootstrap_server), env=java_environment()) as service:
        try:
            wait_until(lambda: is_in_session(mock), "the first session")
            mock.fault("Fetch error=NOT_LEADER_OR_FOLLOWER times=2").wait(TIMEOUT_S, hits=2)
            mock.clear()
            wait_until(lambda: is_in_session(mock), "the second session")
            produce(settings, "orders", [b"second"])

            assert consume(settings, "invoices", 2) == [b"invoice for first", b"invoice for second"]
        finally:
            service.kill()


@pytest.mark.timeout(900)
@pytest.mark.parametrize("client", ["java", "kafka-python", "librdkafka"])
def test_correct_service_passes_the_faults_of_a_fetch(build_service):
    faults = [
        "error=NOT_LEADER_OR_FOLLOWER@Fetch#1",
        "error=NOT_LEADER_OR_FOLLOWER@Fetch#4",
        "error=FETCH_SESSION_ID_NOT_FOUND@Fetch#4",
        "drop=after@Fetch#4",
        "move@Fetch#4",
    ]
    options = {**SERVICE_OPTIONS, "real_brokers": 2}

    report = every_fault(build_service("{bootstrap_server}"), faults=",".join(faults), **options)

    assert list_verdicts(report) == dict.fromkeys(faults, "ok"), report
    assert all(result.delivery.triggered for result in report.results), report
    assert report.record_count == 20
