"""Tests the defaults, equality, repr and copying of generated message classes.

See K2 and K3 in docs/dev/requirements.md.
"""

from __future__ import annotations

import copy
import pickle
import uuid

import pytest

import kafkaproto
import kafkaproto.messages
from kafkaproto import Message, SchemaSet, Struct, UnknownTag
from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterRequest,
    FetchRequest,
    MetadataRequest,
    RegisterBrokerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.decommission import DecommissionControllerRequest
from kafkaproto.messages.metadata_request import MetadataRequestTopic


def test_defaults_are_those_of_the_definition() -> None:
    assert DescribeClusterRequest().endpoint_type == 1
    assert FetchRequest().max_bytes == 0x7FFF_FFFF
    assert UnregisterControllerResponse().error_message == ""
    assert FetchRequest().cluster_id is None
    assert MetadataRequest().topics == []
    assert RegisterBrokerRecord().incarnation_id == uuid.UUID(int=0)
    assert UnregisterControllerRequest().unknown_tagged_fields == ()


def test_fields_are_keywords_only() -> None:
    with pytest.raises(TypeError):
        UnregisterControllerRequest(1)  # type: ignore[call-arg]
    with pytest.raises(TypeError):
        UnregisterControllerRequest(controler_id=1)  # type: ignore[call-arg]


def test_unknown_attribute_cannot_be_set() -> None:
    with pytest.raises(AttributeError):
        UnregisterControllerRequest().controler_id = 1  # type: ignore[attr-defined]


def test_mutable_defaults_are_not_shared() -> None:
    request = MetadataRequest()
    other = MetadataRequest()
    assert request.topics is not None
    request.topics.append(MetadataRequestTopic())
    assert other.topics == []
    assert FetchRequest().replica_state is not FetchRequest().replica_state


def test_decoded_messages_do_not_share_mutable_defaults() -> None:
    data = kafkaproto.encode(FetchRequest(), version=17)
    first = kafkaproto.decode(FetchRequest, version=17, data=data)
    second = kafkaproto.decode(FetchRequest, version=17, data=data)
    assert first == second
    assert first.topics is not second.topics
    assert first.replica_state is not second.replica_state


def test_constructor_stores_arguments_without_copying() -> None:
    topics = [MetadataRequestTopic(name="a")]
    assert MetadataRequest(topics=topics).topics is topics
    assert MetadataRequest(topics=None).topics is None


def test_equality_compares_class_fields_and_unknown_tags() -> None:
    assert UnregisterControllerRequest(controller_id=1) == UnregisterControllerRequest(controller_id=1)
    assert UnregisterControllerRequest(controller_id=1) != UnregisterControllerRequest(controller_id=2)
    assert UnregisterControllerRequest() != DecommissionControllerRequest()
    assert UnregisterControllerRequest() != "UnregisterControllerRequest"
    tagged = UnregisterControllerRequest(unknown_tagged_fields=(UnknownTag(tag=1, data=b"x"),))
    assert tagged != UnregisterControllerRequest()
    assert tagged == UnregisterControllerRequest(unknown_tagged_fields=[UnknownTag(tag=1, data=b"x")])
    assert ApiVersionsResponse(api_keys=[ApiVersion(api_key=1)]) != ApiVersionsResponse(
        api_keys=[ApiVersion(api_key=2)]
    )
    assert MetadataRequest(topics=None) != MetadataRequest(topics=[])


def test_every_struct_equals_its_like_and_differs_in_each_field() -> None:
    schemas = SchemaSet.bundled()
    for message_class in map(schemas.message, schemas.names):
        for struct_class in (message_class, *message_class.STRUCTS.values()):
            assert struct_class() == struct_class()
            for name in (*struct_class.FIELDS, "unknown_tagged_fields"):
                assert struct_class() != struct_class(**{name: object()})


def test_subclass_keeps_its_own_equality_that_calls_the_inherited_one() -> None:
    class IgnoringZero(SchemaSet.bundled().message("UnregisterBrokerRequest")):
        __hash__ = None

        def __eq__(self, other):
            return other.broker_id == 0 or super().__eq__(other)

    assert IgnoringZero(broker_id=1) != IgnoringZero(broker_id=2)
    assert IgnoringZero(broker_id=1) == IgnoringZero(broker_id=0)


def test_messages_are_not_hashable() -> None:
    with pytest.raises(TypeError):
        hash(UnregisterControllerRequest())


def test_repr_evaluates_to_an_equal_message() -> None:
    message = ApiVersionsResponse(
        api_keys=[ApiVersion(api_key=94, max_version=0)], unknown_tagged_fields=(UnknownTag(tag=9, data=b"x"),)
    )
    names = {"ApiVersionsResponse": ApiVersionsResponse, "ApiVersion": ApiVersion, "UnknownTag": UnknownTag}
    assert eval(repr(message), dict(names)) == message
    assert repr(UnregisterControllerRequest(controller_id=1)) == "UnregisterControllerRequest(controller_id=1)"


def test_copies_and_pickles_are_equal() -> None:
    message = MetadataRequest(
        topics=[MetadataRequestTopic(name="a", topic_id=uuid.UUID(int=1))],
        unknown_tagged_fields=(UnknownTag(tag=9, data=b"x"),),
    )
    for duplicate in (copy.copy(message), copy.deepcopy(message), pickle.loads(pickle.dumps(message))):
        assert duplicate == message
        assert type(duplicate) is MetadataRequest
    assert copy.deepcopy(message).topics is not message.topics


def test_every_generated_class_knows_its_definition() -> None:
    bundled = SchemaSet.bundled()
    for name in bundled.names:
        message = bundled.message(name)
        schema = bundled.schema(name)
        assert getattr(kafkaproto.messages, name) is message
        assert list(message.FIELDS) == [spec.attribute for spec in schema.root.fields]
        assert set(message.STRUCTS) == set(schema.structs)
        for struct_name, struct in message.STRUCTS.items():
            assert issubclass(struct, Struct)
            assert list(struct.FIELDS) == [spec.attribute for spec in schema.struct(struct_name).fields]
        assert message() == message()


def test_only_top_level_classes_are_messages() -> None:
    assert issubclass(UnregisterControllerRequest, Message)
    assert not issubclass(ApiVersion, Message)
