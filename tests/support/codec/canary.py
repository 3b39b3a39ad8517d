"""Builds messages with a canary as the value of a secret config, and detects the canary in output.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import base64
from collections.abc import Callable

from kafkaproto import SchemaSet
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    AlterConfigsRequest,
    ConfigRecord,
    CreateTopicsRequest,
    CreateTopicsResponse,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
)
from kafkaproto.messages import alter_configs_request as alter
from kafkaproto.messages import incremental_alter_configs_request as incremental
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.create_topics_response import CreatableTopicConfigs, CreatableTopicResult
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.messages.static_configs.broker_registration_request import BrokerRegistrationRequest, StaticConfig
from kafkaproto.messages.static_configs.register_broker_record import BrokerStaticConfig, RegisterBrokerRecord

CANARY = "canary-9b1d"
CODEC = SchemaSet.bundled("static-configs")
SECRET_NAMES = ["ssl.key.password", "listener.name.x.ssl.key.password", "my.own"]
"""A password, a listener's password, and an unknown config, which is hidden because it might be a password."""
BROKER = ConfigResourceType.BROKER

_CANARY_BYTES = CANARY.encode()
# Base64 encodes groups of three bytes, so the canary has three possible alignments within longer data.
# Each fragment is the first two or three whole groups of one alignment, so the surrounding bytes cannot change it.
_BASE64_FRAGMENTS = [base64.b64encode(_CANARY_BYTES[start:end]).decode() for start, end in ((0, 9), (2, 8), (1, 7))]


def leaks(text: str) -> bool:
    """Return whether the text contains the canary verbatim, as hex or as base64."""
    without_spaces = "".join(text.split())
    return (
        CANARY in text
        or _CANARY_BYTES.hex() in without_spaces.lower()
        or any(fragment in text for fragment in _BASE64_FRAGMENTS)
    )


def _build_alter(name: str) -> Message:
    config = alter.AlterableConfig(name=name, value=CANARY)
    return AlterConfigsRequest(resources=[alter.AlterConfigsResource(resource_type=BROKER, configs=[config])])


def build_incremental_alter(name: str) -> Message:
    config = incremental.AlterableConfig(name=name, value=CANARY)
    return IncrementalAlterConfigsRequest(
        resources=[incremental.AlterConfigsResource(resource_type=BROKER, configs=[config])]
    )


def _build_create_topics(name: str) -> Message:
    return CreateTopicsRequest(
        topics=[CreatableTopic(name="t", configs=[CreatableTopicConfig(name=name, value=CANARY)])]
    )


def _build_describe_response(name: str) -> Message:
    synonyms = [DescribeConfigsSynonym(name=name, value=CANARY)]
    configs = [DescribeConfigsResourceResult(name=name, value=CANARY, synonyms=synonyms)]
    return DescribeConfigsResponse(results=[DescribeConfigsResult(resource_type=BROKER, configs=configs)])


def _build_create_topics_response(name: str) -> Message:
    configs = [CreatableTopicConfigs(name=name, value=CANARY)]
    return CreateTopicsResponse(topics=[CreatableTopicResult(name="t", configs=configs)])


def get_latest_version(message: Message) -> int:
    return message.schema().valid_versions.highest


def encode_latest(message: Message) -> bytes:
    return CODEC.encode(message, get_latest_version(message))


MESSAGES: dict[str, Callable[[str], Message]] = {
    "alter": _build_alter,
    "alter incrementally": build_incremental_alter,
    "create topics": _build_create_topics,
    "created topics": _build_create_topics_response,
    "described": _build_describe_response,
    "record": lambda name: ConfigRecord(resource_type=BROKER, name=name, value=CANARY),
    "registration": lambda name: BrokerRegistrationRequest(static_configs=[StaticConfig(name=name, value=CANARY)]),
    "registration record": lambda name: RegisterBrokerRecord(
        static_configs=[BrokerStaticConfig(name=name, value=CANARY)]
    ),
}
"""The builder of each kind of message. It takes the name of the config whose value is the canary."""
