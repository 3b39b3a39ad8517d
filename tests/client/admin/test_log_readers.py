"""Tests how registrations and topics are read from the metadata log."""

from uuid import UUID

import pytest

from kafkaproto.client import ClientError, registrations
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.registrations import Registrations
from kafkaproto.client.topic_log import read_topic_states
from kafkaproto.client.topic_states import TopicState
from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
    FenceBrokerRecord,
    NoOpRecord,
    RegisterBrokerRecord,
    RegisterControllerRecord,
    RemoveTopicRecord,
    TopicRecord,
    UnfenceBrokerRecord,
    UnregisterBrokerRecord,
)
from kafkaproto.protocol.prefixes import METADATA_FRAME_VERSION
from kafkaproto.records import Record
from kafkaproto.records.batch_builder import encode_batch
from tests.support.client.scripted_cluster import BROKER_ID, EPOCH, LEADER, LEADER_ID

TOPIC_ID = UUID(int=7)
TOPIC = TopicRecord(name="orders", topic_id=TOPIC_ID)

# The values of BrokerRegistrationChangeRecord.fenced.
FENCE = 1
UNFENCE = -1
NO_CHANGE = 0


def write_truncated_record(cluster, record_class):
    """Replace the log with one record that ends after its type and version."""
    version = 0
    value = bytes([METADATA_FRAME_VERSION, record_class.schema().api_key, version])
    cluster.batches = [encode_batch([Record(value)], base_offset=0, leader_epoch=EPOCH)]
    cluster.high_watermark = 1


async def read_registrations(cluster):
    return await registrations.read_registrations(
        cluster.make_client(LEADER, client_class=MetadataObserver), Registrations()
    )


async def read_topics(cluster, offset):
    """Return the topics that existed before ``offset``, and those that have existed since, each by name."""
    return await read_topic_states(cluster.make_client(LEADER, client_class=MetadataObserver), [TOPIC.name], offset)


@pytest.mark.parametrize(
    ("was_fenced", "record", "is_fenced"),
    [
        (False, BrokerRegistrationChangeRecord(broker_id=BROKER_ID, fenced=FENCE), True),
        (True, BrokerRegistrationChangeRecord(broker_id=BROKER_ID, fenced=UNFENCE), False),
        (True, BrokerRegistrationChangeRecord(broker_id=BROKER_ID, fenced=NO_CHANGE), True),
        (False, FenceBrokerRecord(id=BROKER_ID), True),
        (True, UnfenceBrokerRecord(id=BROKER_ID), False),
    ],
)
def test_registration_follows_fencing_records(was_fenced, record, is_fenced):
    state = Registrations()
    state.apply(RegisterBrokerRecord(broker_id=BROKER_ID, fenced=was_fenced))
    state.apply(record)
    assert state.brokers[BROKER_ID].fenced is is_fenced


async def test_unregistered_broker_is_removed_and_remembered(cluster):
    cluster.commit(RegisterBrokerRecord(broker_id=BROKER_ID), UnregisterBrokerRecord(broker_id=BROKER_ID))
    assert await read_registrations(cluster) == Registrations(
        end_offset=2, epoch=EPOCH, unregistered_brokers={BROKER_ID}
    )


async def test_registrations_are_loaded_from_a_snapshot(cluster):
    registration = RegisterControllerRecord(controller_id=LEADER_ID)
    cluster.commit(registration)
    cluster.take_snapshot()
    state = await read_registrations(cluster)
    assert state.controllers == {LEADER_ID: registration}


@pytest.mark.parametrize("record_class", [RegisterBrokerRecord, TopicRecord])
async def test_registration_reader_skips_invalid_brokers_and_unrelated_records(cluster, record_class):
    write_truncated_record(cluster, record_class)
    assert await read_registrations(cluster) == Registrations(end_offset=1, epoch=EPOCH)


async def test_registration_reader_rejects_an_invalid_controller(cluster):
    write_truncated_record(cluster, RegisterControllerRecord)
    with pytest.raises(ClientError, match="invalid metadata log after offset 0"):
        await read_registrations(cluster)


async def test_topic_reader_skips_unrelated_records(cluster):
    write_truncated_record(cluster, RegisterControllerRecord)
    before, after = await read_topics(cluster, offset=0)
    assert before == after == {}


async def test_topic_reader_rejects_an_invalid_topic(cluster):
    write_truncated_record(cluster, TopicRecord)
    with pytest.raises(ClientError, match="invalid metadata log"):
        await read_topics(cluster, offset=0)


async def test_topic_created_at_the_offset_is_only_in_the_later_state(cluster):
    cluster.commit(TOPIC, NoOpRecord())
    before, after = await read_topics(cluster, offset=0)
    assert before == {}
    assert after == {TOPIC.name: TopicState(TOPIC_ID)}


async def test_topic_deleted_before_the_offset_is_in_neither_state(cluster):
    cluster.commit(TOPIC, RemoveTopicRecord(topic_id=TOPIC_ID))
    before, after = await read_topics(cluster, offset=cluster.high_watermark)
    assert before == after == {}
