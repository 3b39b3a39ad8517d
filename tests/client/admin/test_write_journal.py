"""Tests the record of the state-changing requests that a program has sent."""

from kafkaproto.client.write_journal import find_written_api, record_request, record_writes
from kafkaproto.messages import CreateTopicsRequest, DeleteTopicsRequest, UnregisterBrokerResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import BROKER_ID, LEADER


async def test_sent_change_is_recorded_once(cluster):
    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, UnregisterBrokerResponse())
    admin = cluster.make_client(LEADER)
    apis = []
    with record_writes(apis):
        await admin.unregister_broker(BROKER_ID)
        await admin.unregister_broker(BROKER_ID)
    assert apis == ["UnregisterBroker"]


def test_recording_ends_with_its_context():
    apis = []
    with record_writes(apis):
        record_request(CreateTopicsRequest())
    record_request(DeleteTopicsRequest())
    assert apis == ["CreateTopics"]


def test_dry_run_is_not_a_change():
    assert find_written_api(CreateTopicsRequest(validate_only=True)) is None
