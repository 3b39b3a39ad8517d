"""Decides which values are secrets and may not be shown.

These are secrets:

* the values of configs that are sensitive, or that Kafka's config definitions don't list
* the value of any other config that is a URL with a password
* credentials and tokens
* bytes that hold other messages, which may contain secrets

Everything that displays messages uses this module: reprs, the annotated view, dumps, logs, responses and errors. When
in doubt, a value is hidden.

A config under ``listener.name.<name>.`` is as sensitive as its suffix. A ``repr`` sees only its own struct, so it shows
a config's value if either brokers or topics have a non-sensitive config of that name.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple
from uuid import UUID

from kafkaproto.common.constants import METADATA_TOPIC, METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.schema.config_facts import PARTS, config_facts, listener_suffix

HIDDEN: Final = "[hidden]"
"""The text that is shown in place of a secret. Kafka shows the same text in place of passwords."""
HIDDEN_KEY: Final = HIDDEN.encode() * 4
"""The salt and the keys of a SCRAM credential in the copy of a cluster. No password matches them.

The value is long enough for a salt, so that a client is rejected as for a wrong password.
"""
_URL_PASSWORD_SIGN = re.compile(r"@|(password|secret)=", re.IGNORECASE)


def has_url_password(value: object) -> bool:
    """Return whether the value has a URL that may hold a password, before its host or as a parameter.

    The URL is not parsed, since people put any character into a password without escaping it.
    """
    return isinstance(value, str) and _URL_PASSWORD_SIGN.search(value.partition("://")[2]) is not None


def is_open(name: object, resource_type: object = None) -> bool:
    """Return whether the value of this config may be shown.

    Without a resource type, the config must be a broker or topic config that isn't sensitive. A broker config may have
    a listener prefix, as in ``listener.name.<listener>.<config>``.
    """
    if not isinstance(name, str):
        return False
    if resource_type is None:
        return _is_open_in_part("broker", name) or _is_open_in_part("topic", name)
    if not isinstance(resource_type, int):
        return False
    part = PARTS.get(resource_type)
    return part is not None and _is_open_in_part(part, name)


def _is_open_in_part(part: str, name: str) -> bool:
    """Return whether a part of the config definitions, such as ``broker``, has this config and it isn't sensitive."""
    definitions = config_facts(part)
    definition = definitions.get(name)
    if definition is None and part == "broker":
        definition = definitions.get(listener_suffix(name))
    return definition is not None and not definition["sensitive"]


def shown(name: str, value: str | None, resource_type: int | None = None) -> str:
    """Return the text to show for a config's value: the value itself, ``[hidden]``, or ``null`` if there is none."""
    if value is None:
        return "null"
    return value if is_open(name, resource_type) and not has_url_password(value) else HIDDEN


class Secret(NamedTuple):
    """A field of a message that is hidden, unless the values of other fields show that it is harmless."""

    message: str
    struct: str
    field: str
    told_by: tuple[str, ...] = ()
    """The fields whose values decide whether this field may be shown.

    They are in the same struct or in an enclosing one, and their bytes precede the secret. So in a truncated message,
    either their values are known or the field is hidden.
    """
    may_show: Callable[..., bool] = lambda: False
    """A predicate that takes the values of the ``told_by`` fields. By default, the field is always hidden."""
    within: str = ""
    """If several fields have this struct as their type, the only one of them in which the field is a secret."""

    def hides(self, find: Callable[[str], object]) -> bool:
        """Return whether the field is hidden.

        ``find`` returns the value of a field from the nearest struct that has it, or ``None`` if no struct has it.
        """
        return not self.may_show(*map(find, self.told_by)) or has_url_password(find(self.field))


def _is_open_broker_config(name: object) -> bool:
    return is_open(name, ConfigResourceType.BROKER)


def _is_open_topic_config(name: object) -> bool:
    return is_open(name, ConfigResourceType.TOPIC)


def _is_ordinary_topic(topic: object, topic_id: object) -> bool:
    """Return whether the topic is certainly not the metadata log. Fetch has either the topic's name or its id."""
    has_other_name = topic not in (None, "", METADATA_TOPIC)
    return has_other_name or topic_id not in (None, UUID(int=0), METADATA_TOPIC_ID)


_NAME = ("name",)
_KEY = ("key",)
_NAME_AND_TYPE = ("name", "resource_type")

# The columns are those of `Secret`: message, struct, field, the deciding fields, and the predicate on their values.
SECRETS: Final = (
    # Values of configs. The synonyms of a topic's config are the config itself and configs of brokers.
    Secret("AlterConfigsRequest", "AlterableConfig", "value", _NAME_AND_TYPE, is_open),
    Secret("BrokerRegistrationRequest", "StaticConfig", "value", _NAME, _is_open_broker_config),
    Secret("ConfigRecord", "ConfigRecord", "value", _NAME_AND_TYPE, is_open),
    Secret("CreateTopicsRequest", "CreatableTopicConfig", "value", _NAME, _is_open_topic_config),
    Secret("CreateTopicsResponse", "CreatableTopicConfigs", "value", _NAME, _is_open_topic_config),
    Secret("DescribeConfigsResponse", "DescribeConfigsResourceResult", "value", _NAME_AND_TYPE, is_open),
    Secret("DescribeConfigsResponse", "DescribeConfigsSynonym", "value", _NAME, is_open),
    Secret("IncrementalAlterConfigsRequest", "AlterableConfig", "value", _NAME_AND_TYPE, is_open),
    Secret("RegisterBrokerRecord", "BrokerStaticConfig", "value", _NAME, _is_open_broker_config),
    Secret("StreamsGroupDescribeResponse", "KeyValue", "value", _KEY, _is_open_topic_config, within="topic_configs"),
    Secret("StreamsGroupHeartbeatRequest", "KeyValue", "value", _KEY, _is_open_topic_config, within="topic_configs"),
    Secret("StreamsGroupTopologyValue", "TopicConfig", "value", _KEY, _is_open_topic_config),
    # These configs of groups have no definitions, so they are always hidden.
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
    Secret("FetchResponse", "PartitionData", "records", ("topic", "topic_id"), _is_ordinary_topic),
    Secret("FetchSnapshotResponse", "PartitionSnapshot", "unaligned_records"),
)
"""The secret fields of all definitions. The data that users write into topics, groups and metrics is not secret."""

_BY_MESSAGE_STRUCT_AND_FIELD: Mapping[tuple[str, str, str], Secret] = {
    (secret.message, secret.struct, secret.field): secret for secret in SECRETS
}
_BY_STRUCT_AND_FIELD: Mapping[tuple[str, str], Secret] = {(secret.struct, secret.field): secret for secret in SECRETS}
_MESSAGES_WITH_SECRETS = frozenset(secret.message for secret in SECRETS)
_STRUCTS_WITH_SECRETS = _MESSAGES_WITH_SECRETS | {secret.struct for secret in SECRETS}


def secret_of(message: str, struct: str, field: str, within: str) -> Secret | None:
    """Return the field's entry in `SECRETS`, if any. ``within`` names the parent field, and is empty at the top."""
    secret = _BY_MESSAGE_STRUCT_AND_FIELD.get((message, struct, field))
    if secret is None:
        return None
    if secret.within and secret.within != within:
        return None
    return secret


def hides_alone(struct: str, field: str, find: Callable[[str], object]) -> bool:
    """Return whether a field is hidden in a struct whose message is unknown. ``find`` is as in `Secret.hides`."""
    secret = _BY_STRUCT_AND_FIELD.get((struct, field))
    return secret is not None and secret.hides(find)


def may_hide_alone(struct: str, field: str) -> bool:
    """Return whether this field can be a secret. `hides_alone` decides that from the values of its struct."""
    return (struct, field) in _BY_STRUCT_AND_FIELD


def may_hold_secrets(message: str) -> bool:
    """Return whether the message's undecodable bytes, after an error or in unknown tagged fields, may hold a secret.

    This depends only on the message's name, since bytes that one version can't read may be a secret field of another.
    """
    return message in _MESSAGES_WITH_SECRETS


def may_be_in(struct: str) -> bool:
    """Return whether a secret may be in the unknown tagged fields of a struct whose message is unknown."""
    return struct in _STRUCTS_WITH_SECRETS
