"""Builds CreateTopics requests, and decodes their forwarded responses."""

from kafkaproto import messages
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from tests.mock.faults.raw_exchange import CODEC

CREATE_TOPICS_VERSION = 7


def build_creation(*names):
    topics = [CreatableTopic(name=name, num_partitions=1, replication_factor=1) for name in names]
    return messages.CreateTopicsRequest(topics=topics, timeout_ms=1000)


def decode_inner_response(envelope):
    return CODEC.decode_response(with_length(envelope.response_data), ApiKey.CREATE_TOPICS, CREATE_TOPICS_VERSION).body
