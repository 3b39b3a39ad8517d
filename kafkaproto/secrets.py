"""Decides which values are secrets and may not be shown.

These are secrets:

* the values of configs that are sensitive, or that Kafka's own definitions of configs don't have
* credentials and tokens
* bytes that hold other messages, which may contain secrets

Everything that displays messages uses this module: reprs, the annotated view, dumps, logs, responses and errors. When
in doubt, a value is hidden.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple
from uuid import UUID

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.schema.config_facts import PARTS, config_facts, listener_suffix

HIDDEN: Final = "[hidden]"
"""This is shown in place of a secret. Kafka shows the same text in place of passwords."""


# -- Secrets by the names of configs


def is_open(name: object, resource_type: object = None) -> bool:
    """Whether the value of this config may be shown.

    Without a resource type, it must be a broker or topic config that isn't sensitive. A broker config may have a
    listener prefix, as in ``listener.name.<listener>.<config>``.
    """
    if not isinstance(name, str):
        return False
    if resource_type is None:
        return _is_open("broker", name) or _is_open("topic", name)
    part = PARTS.get(resource_type) if isinstance(resource_type, int) else None
    return part is not None and _is_open(part, name)


def _is_open(part: str, name: str) -> bool:
    facts = config_facts(part)
    fact = facts.get(name) or (facts.get(listener_suffix(name)) if part == "broker" else None)
    return fact is not None and not fact["sensitive"]


def shown(name: str, value: str | None, resource_type: int | None = None) -> str:
    """The text to show for the value: the value itself, ``[hidden]``, or ``null`` if there is none."""
    if value is None:
        return "null"
    return value if is_open(name, resource_type) else HIDDEN


# -- Secrets by the fields of messages


class Secret(NamedTuple):
    """A field that is hidden, unless ``may_show`` allows it for the values of the fields ``told_by``.

    The fields ``told_by`` are in the same struct or in one around it. Their bytes come before the secret's own. So if
    the bytes break off, either these values are known or the field is hidden.

    Several fields may have the same struct as their type. With ``within``, the secret is only in the struct of the
    field with that name.
    """

    message: str
    struct: str
    field: str
    told_by: tuple[str, ...] = ()
    may_show: Callable[..., bool] = lambda: False
    within: str = ""

    def hides(self, find: Callable[[str], object]) -> bool:
        """Whether the field is hidden.

        ``find`` returns the value of a field from the nearest struct that has it, or ``None`` if none has.
        """
        return not self.may_show(*map(find, self.told_by))


def _broker_config(name: object) -> bool:
    return is_open(name, ConfigResourceType.BROKER)


def _topic_config(name: object) -> bool:
    return is_open(name, ConfigResourceType.TOPIC)


def _config_of_resource(name: object, resource_type: object) -> bool:
    return is_open(name, resource_type)


def _other_topic(topic: object, topic_id: object) -> bool:
    """Whether it is certain that the topic isn't the metadata log. Fetch has either its name or its id."""
    return topic not in (None, "", METADATA_TOPIC) or topic_id not in (None, UUID(int=0), METADATA_TOPIC_ID)


_NAME, _OF_RESOURCE = ("name",), ("name", "resource_type")

SECRETS: Final = (
    # Values of configs. The synonyms of a topic's config are the config itself and configs of brokers.
    Secret("AlterConfigsRequest", "AlterableConfig", "value", _OF_RESOURCE, _config_of_resource),
    Secret("BrokerRegistrationRequest", "StaticConfig", "value", _NAME, _broker_config),
    Secret("ConfigRecord", "ConfigRecord", "value", _OF_RESOURCE, _config_of_resource),
    Secret("CreateTopicsRequest", "CreatableTopicConfig", "value", _NAME, _topic_config),
    Secret("CreateTopicsResponse", "CreatableTopicConfigs", "value", _NAME, _topic_config),
    Secret("DescribeConfigsResponse", "DescribeConfigsResourceResult", "value", _OF_RESOURCE, _config_of_resource),
    Secret("DescribeConfigsResponse", "DescribeConfigsSynonym", "value", _NAME, is_open),
    Secret("IncrementalAlterConfigsRequest", "AlterableConfig", "value", _OF_RESOURCE, _config_of_resource),
    Secret("RegisterBrokerRecord", "BrokerStaticConfig", "value", _NAME, _broker_config),
    Secret("StreamsGroupDescribeResponse", "KeyValue", "value", ("key",), _topic_config, "topic_configs"),
    Secret("StreamsGroupHeartbeatRequest", "KeyValue", "value", ("key",), _topic_config, "topic_configs"),
    Secret("StreamsGroupTopologyValue", "TopicConfig", "value", ("key",), _topic_config),
    # There are no definitions for these configs of groups.
    Secret("StreamsGroupMetadataValue", "LastAssignmentConfig", "value"),
    # Credentials and tokens.
    Secret("AlterUserScramCredentialsRequest", "ScramCredentialUpsertion", "salt"),
    Secret("AlterUserScramCredentialsRequest", "ScramCredentialUpsertion", "salted_password"),
    Secret("CreateDelegationTokenResponse", "CreateDelegationTokenResponse", "hmac"),
    Secret("DescribeDelegationTokenResponse", "DescribedDelegationToken", "hmac"),
    Secret("ExpireDelegationTokenRequest", "ExpireDelegationTokenRequest", "hmac"),
    Secret("RenewDelegationTokenRequest", "RenewDelegationTokenRequest", "hmac"),
    Secret("SaslAuthenticateRequest", "SaslAuthenticateRequest", "auth_bytes"),
    Secret("SaslAuthenticateResponse", "SaslAuthenticateResponse", "auth_bytes"),
    Secret("UserScramCredentialRecord", "UserScramCredentialRecord", "salt"),
    Secret("UserScramCredentialRecord", "UserScramCredentialRecord", "server_key"),
    Secret("UserScramCredentialRecord", "UserScramCredentialRecord", "stored_key"),
    # Bytes that hold whole requests, responses or metadata records.
    Secret("EnvelopeRequest", "EnvelopeRequest", "request_data"),
    Secret("EnvelopeResponse", "EnvelopeResponse", "response_data"),
    Secret("FetchResponse", "PartitionData", "records", ("topic", "topic_id"), _other_topic),
    Secret("FetchSnapshotResponse", "PartitionSnapshot", "unaligned_records"),
)
"""The secret fields of all definitions. What users write into topics, groups and metrics doesn't count as secret."""

_BY_FIELD: Mapping[tuple[str, str, str], Secret] = {
    (secret.message, secret.struct, secret.field): secret for secret in SECRETS
}
_BY_STRUCT: Mapping[tuple[str, str], Secret] = {(secret.struct, secret.field): secret for secret in SECRETS}
_MESSAGES = frozenset(secret.message for secret in SECRETS)
_HOLDERS = _MESSAGES | {secret.struct for secret in SECRETS}


def secret_of(message: str, struct: str, field: str, within: str) -> Secret | None:
    """The field's kind of secret, if any. ``within`` names the parent field, and is empty at the top level."""
    found = _BY_FIELD.get((message, struct, field))
    return None if found is None or found.within not in ("", within) else found


def hides_alone(struct: str, field: str, find: Callable[[str], object]) -> bool:
    """Whether a field is hidden, if it isn't known in which message the struct is."""
    found = _BY_STRUCT.get((struct, field))
    return found is not None and found.hides(find)


def may_hold_secrets(message: str) -> bool:
    """Whether the message's undecodable bytes, after an error or in unknown tagged fields, may hold a secret.

    This depends only on the message's name, since what one version can't read may be a secret field of another.
    """
    return message in _MESSAGES


def may_be_in(struct: str) -> bool:
    """Whether the unknown tagged fields of a struct may hold a secret, if it isn't known in which message it is."""
    return struct in _HOLDERS
