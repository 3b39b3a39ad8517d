"""Tests the defaults, equality, repr and copying of message classes, both generated and built at run time (K2, K3)."""

from __future__ import annotations

import copy
import pickle
import uuid
from pathlib import Path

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
from kafkaproto.schema.directories import bundled_directory
from tests.unit.codec.samples import Definition, build_definition, build_field, dump_definition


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

    data = kafkaproto.encode(FetchRequest(), version=17)
    first = kafkaproto.decode(FetchRequest, version=17, data=data)
    second = kafkaproto.decode(FetchRequest, version=17, data=data)
    assert first == second
    assert first.topics is not second.topics
    assert FetchRequest().replica_state is not FetchRequest().replica_state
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


def test_lazy_modules_reject_unknown_names() -> None:
    with pytest.raises(AttributeError, match="NoSuchThing"):
        kafkaproto.messages.NoSuchThing  # noqa: B018
    with pytest.raises(AttributeError, match="nothing"):
        kafkaproto.nothing  # noqa: B018
    with pytest.raises(ImportError):
        from kafkaproto.messages import AlsoMissing  # noqa: F401


def test_lazy_modules_list_known_names() -> None:
    assert "FetchRequest" in dir(kafkaproto.messages)
    assert "decode" in dir(kafkaproto)


def load_definition(directory: Path, value: Definition) -> SchemaSet:
    (directory / "Sample.json").write_text(dump_definition(value), encoding="utf-8")
    return SchemaSet.from_path(directory)


@pytest.fixture
def schemas(tmp_path: Path) -> SchemaSet:
    """A set whose only definition, `Sample`, has no generated class."""
    return load_definition(
        tmp_path,
        build_definition(
            build_field("Id", "uuid"),
            build_field("Notes", "[]string", "1+", nullableVersions="1+"),
            build_field(
                "Parts",
                "[]Part",
                fields=[build_field("KRaftName", "string"), build_field("Data", "records", nullableVersions="0+")],
            ),
            build_field("One", "Other", "2+", nullableVersions="2+", default="null"),
            build_field("Late", "Other", "2+", tag=0, taggedVersions="2+"),
            commonStructs=[{"name": "Other", "versions": "0+", "fields": [build_field("Size", "uint16", default="5")]}],
        ),
    )


@pytest.fixture
def message(schemas: SchemaSet) -> Message:
    sample_class = schemas.message("Sample")
    part = sample_class.STRUCTS["Part"]
    other = sample_class.STRUCTS["Other"]
    return sample_class(
        id=uuid.UUID(int=7),
        notes=None,
        parts=[part(kraft_name="x", data=b"yz")],  # type: ignore[call-arg]
        one=other(),
        late=other(size=6),  # type: ignore[call-arg]
    )


def test_runtime_class_is_built_once(schemas: SchemaSet) -> None:
    assert schemas.message("Sample") is schemas.message("Sample")


def test_runtime_message_round_trips_through_bytes(schemas: SchemaSet, message: Message) -> None:
    data = schemas.encode(message, version=2)
    assert data == bytes.fromhex(
        f"{7:032x}"  # Id
        "00"  # Notes
        "02 0278 03797a 00"  # Parts
        "01 0005 00"  # One
        "01 00 03 0006 00"  # the tag section with Late
    )
    assert schemas.decode("Sample", version=2, data=data) == message
    assert schemas.decode(type(message), version=2, data=data) == message


def test_runtime_message_round_trips_through_json(schemas: SchemaSet, message: Message) -> None:
    value = schemas.to_json(message, version=2)
    assert value["parts"] == [{"kRaftName": "x", "data": "eXo="}]
    assert value["late"] == {"size": 6}
    assert schemas.from_json("Sample", version=2, value=value) == message


def test_runtime_message_can_be_copied(message: Message) -> None:
    assert copy.deepcopy(message) == message


def test_runtime_message_rejects_a_version_that_lacks_a_set_field(schemas: SchemaSet, message: Message) -> None:
    with pytest.raises(kafkaproto.UnsupportedVersionError) as caught:
        schemas.encode(message, version=0)
    assert caught.value.path == "notes"


def test_classes_built_at_run_time_match_the_generated_ones() -> None:
    schemas = SchemaSet.from_path(bundled_directory())
    for name in schemas.names:
        runtime_class = schemas.message(name)
        generated_class = SchemaSet.bundled().message(name)
        assert runtime_class is not generated_class
        assert runtime_class.FIELDS == generated_class.FIELDS
        assert set(runtime_class.STRUCTS) == set(generated_class.STRUCTS)
        assert repr(runtime_class()) == repr(generated_class())


def test_reserved_field_names_get_a_trailing_underscore(tmp_path: Path) -> None:
    names = ["From", "Class", "Self", "Schema", "Bind", "UnknownTaggedFields", "Float", "Name", "Uuid", "Len", "Items"]
    schemas = load_definition(
        tmp_path, build_definition(*(build_field(name, "float64", default=1.5) for name in names))
    )
    sample_class = schemas.message("Sample")
    assert sample_class.FIELDS[:6] == ("from_", "class_", "self_", "schema_", "bind_", "unknown_tagged_fields_")
    message = sample_class(**dict.fromkeys(sample_class.FIELDS, 2.5))
    assert schemas.decode("Sample", version=0, data=schemas.encode(message, version=0)) == message
    assert set(schemas.to_json(message, version=0)) == {name[:1].lower() + name[1:] for name in names}


@pytest.mark.parametrize(
    "about",
    [
        'ends with a quote"',
        '"""\nimport nothing\n"""',
        "back\\slash \\N{x} \\",
        "a\0b",
        "lone \ud800",
        "line\nline",
        "\\\\" * 90,
    ],
)
def test_about_text_cannot_inject_code(tmp_path: Path, about: str) -> None:
    schemas = load_definition(tmp_path, build_definition(build_field("A", about=about), about=about))
    assert schemas.encode(schemas.from_json("Sample", version=0, value={"a": 1}), version=0).hex() == "0000000100"


def test_message_without_fields_encodes_as_an_empty_tag_section(tmp_path: Path) -> None:
    schemas = load_definition(tmp_path, build_definition())
    assert schemas.encode(schemas.message("Sample")(), version=0) == b"\0"
    assert repr(schemas.decode("Sample", version=0, data=b"\0")) == "Sample()"
    assert schemas.to_json(schemas.message("Sample")(), version=0) == {}


def test_only_top_level_classes_are_messages() -> None:
    assert issubclass(UnregisterControllerRequest, Message)
    assert not issubclass(ApiVersion, Message)
