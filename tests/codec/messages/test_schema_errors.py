"""Tests that the error for an invalid definition names its file, line, field and rule.

See K2 in docs/dev/requirements.md.
``build_definition`` defines a message named Sample, by default with the flexible versions 0 to 2.
``build_field`` takes a name and a type, by default int32, and defines the field for all versions.
"""

from __future__ import annotations

import pytest

from kafkaproto import SchemaError
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.text import load_object
from tests.support.codec.definitions import Definition, build_definition, build_field, dump_definition

pytestmark = pytest.mark.debian


FILE = "message/Sample.json"
TAG_0 = {"tag": 0, "taggedVersions": "0+"}


def catch_schema_error(source: str | Definition) -> SchemaError:
    with pytest.raises(SchemaError) as caught:
        parse_message(source if isinstance(source, str) else dump_definition(source), FILE)
    assert caught.value.file == FILE
    assert str(caught.value).startswith(FILE)
    return caught.value


def test_trailing_comma_is_reported_at_its_line() -> None:
    error = catch_schema_error(
        '{\n  "type": "data",\n  "name": "Sample",\n  "validVersions": "0",\n  "fields": [\n'
        '    {"name": "A", "type": "int8", "versions": "0+"},\n  ]\n}\n'
    )
    assert error.line == 6
    assert "comma with nothing after it" in error.rule


def test_invalid_key_after_a_comma_is_reported_at_its_own_line():
    with pytest.raises(SchemaError, match="property name") as caught:
        load_object('{"name": "Sample",\n type: "data"}', file="Sample.json")
    assert caught.value.line == 2


@pytest.mark.parametrize(
    ("source", "line", "rule"),
    [
        pytest.param('{\n"type": "data"\n"name": "Sample"\n}', 3, "not JSON", id="missing comma"),
        pytest.param("[]", 1, "JSON object", id="array"),
        pytest.param("", 1, "not JSON", id="empty"),
        pytest.param('{"a": "' + "x" * 9, 1, "not JSON", id="unterminated string"),
        pytest.param("[" * 100_000, None, "nested too deeply", id="deep nesting"),
        pytest.param('{"apiKey": ' + "9" * 5000 + "}", None, "not JSON", id="huge number"),
    ],
)
def test_invalid_json_reports_line_and_reason(source: str, line: int | None, rule: str) -> None:
    error = catch_schema_error(source)
    assert error.line == line
    assert error.field == ""
    assert rule in error.rule


def build_struct(name: str, *fields: Definition, versions: str = "0+") -> Definition:
    return {"name": name, "versions": versions, "fields": list(fields)}


@pytest.mark.parametrize(
    ("source", "field_path", "rule"),
    [
        pytest.param(
            build_definition(build_field("A", nullableVersion="0+")),
            "Sample.A",
            "'nullableVersion', nullableVersions is meant?",
            id="misspelt key of a field",
        ),
        pytest.param(
            build_definition(flexibleVersion="0+"),
            "Sample",
            "flexibleVersions is meant?",
            id="misspelt key of a message",
        ),
        pytest.param(
            build_definition(commonStructs=[{**build_struct("C"), "feilds": []}]),
            "Sample.C",
            "fields is meant?",
            id="misspelt key of a common struct",
        ),
        pytest.param(build_definition(build_field("")), "Sample", "not made of letters and digits", id="no name"),
        pytest.param(
            build_definition(build_field("A-B")), "Sample", "not made of letters and digits", id="name with a dash"
        ),
        pytest.param(build_definition({"name": "A", "versions": "0+"}), "Sample.A", "type is missing", id="no type"),
        pytest.param(build_definition(type="reqest"), "Sample", "'reqest' is not one of request", id="unknown kind"),
        pytest.param(
            build_definition(build_field("A", "in32")),
            "Sample.A",
            "unknown type 'in32', int32 is meant?",
            id="unknown type",
        ),
        pytest.param(build_definition(build_field("A", "[][]int32")), "Sample.A", "unknown type", id="array of arrays"),
        pytest.param(
            build_definition(build_field("A", "[]records")), "Sample.A", "array of records", id="array of records"
        ),
        pytest.param(
            build_definition(build_field("A", "[]Gone")), "Sample.A", "no struct Gone is declared", id="unknown struct"
        ),
        pytest.param(
            build_definition(commonStructs=[build_struct("C", build_field("A", "Gone"))]),
            "Sample.C.A",
            "no struct Gone is declared",
            id="unknown struct in a struct that nothing names",
        ),
        pytest.param(
            build_definition(
                build_field("A", "X", fields=[build_field("B")]), build_field("C", "X", fields=[build_field("D")])
            ),
            "Sample.C",
            "struct X is declared twice",
            id="a struct twice",
        ),
        pytest.param(
            build_definition(build_field("A", "Sample", fields=[build_field("B")])),
            "Sample.A",
            "has the name of its message",
            id="a struct with the message's name",
        ),
        pytest.param(
            build_definition(commonStructs=[build_struct("None", build_field("A"))]),
            "Sample",
            "is not a valid class name",
            id="a struct that can't be a class",
        ),
        pytest.param(
            build_definition(build_field("A"), build_field("A", "string")),
            "Sample.A",
            "duplicate field name",
            id="a field twice",
        ),
        pytest.param(
            build_definition(build_field("AbC"), build_field("abC")),
            "Sample.abC",
            "duplicate field name",
            id="a field twice but for case",
        ),
        pytest.param(
            build_definition(build_field("A", "X"), commonStructs=[build_struct("X", build_field("B", "[]X"))]),
            "Sample.A.B",
            "contains itself",
            id="a struct in itself",
        ),
        pytest.param(
            build_definition(
                build_field("A", "X"),
                commonStructs=[build_struct("X", build_field("B", "Y")), build_struct("Y", build_field("C", "X"))],
            ),
            "Sample.A.B.C",
            "struct X contains itself",
            id="a struct in itself by another",
        ),
        pytest.param(
            build_definition(build_field("A", fields=[build_field("B")])),
            "Sample.A",
            "which is not a struct",
            id="fields under a scalar",
        ),
        pytest.param(
            build_definition({"name": "A", "type": "int8"}), "Sample.A", "versions is missing", id="versions missing"
        ),
        pytest.param(
            {"type": "data", "name": "Sample", "fields": []},
            "Sample",
            "validVersions is missing",
            id="valid versions missing",
        ),
        pytest.param(
            {"type": "data", "name": "Sample", "validVersions": "0", "fields": []},
            "Sample",
            "flexibleVersions is missing",
            id="flexible versions missing",
        ),
        pytest.param(
            {"type": "data", "name": "Sample", "validVersions": "0", "flexibleVersions": "none"},
            "Sample",
            "fields must be a list of objects",
            id="fields missing",
        ),
        pytest.param(
            build_definition(build_field("A", versions="1..2")),
            "Sample.A",
            "versions: '1..2' is not a version range",
            id="a malformed range",
        ),
        pytest.param(
            build_definition(build_field("A", versions="3-2")), "Sample.A", "is empty", id="a range that is empty"
        ),
        pytest.param(
            build_definition(build_field("A", versions="40000+")), "Sample.A", "beyond 32767", id="a range beyond int16"
        ),
        pytest.param(
            build_definition(flexibleVersions="0-1"), "Sample", "must be open at its end", id="a closed flexible range"
        ),
        pytest.param(
            build_definition(build_field("A", **TAG_0), build_field("B", **TAG_0)),
            "Sample",
            "A and B both have the tag 0",
            id="duplicate tag",
        ),
        pytest.param(
            build_definition(build_field("A", tag=-1, taggedVersions="0+")),
            "Sample.A",
            "tag -1 is not between 0 and 2147483646",
            id="a negative tag",
        ),
        pytest.param(
            build_definition(build_field("A", tag=2**31 - 1, taggedVersions="0+")),
            "Sample.A",
            "tag 2147483647 is not between 0 and 2147483646",
            id="a tag that Kafka cannot write",
        ),
        pytest.param(
            build_definition(build_field("A", tag=0)),
            "Sample.A",
            "a tag without taggedVersions",
            id="tag without versions",
        ),
        pytest.param(
            build_definition(build_field("A", taggedVersions="0+")),
            "Sample.A",
            "taggedVersions without a tag",
            id="versions without tag",
        ),
        pytest.param(
            build_definition(build_field("A", tag="x", taggedVersions="0+")),
            "Sample.A",
            "tag 'x' is not a number",
            id="a tag that is not a number",
        ),
        pytest.param(
            build_definition(build_field("A", tag=0, taggedVersions="0-1")),
            "Sample.A",
            "must be open at its end",
            id="a closed tagged range",
        ),
        pytest.param(
            build_definition(build_field("A", versions="1+", **TAG_0)),
            "Sample.A",
            "reach outside the versions 1+",
            id="tagged where absent",
        ),
        pytest.param(
            build_definition(build_field("A", **TAG_0), flexibleVersions="1+"),
            "Sample.A",
            "reach outside flexibleVersions 1+",
            id="tagged where not flexible",
        ),
        pytest.param(
            build_definition(build_field("A", "string", default="null")),
            "Sample.A",
            "default null, but nullableVersions none",
            id="null default where not nullable",
        ),
        pytest.param(
            build_definition(build_field("A", "string", default="null", nullableVersions="1+")),
            "Sample.A",
            "nullableVersions 1+ are not all",
            id="null default where nullable later",
        ),
        pytest.param(
            build_definition(build_field("A", nullableVersions="0+")),
            "Sample.A",
            "a type that can't be null",
            id="nullable int",
        ),
        pytest.param(
            build_definition(build_field("A", "int8", default=128)),
            "Sample.A",
            "outside int8, -128 to 127",
            id="default beyond its type",
        ),
        pytest.param(
            build_definition(build_field("A", default="x")),
            "Sample.A",
            "'x' is not a valid int32",
            id="default that is not a number",
        ),
        pytest.param(
            build_definition(build_field("A", "bool", default="yes")),
            "Sample.A",
            "neither true nor false",
            id="default that is not a bool",
        ),
        pytest.param(
            build_definition(build_field("A", "float64", default="x")),
            "Sample.A",
            "'x' is not a valid float64",
            id="default that is not a float",
        ),
        pytest.param(
            build_definition(build_field("A", "uuid", default="x")),
            "Sample.A",
            "'x' is not a UUID",
            id="default that is not a UUID",
        ),
        pytest.param(
            build_definition(build_field("A", "[]int8", default="[1]")),
            "Sample.A",
            "an array starts empty or null",
            id="default of an array",
        ),
        pytest.param(
            build_definition(build_field("A", "X", default="x", fields=[build_field("B")])),
            "Sample.A",
            "a struct starts new or null",
            id="default of a struct",
        ),
        pytest.param(
            build_definition(build_field("A", "bytes", default="x")),
            "Sample.A",
            "bytes start empty or null",
            id="default of bytes",
        ),
        pytest.param(
            build_definition(build_field("A", ignorable="maybe")),
            "Sample.A",
            "neither true nor false",
            id="ignorable that is not a bool",
        ),
        pytest.param(
            build_definition(build_field("A", about=1)),
            "Sample.A",
            "about must be a string",
            id="about that is not a text",
        ),
        pytest.param(
            build_definition(fields={}), "Sample", "fields must be a list of objects", id="fields that are not a list"
        ),
        pytest.param(
            build_definition(apiKey=32768), "Sample", "apiKey 32768 is not a valid int16", id="API key beyond int16"
        ),
        pytest.param(
            build_definition(apiKey="94"),
            "Sample",
            "apiKey '94' is not a valid int16",
            id="API key that is not a number",
        ),
        pytest.param(
            build_definition(listeners="broker"), "Sample", "a list of strings", id="listeners that are not a list"
        ),
    ],
)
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
