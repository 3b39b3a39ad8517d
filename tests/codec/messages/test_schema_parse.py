"""Tests that valid definitions are parsed as by Kafka's generator.

See K2 in docs/dev/requirements.md.
``build_definition`` defines a message named Sample, by default with the flexible versions 0 to 2.
``build_field`` takes a name and a type, by default int32, and defines the field for all versions.
"""

from __future__ import annotations

import pytest

from kafkaproto.schema.model import ArrayType, DefaultForm, MessageKind, Primitive, StructType
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.text import without_comments
from kafkaproto.schema.versions import NO_VERSIONS, Versions
from tests.support.codec.definitions import Definition, build_definition, build_field, dump_definition

pytestmark = pytest.mark.debian


FILE = "message/Sample.json"
DEFINITION_WITH_EVERY_KEY = """
// Licensed to nobody.
{
  "apiKey": 7, "type": "request", "listeners": ["controller", "broker"], "name": "Sample", // a remark
  "validVersions": "1-3", "deprecatedVersions": "1", "flexibleVersions": "2+", "latestVersionUnstable": true,
  "headerVersions": "1-2", "about": "About // it.",
  "fields": [
    { "name": "Id", "type": "uuid", "versions": "1+", "mapKey": true, "about": "A \\"quote\\" and a \\\\." },
    { "name": "Topics", "type": "[]Topic", "versions": "1+", "nullableVersions": "2+", "fields": [
      { "name": "Name", "type": "string", "versions": "1+", "entityType": "topicName" },
      { "name": "Data", "type": "bytes", "versions": "3+", "zeroCopy": true, "ignorable": "true" }
    ]},
    { "name": "Plain", "type": "string", "versions": "1+", "flexibleVersions": "none" },
    { "name": "Late", "type": "Common", "tag": "0", "taggedVersions": "3+", "nullableVersions": "3+",
      "default": "null" }
  ],
  "commonStructs": [ { "name": "Common", "versions": "3+", "fields": [
    { "name": "Size", "type": "uint32", "versions": "3+", "default": "0x7fffffff" } ] } ]
}"""


def test_comments_are_blanked_only_outside_strings() -> None:
    source = '{"a": "// kept /* kept */ \\" //", // gone "x"\n "b": 1 /* gone\n */ }'
    clean = without_comments(source)
    assert '"// kept /* kept */ \\" //"' in clean
    assert "gone" not in clean
    assert len(clean) == len(source)
    assert clean.count("\n") == source.count("\n")


@pytest.fixture
def schema():
    return parse_message(DEFINITION_WITH_EVERY_KEY, FILE)


def test_keys_of_a_message_are_parsed(schema) -> None:
    assert schema.kind == MessageKind.REQUEST
    assert schema.api_key == 7
    assert schema.listeners == ("controller", "broker")
    assert str(schema.valid_versions) == "1-3"
    assert str(schema.flexible_versions) == "2+"
    assert schema.latest_version_unstable
    assert dict(schema.facts) == {"headerVersions": "1-2", "deprecatedVersions": "1"}


def test_keys_of_top_level_fields_are_parsed(schema) -> None:
    key, topics, plain, late = schema.root.fields
    assert key.type == Primitive.UUID
    assert key.map_key is True
    assert key.about == 'A "quote" and a \\.'
    assert topics.type == ArrayType(StructType("Topic"))
    assert str(topics.nullable) == "2+"
    assert topics.default is DefaultForm.EMPTY_ARRAY
    assert plain.flexible == NO_VERSIONS
    assert late.default is None
    assert late.tag == 0
    assert late.versions == Versions.parse("3+")


def test_fields_of_inline_and_common_structs_are_parsed(schema) -> None:
    name, data = schema.struct("Topic").fields
    assert name.entity_type == "topicName"
    assert data.ignorable is True
    assert schema.struct("Common").fields[0].default == 0x7FFF_FFFF


def test_unknown_key_is_accepted_unless_it_resembles_a_known_one() -> None:
    schema = parse_message(dump_definition(build_definition(build_field("A", somethingNew=1), andMore=[])), FILE)
    assert [spec.name for spec in schema.root.fields] == ["A"]


def test_versions_may_be_missing_where_tagged() -> None:
    schema = parse_message(
        dump_definition(build_definition({"name": "A", "type": "int8", "tag": 0, "taggedVersions": "1+"})), FILE
    )
    assert str(schema.root.fields[0].versions) == "1+"


def test_removed_api_has_no_versions() -> None:
    schema = parse_message(
        dump_definition({"type": "request", "apiKey": 4, "name": "Gone", "validVersions": "none"}), FILE
    )
    assert not schema.valid_versions
    assert not schema.root.fields


def parse_default(field: Definition) -> object:
    schema = parse_message(dump_definition(build_definition(field)), FILE)
    return schema.root.fields[0].default


@pytest.mark.parametrize(
    ("kind", "raw", "value"),
    [
        ("int32", "0x7fffffff", 2**31 - 1),
        ("int32", "-1", -1),
        ("int64", -1, -1),
        ("int16", "", 0),
        ("bool", True, True),
        ("bool", "true", True),
        ("bool", "false", False),
        ("float64", "1.5", 1.5),
        ("float64", 2, 2.0),
        ("records", None, None),
    ],
)
def test_default_is_converted_to_the_field_type(kind: str, raw: object, value: object) -> None:
    assert parse_default(build_field("A", kind, default=raw)) == value


@pytest.mark.parametrize(
    ("kind", "raw", "value"),
    [("string", "x", "x"), ("string", None, ""), ("bytes", None, b""), ("[]int32", None, DefaultForm.EMPTY_ARRAY)],
)
def test_nullable_field_does_not_default_to_null(kind: str, raw: object, value: object) -> None:
    """JSON's null means that there is no default. Only the string "null" means null."""
    assert parse_default(build_field("A", kind, default=raw, nullableVersions="0+")) == value


@pytest.mark.parametrize("kind", ["string", "bytes", "records", "[]int32"])
def test_string_null_makes_null_the_default(kind: str) -> None:
    assert parse_default(build_field("A", kind, default="null", nullableVersions="0+")) is None
