"""Sends the same steps to a real controller and a mock, and reports the first difference in their responses."""

from __future__ import annotations

import socket
import struct
import time
import uuid
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, NamedTuple

import kafkaproto
from kafkaproto.messages import (
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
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
from kafkaproto.uuids import uuid_from_text
from mockcontroller import MockController, running
from mockcontroller.decisions.features.validation import Rejection, Update, find_rejections
from mockcontroller.handlers.update_features import build_feature_context
from tests.differential.answers import CLOSED, Response, extract_mentions, normalize
from tests.differential.exceptions import ALLOWED_DIFFERENCES, AVOIDED, AllowedDifference, AvoidedRequest, Difference
from tests.differential.steps import NO_DIRECTORY, NODE_ID, Step, View
from tests.interop.kafka_frames import exchange, receive_exactly
from tests.interop.real_kafka import CLUSTER_ID, RealController, wait_until

PUBLISH_TIMEOUT_S = 5.0
"""How long a read is retried, since a real node publishes a write shortly after it responds."""
PAUSE_S = 0.005
RESPONSE_TIMEOUT_S = 30.0
SESSION_TIMEOUT_S = 24 * 3600
"""Longer than any run, because the two sides would not expire a broker session between the same two requests."""
CORRELATION_ID = 7
NO_EPOCH = -1
_REQUEST_VERSION_BYTES = slice(6, 8)
_API_VERSIONS_ERROR_BYTES = slice(8, 10)


@dataclass(frozen=True, slots=True)
class Scenario:
    """The initial state of both sides. ``metadata_version`` is a release name, and ``release`` the node's version."""

    metadata_version: str
    quorum: Literal["dynamic", "static"] = "dynamic"
    release: str = "4.4.0"

    def __str__(self) -> str:
        return f"{self.quorum} at metadata.version {self.metadata_version} of {self.release}"


class Leadership(NamedTuple):
    """The epoch is NO_EPOCH if the node is not the leader. The directory id is zero at kraft.version 0."""

    epoch: int
    directory_id: uuid.UUID


class Side:
    """The connection to the real node or the mock, and the state that its responses have shown."""

    def __init__(self, name: str, host: str, port: int, *other_ports: int) -> None:
        self.name = name
        self.host = host
        self.port = port
        self._ports = port, *other_ports
        self.view = View(CLUSTER_ID)
        self.features_epoch = NO_EPOCH
        self.response_timeout_s = RESPONSE_TIMEOUT_S
        self._connection: socket.socket | None = None
        self.last_frame = b""
        self.view.directory = self.read_leadership().directory_id

    def read_leadership(self) -> Leadership:
        topic = TopicData(topic_name="__cluster_metadata", partitions=[PartitionData(partition_index=0)])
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

    def ask(self, step: Step) -> Response:
        """Send a step and return its response. After `CLOSED`, the next step opens a new connection."""
        message = step.message(self.view)
        frame = bytearray(
            kafkaproto.encode_request(message, step.version, correlation_id=CORRELATION_ID, client_id="test")
        )
        if step.sent_as is not None:
            frame[_REQUEST_VERSION_BYTES] = struct.pack(">h", step.sent_as)
        self.last_frame = bytes(frame)
        if self._connection is None:
            self._connection = socket.create_connection((self.host, self.port), timeout=self.response_timeout_s)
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

    def normalize(self, step: Step, response: Response) -> Any:
        """Mask the values that may differ between the sides."""
        message = step.message(self.view)
        broker = message.broker_id if isinstance(message, BrokerRegistrationRequest) else -1
        epochs = {
            "brokerEpoch": self.view.brokers.get(broker, NO_EPOCH),
            "finalizedFeaturesEpoch": self.features_epoch,
        }
        return normalize(response, self._ports, epochs)

    def learn(self, step: Step, response: Response) -> None:
        """Update this side's view from a response."""
        if isinstance(response, str):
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
            self.view.has_deleted |= bool(deleted)
        if isinstance(message, UpdateFeaturesRequest) and response["errorCode"] == ErrorCode.NONE:
            # It may have made a static quorum dynamic: then the voter has a directory.
            self.view.directory = self.read_leadership().directory_id
        self.features_epoch = response.get("finalizedFeaturesEpoch", self.features_epoch)

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None


class DifferenceError(AssertionError):
    """The sides responded differently. The message has the request, both responses and all earlier steps."""


@dataclass(slots=True)
class Tally:
    """Counts the compared steps by API, and the excluded steps by the name of their exception."""

    compared: Counter[str] = field(default_factory=Counter)
    excluded: Counter[str] = field(default_factory=Counter)

    def add(self, other: Tally) -> None:
        self.compared.update(other.compared)
        self.excluded.update(other.excluded)

    def __str__(self) -> str:
        parts = [f"{sum(self.compared.values())} requests compared:"]
        parts += [f"  {count:6} {name}" for name, count in sorted(self.compared.items())]
        parts += [f"  {count:6} excluded: {name}" for name, count in sorted(self.excluded.items())]
        return "\n".join(parts)


class Pair:
    """A real controller and a mock, with the history of their steps."""

    reads = frozenset({ApiKey.API_VERSIONS, ApiKey.DESCRIBE_CONFIGS, ApiKey.DESCRIBE_QUORUM, ApiKey.DESCRIBE_CLUSTER})
    avoided: Sequence[AvoidedRequest] = AVOIDED
    allowed_differences: Sequence[AllowedDifference] = ALLOWED_DIFFERENCES

    def __init__(self, scenario: Scenario, real: RealController, mock: MockController, tally: Tally) -> None:
        self.scenario = scenario
        self.node = real
        self.tally = tally
        self.mock_node = mock
        self.sides = self.connect()
        self.real, self.mock = self.sides
        self._epoch = self.real.read_leadership().epoch
        self.history: list[str] = []

    def connect(self) -> tuple[Side, Side]:
        """Return the real side and the mock side, at the listeners to compare."""
        real = self.node
        mock = self.mock_node
        return Side("real", real.host, real.port), Side("mock", mock.host, mock.port)

    def remember_epoch(self) -> None:
        """Record the real leader's epoch, to detect a later resignation."""
        self._epoch = self.real.read_leadership().epoch

    def compare(self, step: Step) -> Response:
        """Send a step to both sides, and return the real response. Raises DifferenceError on an unlisted difference."""
        message = step.message(self.real.view)
        for avoided in self.avoided:
            if avoided.matches(message, self.real.view):
                self.tally.excluded[avoided.name] += 1
                return CLOSED
        replaces_registration = _replaces_own_registration(message)
        registration_count = self._count_self_registrations() if replaces_registration else 0

        responses = self._send_to_both(step)
        self._check(step, message, responses)
        for side, response in zip(self.sides, responses, strict=True):
            side.learn(step, response)

        real_response, _ = responses
        if replaces_registration and _get_error_code(real_response) == ErrorCode.NONE:
            wait_until(lambda: self._count_self_registrations() > registration_count, "the real node registers again")
        return real_response

    def _send_to_both(self, step: Step) -> list[Response]:
        """Return the real and the mock response. A read is repeated while they differ, up to PUBLISH_TIMEOUT_S."""
        responses = [side.ask(step) for side in self.sides]
        deadline = time.monotonic() + PUBLISH_TIMEOUT_S
        while self._differ(step, responses) and self.is_read(step) and time.monotonic() < deadline:
            time.sleep(PAUSE_S)
            responses = [side.ask(step) for side in self.sides]
        return responses

    def _count_self_registrations(self) -> int:
        """Wait until the real node has no registration in flight, and return how many it has sent.

        If its registration is replaced while one is in flight, the node never corrects it.
        """
        sent = acknowledged = 0

        def is_settled() -> bool:
            nonlocal sent, acknowledged
            log = self.node.log()
            sent = log.count("sendControllerRegistration: attempting")
            acknowledged = log.count("acknowledged ControllerRegistrationRequest")
            return sent == acknowledged

        wait_until(is_settled, "the real node's registration of itself is acknowledged")
        return acknowledged

    def has_resigned(self) -> bool:
        """Return whether the real controller now leads in a later epoch, and accepts writes again."""
        if self.real.read_leadership().epoch <= self._epoch:
            return False
        response = self.real.ask(Step(version=2, message=lambda _view: UpdateFeaturesRequest(validate_only=True)))
        return bool(_get_error_code(response) != ErrorCode.NOT_CONTROLLER)

    def assert_leader_unchanged(self) -> None:
        """Check that the real leader has not resigned, which would invalidate the comparison."""
        assert self.real.read_leadership().epoch == self._epoch, f"the real leader resigned\n{self._format_history()}"

    def is_read(self, step: Step) -> bool:
        """Return whether the step changes nothing, and can therefore be repeated."""
        return step.message(self.real.view).schema().api_key in self.reads

    def _differ(self, step: Step, responses: Sequence[Response]) -> bool:
        real_response, mock_response = responses
        return bool(self.real.normalize(step, real_response) != self.mock.normalize(step, mock_response))

    def _check(self, step: Step, message: Message, responses: Sequence[Response]) -> None:
        real_response, mock_response = responses
        self.history.append(_format_step(len(self.history), step, message, real_response))
        differs = self._differ(step, responses)
        if isinstance(message, UpdateFeaturesRequest):
            # The mock's error message must mention every feature and number that Kafka's does (F2).
            missing_mentions = extract_mentions(real_response) - extract_mentions(mock_response)
            differs |= bool(missing_mentions)
        if differs:
            difference = Difference(message, real_response, mock_response, self._find_obstacles(message))
            for exception in self.allowed_differences:
                if exception.allowed(difference):
                    self.tally.excluded[exception.name] += 1
                    return
            raise DifferenceError(self._format_difference(responses))
        self.tally.compared[f"{message.NAME.removesuffix('Request')} v{step.version}"] += 1

    def _find_obstacles(self, message: Message) -> Sequence[Rejection]:
        if not isinstance(message, UpdateFeaturesRequest):
            return ()
        updates = [
            Update(update.feature, update.max_version_level, update.upgrade_type) for update in message.feature_updates
        ]
        state = self.mock_node._node.controller.state
        return self.mock_node._portal(lambda: list(find_rejections(build_feature_context(state), updates)))

    def _format_difference(self, responses: Sequence[Response]) -> str:
        return "\n".join(
            [
                f"{self.scenario}, request {len(self.history) - 1}",
                str(kafkaproto.explain_request(self.real.last_frame)),
                *(f"{side.name}: {response}" for side, response in zip(self.sides, responses, strict=True)),
                self._format_history(),
            ]
        )

    def _format_history(self) -> str:
        return "\n".join(["everything so far:", *self.history, "end of the real node's log:", self.node.log_tail()])


def _decode_enveloped(message: EnvelopeRequest, response: EnvelopeResponse) -> Any:
    """Return the correlation id and the body of the response inside an envelope."""
    if response.response_data is None:
        return None
    api_key, version = peek(with_length(message.request_data))
    inner = kafkaproto.decode_response(with_length(response.response_data), api_key, version)
    return [inner.correlation_id, kafkaproto.to_json(inner.body, version)]


def _replaces_own_registration(message: Message) -> bool:
    return isinstance(message, ControllerRegistrationRequest) and message.controller_id == NODE_ID


def _get_error_code(response: Response) -> int | None:
    return None if isinstance(response, str) else response.get("errorCode")


def _format_step(number: int, step: Step, message: Message, response: Response) -> str:
    sent = "" if step.sent_as is None else f", sent as v{step.sent_as}"
    request = kafkaproto.to_json(message, step.version)
    return f"{number:5} {message.NAME} v{step.version}{sent}: {request} -> {_get_error_code(response)}"


@contextmanager
def running_pair(
    scenario: Scenario, directory: Path, tally: Tally, *, session_ms: int = SESSION_TIMEOUT_S * 1000
) -> Iterator[Pair]:
    """Start a real controller and a mock in the scenario's state."""
    with (
        RealController(
            scenario.release,
            NODE_ID,
            scenario.quorum,
            metadata_version=scenario.metadata_version,
            folder=directory,
            properties={"broker.session.timeout.ms": str(session_ms)},
        ) as real,
        running(
            release=scenario.release.rpartition(".")[0],
            behaviour="vanilla",
            node_id=NODE_ID,
            cluster_id=CLUSTER_ID,
            quorum=scenario.quorum,
            metadata_version=scenario.metadata_version,
            broker_session_timeout_ms=session_ms,
        ) as mock,
    ):
        pair = Pair(scenario, real, mock, tally)
        try:
            yield pair
        finally:
            for side in pair.sides:
                side.close()
