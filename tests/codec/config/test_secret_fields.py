"""Tests that the table of secret fields is complete and consistent, and that each of its fields is hidden.

An entry of ``SECRETS`` names a field. Its ``told_by`` lists the identifying fields, such as a config's name, whose
values decide whether the field is hidden. An unknown config, such as "my.own", counts as secret.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import definitions
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.base import Message
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.schema.model import ArrayType, Primitive
from kafkaproto.schema.secrets import SECRETS, Secret, hides_alone, is_open, may_be_in, secret_of
from tests.support.codec.canary import CANARY, CODEC, leaks

PUBLIC_BYTES_FIELDS = {
    # User data, and the data that group members exchange.
    "ConsumerGroupMemberMetadataValue.ClassicProtocol.metadata",
    "ConsumerProtocolAssignment.ConsumerProtocolAssignment.user_data",
    "ConsumerProtocolSubscription.ConsumerProtocolSubscription.user_data",
    "DescribeGroupsResponse.DescribedGroupMember.member_assignment",
    "DescribeGroupsResponse.DescribedGroupMember.member_metadata",
    "GroupMetadataValue.MemberMetadata.assignment",
    "GroupMetadataValue.MemberMetadata.subscription",
    "JoinGroupRequest.JoinGroupRequestProtocol.metadata",
    "JoinGroupResponse.JoinGroupResponseMember.metadata",
    "ProduceRequest.PartitionProduceData.records",
    "PushTelemetryRequest.PushTelemetryRequest.metrics",
    "ShareFetchResponse.PartitionData.records",
    "SyncGroupRequest.SyncGroupRequestAssignment.assignment",
    "SyncGroupResponse.SyncGroupResponse.assignment",
    # Names and addresses.
    "EnvelopeRequest.EnvelopeRequest.client_host_address",
    "EnvelopeRequest.EnvelopeRequest.request_principal",
    # Data of a remote storage plugin.
    "RemoteLogSegmentMetadataRecord.RemoteLogSegmentMetadataRecord.custom_metadata",
    "RemoteLogSegmentMetadataSnapshotRecord.RemoteLogSegmentMetadataSnapshotRecord.custom_metadata",
    "RemoteLogSegmentMetadataUpdateRecord.CustomMetadata.custom_metadata",
    "RemoteLogSegmentMetadataUpdateRecord.RemoteLogSegmentMetadataUpdateRecord.custom_metadata",
}
"""The bytes fields that may be shown. A new bytes field must be added either here or to ``SECRETS``."""

PUBLIC_STRING_FIELDS = {
    # The tags of a Streams client. The values of telemetry and quotas are not strings.
    "StreamsGroupMemberMetadataValue.KeyValue.value",
}
"""The string fields that may be shown although their names have one of ``SUSPICIOUS_SUFFIXES``."""

SUSPICIOUS_SUFFIXES = (".value", ".password", ".secret", ".hmac", ".token", ".auth")
TOP_LEVEL = ""
"""The name of the parent field for the fields of a message itself."""

each_secret = pytest.mark.parametrize(
    "secret", SECRETS, ids=lambda secret: f"{secret.message}-{secret.struct}-{secret.field}"
)


def iter_field_types(schema):
    """Yield ``message.struct.field`` and the type of each field. For an array, that is the type of its elements."""
    for struct in (schema.root, *schema.structs.values()):
        for spec in struct.fields:
            field_type = spec.type.element if isinstance(spec.type, ArrayType) else spec.type
            yield f"{schema.name}.{struct.name}.{spec.attribute}", field_type


def find_fields(*types: Primitive) -> set[str]:
    """Return ``message.struct.field`` for every field that has one of the types, or is an array of one."""
    paths = set()
    for name in CODEC.names:
        schema = CODEC.schema(name)
        paths.update(path for path, field_type in iter_field_types(schema) if field_type in types)
    return paths


def unwrap(node: nodes.Node) -> nodes.Node:
    """Return the element of an array or the struct of a nullable struct, and any other node unchanged."""
    if isinstance(node, nodes.Array):
        return unwrap(node.element)
    if isinstance(node, nodes.NullableStruct):
        return node.struct
    return node


def list_fields(struct: nodes.Struct) -> list[nodes.Field]:
    """Return the fields of a struct, followed by its tagged fields."""
    fields = list(struct.fields)
    if struct.tags is not None:
        fields += [tagged.field for tagged in struct.tags.fields]
    return fields


def iter_preceding_fields(node: nodes.Node, secret: Secret, outer_fields=frozenset()) -> Iterator[set[str]]:
    """For each occurrence of a secret, yield the untagged fields before it in its own and all enclosing structs."""
    struct = unwrap(node)
    if not isinstance(struct, nodes.Struct):
        return
    preceding = set(outer_fields)
    for field in list_fields(struct):
        if struct.name == secret.struct and field.attribute == secret.field:
            yield set(preceding)
        yield from iter_preceding_fields(field.node, secret, preceding)
        if field in struct.fields:
            preceding.add(field.attribute)


def find_path(node: nodes.Node, secret: Secret, parent_field: str = TOP_LEVEL) -> list[nodes.Field] | None:
    """Return the fields that lead from a node to the secret, if the node contains it."""
    struct = unwrap(node)
    if not isinstance(struct, nodes.Struct):
        return None
    # ``within`` limits a secret to the structs of one parent field.
    is_in_scope = not secret.within or secret.within == parent_field
    for field in list_fields(struct):
        if struct.name == secret.struct and field.attribute == secret.field and is_in_scope:
            return [field]
        inner_path = find_path(field.node, secret, field.attribute)
        if inner_path is not None:
            return [field, *inner_path]
    return None


def build_message_with_canary(message_class, path):
    """Build a message that holds the canary in the last field of the path."""
    *outer_fields, secret_field = path
    message = message_class()
    parent = message
    for field in outer_fields:
        child = message_class.STRUCTS[unwrap(field.node).name]()
        setattr(parent, field.attribute, [child] if isinstance(field.node, nodes.Array) else child)
        parent = child
    value = CANARY if isinstance(secret_field.node, nodes.Text) else CANARY.encode()
    setattr(parent, secret_field.attribute, value)
    return message


def test_every_field_that_could_hold_a_secret_is_classified() -> None:
    secret_fields = {f"{secret.message}.{secret.struct}.{secret.field}" for secret in SECRETS}
    bytes_fields = find_fields(Primitive.BYTES, Primitive.RECORDS)
    string_fields = find_fields(Primitive.STRING)
    suspicious_strings = {path for path in string_fields if path.endswith(SUSPICIOUS_SUFFIXES)}

    assert secret_fields <= bytes_fields | string_fields
    assert bytes_fields - secret_fields == PUBLIC_BYTES_FIELDS & bytes_fields
    assert suspicious_strings - secret_fields == PUBLIC_STRING_FIELDS


def is_identified(secret: Secret, fields: set[str]) -> bool:
    """Return whether these fields suffice to decide if the secret is hidden."""
    identifying_fields = set(secret.told_by)
    if identifying_fields == {"topic", "topic_id"}:
        # A version has either the name or the id.
        return not identifying_fields.isdisjoint(fields)
    return identifying_fields <= fields


@each_secret
def test_fields_that_identify_a_secret_precede_it_in_every_version(secret: Secret) -> None:
    """A value must never be read before the name that decides whether it is hidden."""
    schema = CODEC.schema(secret.message)
    occurrences = []
    for version in schema.valid_versions:
        occurrences += iter_preceding_fields(resolve(schema, version).root, secret)
    assert occurrences
    for preceding_fields in occurrences:
        assert is_identified(secret, preceding_fields)


def build_messages_by_version(secret: Secret) -> dict[int, Message]:
    """Build a message with the canary in the secret field, for each version that has the field."""
    message_class = CODEC.message(secret.message)
    messages = {}
    for version in message_class.schema().valid_versions:
        path = find_path(resolve(message_class.schema(), version).root, secret)
        if path is not None:
            messages[version] = build_message_with_canary(message_class, path)
    assert messages, "no version has the field"
    return messages


@each_secret
def test_codec_preserves_the_secret_in_every_version(secret: Secret) -> None:
    for version, message in build_messages_by_version(secret).items():
        data = CODEC.encode(message, version)
        assert CANARY.encode() in data
        form = CODEC.to_json(message, version)
        assert leaks(str(form))
        assert CODEC.encode(CODEC.from_json(secret.message, version, form), version) == data


@each_secret
def test_explanation_repr_and_json_form_hide_the_secret_in_every_version(secret: Secret) -> None:
    for version, message in build_messages_by_version(secret).items():
        explanation = CODEC.explain(secret.message, version, CODEC.encode(message, version))
        # The struct's other secret fields are hidden too, although they are empty.
        assert explanation.hidden >= 1
        assert not leaks(f"{explanation} {explanation.to_json()} {explanation!r} {message!r}")

        form = CODEC.to_json(message, version)
        assert hide_in_form(message, form) == explanation.hidden
        assert not leaks(str(form))


def test_structs_with_the_same_name_identify_their_secrets_alike() -> None:
    """A repr sees only the struct, and not the message that contains it."""
    by_struct: dict[tuple[str, str], set[tuple[str, ...]]] = {}
    for secret in SECRETS:
        by_struct.setdefault((secret.struct, secret.field), set()).add(secret.told_by)
    for struct_and_field, identifying_fields in by_struct.items():
        assert len(identifying_fields) == 1, struct_and_field


def make_field_getter(**fields: str) -> Callable[[str], object]:
    return fields.get


def test_secret_can_depend_on_the_enclosing_field() -> None:
    """The tags of a Streams client use the same struct as topic configs, but are not secret."""
    secret = secret_of("StreamsGroupHeartbeatRequest", struct="KeyValue", field="value", within="topic_configs")
    assert secret is not None
    assert secret.hides(make_field_getter(key="my.own"))
    assert not secret.hides(make_field_getter(key="cleanup.policy"))
    assert secret_of("StreamsGroupHeartbeatRequest", struct="KeyValue", field="value", within="client_tags") is None


def test_struct_of_another_message_has_no_entry() -> None:
    assert secret_of("AlterConfigsRequest", struct="ConfigRecord", field="value", within=TOP_LEVEL) is None


def test_struct_is_classified_without_its_message() -> None:
    assert hides_alone(struct="AlterableConfig", field="value", find=make_field_getter(name="ssl.key.password"))
    assert not hides_alone(struct="AlterableConfig", field="value", find=make_field_getter(name="cleanup.policy"))
    assert not hides_alone(struct="AlterableConfig", field="name", find=make_field_getter())


def test_value_is_hidden_if_its_identifying_fields_are_unknown() -> None:
    assert hides_alone(struct="AlterableConfig", field="value", find=make_field_getter())
    assert hides_alone(struct="PartitionData", field="records", find=make_field_getter())


def test_messages_and_structs_that_may_hold_secrets_are_known_by_name() -> None:
    assert may_be_in("RegisterBrokerRecord")
    assert may_be_in("BrokerStaticConfig")
    assert not may_be_in("RegisterControllerRecord")


def test_both_implementations_agree_on_which_configs_may_be_shown() -> None:
    """The function ``is_open`` reads the data recorded from Kafka directly, whereas the method uses the definitions."""
    for resource, resource_type in (("broker", ConfigResourceType.BROKER), ("topic", ConfigResourceType.TOPIC)):
        names = [*config_facts("broker"), *config_facts("topic"), "my.own", "listener.name.x.my.own"]
        names += [f"listener.name.x.{name}" for name in names]
        for name in names:
            assert is_open(name, resource_type) == definitions(resource).is_open(name), name
