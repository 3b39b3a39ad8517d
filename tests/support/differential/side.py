"""One side of a differential test: a connection to the real node or to the mock."""

from __future__ import annotations

import socket
import struct
import uuid
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages import (
    BrokerRegistrationRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    DescribeQuorumRequest,
    DescribeQuorumResponse,
    EnvelopeRequest,
    EnvelopeResponse,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from tests.support.differential.responses import CLOSED, Response, is_closed, normalize
from tests.support.differential.steps import NO_DIRECTORY, NO_EPOCH, NODE_ID, Step, View
from tests.support.real_kafka.kafka_frames import exchange, receive_exactly
from tests.support.real_kafka.nodes import CLUSTER_ID

RESPONSE_TIMEOUT_S = 30.0
HANG_TIMEOUT_S = 5.0
CORRELATION_ID = 7
_REQUEST_VERSION_BYTES = slice(6, 8)
_API_VERSIONS_ERROR_BYTES = slice(8, 10)


class Leadership(NamedTuple):
    """A node's role in the quorum, according to DescribeQuorum."""

    epoch: int
    """NO_EPOCH if the node is not the leader."""
    directory_id: uuid.UUID
    """Zero at kraft.version 0."""


class Side:
    """The connection to the real node or the mock, and the state that its responses have shown."""

    def __init__(self, name: str, host: str, port: int, *other_ports: int) -> None:
        """Read the node's directory id at ``port``. Its ``other_ports`` are only masked in responses."""
        self.name = name
        self.host = host
        self.port = port
        self._ports = port, *other_ports
        self.view = View(CLUSTER_ID)
        self.features_epoch = NO_EPOCH
        self._connection: socket.socket | None = None
        self.last_frame = b""
        self.view.directory_id = self.read_leadership().directory_id

    def read_leadership(self) -> Leadership:
        topic = TopicData(topic_name=METADATA_TOPIC, partitions=[PartitionData(partition_index=0)])
        frame = kafkaproto.encode_request(
            DescribeQuorumRequest(topics=[topic]), version=2, correlation_id=0, client_id="test"
        )
        payload = exchange(self.host, self.port, frame)
        body = kafkaproto.decode_response(with_length(payload), ApiKey.DESCRIBE_QUORUM, version=2).body
        assert isinstance(body, DescribeQuorumResponse)
        partition = body.topics[0].partitions[0]
        if partition.leader_id != NODE_ID:
            return Leadership(NO_EPOCH, NO_DIRECTORY)
        return Leadership(partition.leader_epoch, partition.current_voters[0].replica_directory_id)

    def send(self, step: Step) -> Response:
        """Send a step and return its response. After `CLOSED`, the next step opens a new connection."""
        message = step.message(self.view)
        frame = bytearray(
            kafkaproto.encode_request(message, step.version, correlation_id=CORRELATION_ID, client_id="test")
        )
        if step.sent_as is not None:
            frame[_REQUEST_VERSION_BYTES] = struct.pack(">h", step.sent_as)
        self.last_frame = bytes(frame)
        if self._connection is None:
            self._connection = socket.create_connection((self.host, self.port), timeout=RESPONSE_TIMEOUT_S)
        try:
            self._connection.sendall(frame)
            size_prefix = receive_exactly(self._connection, LENGTH_BYTES)
            size = int.from_bytes(size_prefix, signed=True)
            response_frame = size_prefix + receive_exactly(self._connection, size)
        except (EOFError, ConnectionError):
            self.close()
            return CLOSED
        return self._decode_response(message, step.version, response_frame)

    @staticmethod
    def _decode_response(message: Message, version: int, response_frame: bytes) -> Response:
        """Return the JSON form of the response to ``message``."""
        api_key = message.schema().api_key
        assert api_key is not None
        if api_key == ApiKey.API_VERSIONS:
            error_code = int.from_bytes(response_frame[_API_VERSIONS_ERROR_BYTES])
            if error_code == ErrorCode.UNSUPPORTED_VERSION:
                # Kafka sends this error at the version that every client can read.
                version = 0
        response = kafkaproto.decode_response(response_frame, api_key, version)
        assert response.trailing == 0
        assert response.correlation_id == CORRELATION_ID
        value = kafkaproto.to_json(response.body, version)
        assert isinstance(value, dict)
        if isinstance(message, EnvelopeRequest) and isinstance(response.body, EnvelopeResponse):
            value["responseData"] = _decode_enveloped(message, response.body)
        return value

    def normalize(self, step: Step, response: Response) -> Response:
        """Mask the values that may differ between the sides."""
        message = step.message(self.view)
        broker_epoch = NO_EPOCH
        if isinstance(message, BrokerRegistrationRequest):
            broker_epoch = self.view.brokers.get(message.broker_id, NO_EPOCH)
        epochs = {"brokerEpoch": broker_epoch, "finalizedFeaturesEpoch": self.features_epoch}
        return normalize(response, self._ports, epochs)

    def update_view(self, step: Step, response: Response) -> None:
        """Update this side's view from a response."""
        if is_closed(response):
            return
        message = step.message(self.view)
        if isinstance(message, BrokerRegistrationRequest) and response["errorCode"] == ErrorCode.NONE:
            self.view.brokers[message.broker_id] = response["brokerEpoch"]
        if isinstance(message, CreateTopicsRequest) and not message.validate_only:
            created = [topic for topic in response["topics"] if topic["errorCode"] == ErrorCode.NONE]
            self.view.topics |= {topic["name"] for topic in created}
            self.view.topic_ids |= {
                topic["name"]: uuid_from_text(topic["topicId"]) for topic in created if "topicId" in topic
            }
        if isinstance(message, DeleteTopicsRequest):
            deleted = {topic["name"] for topic in response["responses"] if topic["errorCode"] == ErrorCode.NONE}
            self.view.topics -= deleted
            self.view.has_deleted_topics |= bool(deleted)
        if isinstance(message, UpdateFeaturesRequest) and response["errorCode"] == ErrorCode.NONE:
            # If the update made a static quorum dynamic, the voter now has a directory id.
            self.view.directory_id = self.read_leadership().directory_id
        self.features_epoch = response.get("finalizedFeaturesEpoch", self.features_epoch)

    def assert_no_response(self, step: Step) -> None:
        """Send a step on a connection of its own, and check that the node does not respond in HANG_TIMEOUT_S."""
        self.close()
        self._connection = socket.create_connection((self.host, self.port), timeout=HANG_TIMEOUT_S)
        with pytest.raises(TimeoutError):
            self.send(step)
        self.close()

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None


def _decode_enveloped(message: EnvelopeRequest, response: EnvelopeResponse) -> JsonValue:
    """Return the correlation id and the body of the response inside an envelope."""
    if response.response_data is None:
        return None
    api_key, version = peek(with_length(message.request_data))
    inner = kafkaproto.decode_response(with_length(response.response_data), api_key, version)
    return [inner.correlation_id, kafkaproto.to_json(inner.body, version)]
