"""Writes what ``--register`` and ``--topic`` ask for, by requests to a real leader."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeVar

from kafkaproto.client.record_limit import split_by_records
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import registered_features
from mockcontroller.node.errors import RealNodeError
from mockcontroller.node.peer_client import send_request

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.configs import InitialTopic
    from mockcontroller.options.node import StaleRegistration

M = TypeVar("M", bound=Message)

_TIMEOUT_S = 30.0


async def write_initial_state(plan: Plan, leader: Address) -> None:
    """Register the stale controllers, and create the topics. Raises `RealNodeError` with Kafka's reason."""
    first = plan.nodes[0]
    for stale in first.registrations:
        subject = f"--register {stale.node_id}"
        request = _build_registration(stale, first.listener_name)
        response = await _send(leader, request, ControllerRegistrationResponse, subject)
        _check(subject, response.error_code, response.error_message)

    for topics in split_by_records(first.configs.topics, lambda topic: 1 + topic.partitions):
        first_broker_id = next(node.node_id for node in plan.nodes if node.is_broker)
        await _create_topics(leader, topics, first_broker_id)


async def _create_topics(leader: Address, topics: Sequence[InitialTopic], first_broker_id: int) -> None:
    request = CreateTopicsRequest(topics=[_build_topic(topic, first_broker_id) for topic in topics])
    response = await _send(leader, request, CreateTopicsResponse, f"--topic {topics[0].name}")
    results = {result.name: result for result in response.topics}
    for topic in topics:
        _check(f"--topic {topic.name}", results[topic.name].error_code, results[topic.name].error_message)


def _build_registration(stale: StaleRegistration, listener_name: str) -> ControllerRegistrationRequest:
    protocol = SecurityProtocol.PLAINTEXT.value
    return ControllerRegistrationRequest(
        controller_id=stale.node_id,
        incarnation_id=uuid.uuid4(),
        listeners=[Listener(name=listener_name, host=stale.host, port=stale.port, security_protocol=protocol)],
        features=[
            Feature(name=name, min_supported_version=lowest, max_supported_version=highest)
            for name, (lowest, highest) in registered_features(stale.release).items()
        ],
    )


def _build_topic(topic: InitialTopic, first_broker_id: int) -> CreatableTopic:
    if topic.replicas is not None:
        return CreatableTopic(name=topic.name, num_partitions=topic.partitions, replication_factor=topic.replicas)
    assignments = [
        CreatableReplicaAssignment(partition_index=index, broker_ids=[first_broker_id])
        for index in range(topic.partitions)
    ]
    return CreatableTopic(name=topic.name, num_partitions=-1, replication_factor=-1, assignments=assignments)


async def _send(leader: Address, request: Message, response_type: type[M], subject: str) -> M:
    response = await send_request({}, *leader, _TIMEOUT_S, request, response_type)
    if response is None:
        raise RealNodeError(f"{subject}: the leader has not responded")
    return response


def _check(subject: str, code: int, message: str | None) -> None:
    if code:
        raise RealNodeError(f"{subject}: the leader responds with {ErrorCode(code).name}: {message}")
