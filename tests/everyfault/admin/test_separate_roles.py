"""every-fault judges a client on a cluster of separate controllers and brokers."""

import pytest

from everyfault.cases.outcomes import Outcome
from kafkaproto.client.blocking import AdminClient
from mockcontroller import every_fault
from tests.support.mocks.layouts import separate_roles
from tests.support.mocks.requests import send

OPTIONS = {
    "nodes": separate_roles(),
    "topic": "t",
    "broker_session_timeout_ms": 100,
    "controller_quorum_fetch_timeout_ms": 20,
}


def test_a_client_that_retries_passes_the_loss_of_the_leader():
    def set_retention(mock):
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            admin.alter_configs("t", {"retention.ms": "5"})

    faults = "kill@IncrementalAlterConfigs,elect@IncrementalAlterConfigs"
    report = every_fault(set_retention, faults=faults, **OPTIONS)
    assert report.changes_state
    assert [result.outcome for result in report.results] == [Outcome.SAME] * 2


@pytest.mark.extended
def test_offline_partitions_are_moved_to_a_broker_to_find_the_cause_of_a_failure():
    def ask_first_broker(mock):
        server, *_ = mock.bootstrap_server.split(",")
        send(server, "Metadata", version=9, topics=None)

    report = every_fault(ask_first_broker, faults="kill=11@Metadata", **OPTIONS)
    assert [result.outcome for result in report.wrong] == [Outcome.CLEAN_FAILURE]
