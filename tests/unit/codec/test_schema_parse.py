"""Tests that definitions are parsed as by Kafka's generator, and that errors name file, line, field and rule (K2)."""

from __future__ import annotations

from typing import Any

import pytest

from kafkaproto import SchemaError
from kafkaproto.schema.model import ArrayType, DefaultForm, MessageKind, Primitive, StructType
from kafkaproto.schema.names import attribute_name, json_name, snake_case
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.text import without_comments
from kafkaproto.schema.versions import NO_VERSIONS, Versions
from tests.unit.codec.samples import Definition, build_definition, build_field, dump_definition

FILE = "message/Sample.json"


def catch_schema_error(source: str | Definition) -> SchemaError:
    with pytest.raises(SchemaError) as caught:
        parse_message(source if isinstance(source, str) else dump_definition(source), FILE)
    assert caught.value.file == FILE
    assert str(caught.value).startswith(FILE)
    return caught.value


def test_comments_are_blanked_only_outside_strings() -> None:
    source = '{"a": "// kept /* kept */ \\" //", // gone "x"\n "b": 1 /* gone\n */ }'
    clean = without_comments(source)
    assert '"// kept /* kept */ \\" //"' in clean
    assert "gone" not in clean
    assert len(clean) == len(source)
    assert clean.count("\n") == source.count("\n")


def test_every_key_of_a_definition_is_parsed() -> None:
    schema = parse_message(
        """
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
        }""",
        FILE,
    )
    assert schema.kind == MessageKind.REQUEST
    assert schema.api_key == 7
    assert schema.listeners == ("controller", "broker")
    assert str(schema.valid_versions) == "1-3"
    assert str(schema.flexible_versions) == "2+"
    assert schema.latest_version_unstable
    assert dict(schema.facts) == {"headerVersions": "1-2", "deprecatedVersions": "1"}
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
    name, data = schema.struct("Topic").fields
    assert name.entity_type == "topicName"
    assert data.ignorable is True
    assert schema.struct("Common").fields[0].default == 0x7FFF_FFFF


def test_trailing_comma_is_reported_at_its_line() -> None:
    """The listing in the draft KIP on static configs has this mistake."""
    error = catch_schema_error(
        '{\n  "type": "data",\n  "name": "Sample",\n  "validVersions": "0",\n  "fields": [\n'
        '    {"name": "A", "type": "int8", "versions": "0+"},\n  ]\n}\n'
    )
    assert error.line == 6
    assert "comma with nothing after it" in error.rule


@pytest.mark.parametrize(
    ("source", "line", "rule"),
    [
        ('{\n"type": "data"\n"name": "Sample"\n}', 3, "not JSON"),
        ("[]", 1, "JSON object"),
        ("", 1, "not JSON"),
        ('{"a": "' + "x" * 9, 1, "not JSON"),
        ("[" * 100_000, None, "nested too deeply"),
        ('{"apiKey": ' + "9" * 5000 + "}", None, "not JSON"),
    ],
)
def test_invalid_json_reports_line_and_reason(source: str, line: int | None, rule: str) -> None:
    error = catch_schema_error(source)
    assert error.line == line
    assert error.field == ""
    assert rule in error.rule


def build_struct(name: str, *fields: Definition, versions: str = "0+") -> Definition:
    return {"name": name, "versions": versions, "fields": list(fields)}


TAG_0: dict[str, Any] = {"tag": 0, "taggedVersions": "0+"}
# Each definition, and the field path and rule that its error names.
INVALID_DEFINITIONS: dict[str, tuple[Definition, str, str]] = {
    "misspelt key of a field": (
        build_definition(build_field("A", nullableVersion="0+")),
        "Sample.A",
        "'nullableVersion', nullableVersions is meant?",
    ),
    "misspelt key of a message": (build_definition(flexibleVersion="0+"), "Sample", "flexibleVersions is meant?"),
    "misspelt key of a common struct": (
        build_definition(commonStructs=[{**build_struct("C"), "feilds": []}]),
        "Sample.C",
        "fields is meant?",
    ),
    "no name": (build_definition(build_field("")), "Sample", "not made of letters and digits"),
    "name with a dash": (build_definition(build_field("A-B")), "Sample", "not made of letters and digits"),
    "no type": (build_definition({"name": "A", "versions": "0+"}), "Sample.A", "type is missing"),
    "unknown kind": (build_definition(type="reqest"), "Sample", "'reqest' is not one of request"),
    "unknown type": (build_definition(build_field("A", "in32")), "Sample.A", "unknown type 'in32', int32 is meant?"),
    "array of arrays": (build_definition(build_field("A", "[][]int32")), "Sample.A", "unknown type"),
    "array of records": (build_definition(build_field("A", "[]records")), "Sample.A", "array of records"),
    "unknown struct": (build_definition(build_field("A", "[]Gone")), "Sample.A", "no struct Gone is declared"),
    "unknown struct in a struct that nothing names": (
        build_definition(commonStructs=[build_struct("C", build_field("A", "Gone"))]),
        "Sample.C.A",
        "no struct Gone is declared",
    ),
    "a struct twice": (
        build_definition(
            build_field("A", "X", fields=[build_field("B")]), build_field("C", "X", fields=[build_field("D")])
        ),
        "Sample.C",
        "struct X is declared twice",
    ),
    "a struct with the message's name": (
        build_definition(build_field("A", "Sample", fields=[build_field("B")])),
        "Sample.A",
        "has the name of its message",
    ),
    "a struct that can't be a class": (
        build_definition(commonStructs=[build_struct("None", build_field("A"))]),
        "Sample",
        "is not a valid class name",
    ),
    "a field twice": (
        build_definition(build_field("A"), build_field("A", "string")),
        "Sample.A",
        "duplicate field name",
    ),
    "a field twice but for case": (
        build_definition(build_field("AbC"), build_field("abC")),
        "Sample.abC",
        "duplicate field name",
    ),
    "a struct in itself": (
        build_definition(build_field("A", "X"), commonStructs=[build_struct("X", build_field("B", "[]X"))]),
        "Sample.A.B",
        "contains itself",
    ),
    "a struct in itself by another": (
        build_definition(
            build_field("A", "X"),
            commonStructs=[build_struct("X", build_field("B", "Y")), build_struct("Y", build_field("C", "X"))],
        ),
        "Sample.A.B.C",
        "struct X contains itself",
    ),
    "fields under a scalar": (
        build_definition(build_field("A", fields=[build_field("B")])),
        "Sample.A",
        "which is not a struct",
    ),
    "versions missing": (build_definition({"name": "A", "type": "int8"}), "Sample.A", "versions is missing"),
    "valid versions missing": (
        {"type": "data", "name": "Sample", "fields": []},
        "Sample",
        "validVersions is missing",
    ),
    "flexible versions missing": (
        {"type": "data", "name": "Sample", "validVersions": "0", "fields": []},
        "Sample",
        "flexibleVersions is missing",
    ),
    "fields missing": (
        {"type": "data", "name": "Sample", "validVersions": "0", "flexibleVersions": "none"},
        "Sample",
        "fields must be a list of objects",
    ),
    "a malformed range": (
        build_definition(build_field("A", versions="1..2")),
        "Sample.A",
        "versions: '1..2' is not a version range",
    ),
    "a range that is empty": (build_definition(build_field("A", versions="3-2")), "Sample.A", "is empty"),
    "a range beyond int16": (build_definition(build_field("A", versions="40000+")), "Sample.A", "beyond 32767"),
    "a closed flexible range": (build_definition(flexibleVersions="0-1"), "Sample", "must be open at its end"),
    "duplicate tag": (
        build_definition(build_field("A", **TAG_0), build_field("B", **TAG_0)),
        "Sample",
        "each once; they are 0, 0",
    ),
    "a tag left out": (
        build_definition(build_field("A", **TAG_0), build_field("B", tag=2, taggedVersions="0+")),
        "Sample",
        "they are 0, 2",
    ),
    "tag without versions": (build_definition(build_field("A", tag=0)), "Sample.A", "a tag without taggedVersions"),
    "versions without tag": (
        build_definition(build_field("A", taggedVersions="0+")),
        "Sample.A",
        "taggedVersions without a tag",
    ),
    "a tag that is not a number": (
        build_definition(build_field("A", tag="x", taggedVersions="0+")),
        "Sample.A",
        "tag 'x' is not a number",
    ),
    "a closed tagged range": (
        build_definition(build_field("A", tag=0, taggedVersions="0-1")),
        "Sample.A",
        "must be open at its end",
    ),
    "tagged where absent": (
        build_definition(build_field("A", versions="1+", **TAG_0)),
        "Sample.A",
        "reach outside the versions 1+",
    ),
    "tagged where not flexible": (
        build_definition(build_field("A", **TAG_0), flexibleVersions="1+"),
        "Sample.A",
        "reach outside flexibleVersions 1+",
    ),
    "null default where not nullable": (
        build_definition(build_field("A", "string", default="null")),
        "Sample.A",
        "default null, but nullableVersions none",
    ),
    "null default where nullable later": (
        build_definition(build_field("A", "string", default="null", nullableVersions="1+")),
        "Sample.A",
        "nullableVersions 1+ are not all",
    ),
    "nullable int": (
        build_definition(build_field("A", nullableVersions="0+")),
        "Sample.A",
        "a type that can't be null",
    ),
    "default beyond its type": (
        build_definition(build_field("A", "int8", default=128)),
        "Sample.A",
        "outside int8, -128 to 127",
    ),
    "default that is not a number": (
        build_definition(build_field("A", default="x")),
        "Sample.A",
        "'x' is not a valid int32",
    ),
    "default that is not a bool": (
        build_definition(build_field("A", "bool", default="yes")),
        "Sample.A",
        "neither true nor false",
    ),
    "default that is not a float": (
        build_definition(build_field("A", "float64", default="x")),
        "Sample.A",
        "'x' is not a valid float64",
    ),
    "default that is not a UUID": (
        build_definition(build_field("A", "uuid", default="x")),
        "Sample.A",
        "'x' is not a UUID",
    ),
    "default of an array": (
        build_definition(build_field("A", "[]int8", default="[1]")),
        "Sample.A",
        "an array starts empty or null",
    ),
    "default of a struct": (
        build_definition(build_field("A", "X", default="x", fields=[build_field("B")])),
        "Sample.A",
        "a struct starts new or null",
    ),
    "default of bytes": (
        build_definition(build_field("A", "bytes", default="x")),
        "Sample.A",
        "bytes start empty or null",
    ),
    "ignorable that is not a bool": (
        build_definition(build_field("A", ignorable="maybe")),
        "Sample.A",
        "neither true nor false",
    ),
    "about that is not a text": (build_definition(build_field("A", about=1)), "Sample.A", "about must be a string"),
    "fields that are not a list": (build_definition(fields={}), "Sample", "fields must be a list of objects"),
    "api key beyond int16": (build_definition(apiKey=32768), "Sample", "apiKey 32768 is not a valid int16"),
    "api key that is not a number": (build_definition(apiKey="94"), "Sample", "apiKey '94' is not a valid int16"),
    "listeners that are not a list": (build_definition(listeners="broker"), "Sample", "a list of strings"),
}


@pytest.mark.parametrize(("source", "field_path", "rule"), INVALID_DEFINITIONS.values(), ids=list(INVALID_DEFINITIONS))
def test_invalid_definition_reports_field_rule_and_line(source: Definition, field_path: str, rule: str) -> None:
    error = catch_schema_error(source)
    assert error.field == field_path
    assert rule in error.rule
    lines = dump_definition(source).splitlines()
    assert error.line is not None
    field_name = error.field.split(".")[-1]
    assert f'"{field_name}"' in lines[error.line - 1]


def test_text_of_an_error_names_file_line_field_and_rule() -> None:
    source = (
        '{"type": "data", "name": "Sample", "validVersions": "0", "flexibleVersions": "0+", "fields": [\n'
        '{"name": "A", "type": "X", "versions": "0+", "fields": [\n'
        '{"name": "B", "type": "in32", "versions": "0+"}\n]}]}'
    )
    assert str(catch_schema_error(source)) == f"{FILE}:3: Sample.A.B: unknown type 'in32', int32 is meant?"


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
        ("string", "x", "x"),
        ("string", None, ""),
        ("bytes", None, b""),
        ("[]int32", None, DefaultForm.EMPTY_ARRAY),
        ("records", None, None),
    ],
)
def test_default_is_converted_to_the_field_type(kind: str, raw: object, value: object) -> None:
    """JSON's null means that there is no default. Only the string "null" means null."""
    nullable: dict[str, Any] = {"nullableVersions": "0+"} if kind in ("string", "bytes", "[]int32") else {}
    schema = parse_message(dump_definition(build_definition(build_field("A", kind, default=raw, **nullable))), FILE)
    assert schema.root.fields[0].default == value


@pytest.mark.parametrize("kind", ["string", "bytes", "records", "[]int32"])
def test_string_null_makes_null_the_default(kind: str) -> None:
    schema = parse_message(
        dump_definition(build_definition(build_field("A", kind, default="null", nullableVersions="0+"))), FILE
    )
    assert schema.root.fields[0].default is None


@pytest.mark.parametrize(("range_text", "low", "high"), [("3", 3, 3), ("0-4", 0, 4), ("2+", 2, 32767)])
def test_version_range_is_parsed_with_inclusive_bounds(range_text: str, low: int, high: int) -> None:
    versions = Versions.parse(range_text)
    assert versions.lowest == low
    assert versions.highest == high
    assert str(versions) == range_text
    assert list(versions) == list(range(low, high + 1))
    assert versions
    assert low in versions
    assert high + 1 not in versions
    assert "3" not in versions


def test_version_range_none_is_empty() -> None:
    versions = Versions.parse(" none ")
    assert versions.lowest == 0
    assert versions.highest == -1
    assert str(versions) == "none"
    assert list(versions) == []
    assert not versions
    assert 0 not in versions
    assert "3" not in versions


def test_version_ranges_intersect() -> None:
    assert Versions.parse("0-4") & Versions.parse("2+") == Versions.parse("2-4")
    assert Versions.parse("0-1") & Versions.parse("2+") == NO_VERSIONS


def test_field_names_are_converted_for_python_and_json() -> None:
    """KRaft is one word in Python, and in JSON only the first letter changes."""
    assert snake_case("KRaftVersionFeature") == "kraft_version_feature"
    assert snake_case("ISRs") == "is_rs"
    assert snake_case("TopicIDs") == "topic_i_ds"
    assert snake_case("ThrottleTimeMs") == "throttle_time_ms"
    assert json_name("KRaftVersionFeature") == "kRaftVersionFeature"
    attributes = [attribute_name(name) for name in ("From", "Self", "Schema", "Class", "Name")]
    assert attributes == ["from_", "self_", "schema_", "class_", "name"]
