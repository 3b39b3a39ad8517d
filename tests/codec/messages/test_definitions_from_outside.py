"""Tests that an untrusted definition costs time in proportion to its size, or is rejected.

See K5 in docs/dev/requirements.md.
``build_definition`` defines a message named Sample, by default with the flexible versions 0 to 2.
``build_field`` takes a name and a type, by default int32, and defines the field for all versions.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet, UnsupportedVersionError
from kafkaproto.backends.compiler.functions import source_of
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import class_of
from kafkaproto.schema import limits
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.text import without_comments
from kafkaproto.tools.inspect.schema_diff import compare
from kafkaproto.tools.inspect.schema_text import definition_lines, layout_json
from tests.support.codec.definitions import Definition, build_definition, build_field, dump_definition
from tests.support.growth import grows_in_proportion

MAX_ERROR_LENGTH = 10_000
"""An error must not repeat a huge input."""


def define_plain_fields(count: int) -> str:
    return dump_definition(build_definition(*(build_field(f"F{n}") for n in range(count))))


def define_struct_uses(count: int) -> str:
    """Define a message whose fields all have the same common struct as their type."""
    common = {"name": "Common", "versions": "0+", "fields": [build_field("A", "string"), build_field("B", "[]int32")]}
    return dump_definition(
        build_definition(*(build_field(f"F{n}", "Common") for n in range(count)), commonStructs=[common])
    )


def define_structs(count: int) -> str:
    return dump_definition(
        build_definition(*(build_field(f"F{n}", f"[]S{n}", fields=[build_field("A", "string")]) for n in range(count)))
    )


def define_tags(count: int) -> str:
    return dump_definition(build_definition(*(build_field(f"F{n}", tag=n, taggedVersions="0+") for n in range(count))))


def nest_common_structs(depth: int, uses: int) -> Definition:
    """Define common structs that each use the next one ``uses`` times, which expands to ``uses ** depth`` fields."""
    common = []
    for level in range(depth):
        fields = [build_field(f"F{use}", f"S{level + 1}") for use in range(uses)]
        common.append({"name": f"S{level}", "versions": "0+", "fields": fields})
    common.append({"name": f"S{depth}", "versions": "0+", "fields": [build_field("Last")]})
    return build_definition(build_field("First", "S0"), commonStructs=common)


def nest_inline_structs(depth: int) -> Definition:
    innermost = build_field("F0")
    for n in range(1, depth):
        innermost = build_field(f"F{n}", f"[]S{n}", fields=[innermost], nullableVersions="0+")
    return build_definition(innermost)


@pytest.mark.extended
@pytest.mark.parametrize("piece", ['\\"', '"a', "/* ", '"a" // "b\n'])
def test_removing_comments_takes_linear_time(piece: str) -> None:
    """Regression: 400 KB of escaped quotes took many minutes, since each began a string without an end."""
    assert grows_in_proportion(lambda size: "//\n" + piece * size, without_comments, size=20_000)


@pytest.mark.extended
@pytest.mark.parametrize("define", [define_plain_fields, define_structs, define_tags])
def test_parsing_takes_linear_time(define: Callable[[int], str]) -> None:
    """Regression: 20,000 plain fields took minutes."""
    assert grows_in_proportion(define, lambda source: parse_message(source, "Sample.json"), size=150)


def make_schema_builder(define: Callable[[int], str]) -> Callable[[int], MessageSchema]:
    return lambda size: parse_message(define(size), "Sample.json")


@pytest.mark.extended
@pytest.mark.parametrize("define", [define_plain_fields, define_tags])
def test_resolving_a_layout_takes_linear_time(define: Callable[[int], str]) -> None:
    assert grows_in_proportion(make_schema_builder(define), lambda schema: resolve(schema, version=0), size=500)


@pytest.mark.extended
@pytest.mark.parametrize("define", [define_plain_fields, define_struct_uses, define_structs])
def test_compiling_takes_linear_time(define: Callable[[int], str]) -> None:
    def compile_source(schema: MessageSchema) -> str:
        message = class_of(schema)
        return source_of(resolve(schema, version=0), {**message.STRUCTS, schema.name: message})

    assert grows_in_proportion(make_schema_builder(define), compile_source, size=150)


def fill_nested_arrays(struct, struct_classes) -> None:
    """Give each array ``f<n>`` one element of its struct ``S<n>``, recursively."""
    for name in struct.FIELDS:
        if getattr(struct, name) == []:
            element = struct_classes["S" + name.removeprefix("f")]()
            setattr(struct, name, [element])
            fill_nested_arrays(element, struct_classes)


@pytest.mark.extended
@pytest.mark.parametrize(
    "source",
    [dump_definition(nest_inline_structs(limits.MAX_DEPTH)), define_plain_fields(limits.MAX_FIELDS), define_tags(1000)],
    ids=["deep", "wide", "tagged"],
)
def test_definition_at_the_limits_supports_every_operation(tmp_path: Path, source: str) -> None:
    (tmp_path / "Sample.json").write_text(source)
    schemas = SchemaSet.from_path(tmp_path)
    schema = schemas.schema("Sample")
    message = schemas.message("Sample")()
    fill_nested_arrays(message, message.STRUCTS)

    data = schemas.encode(message, version=0)

    assert schemas.decode("Sample", version=0, data=data) == message
    assert schemas.from_json("Sample", version=0, value=schemas.to_json(message, version=0)) == message
    assert schemas.explain("Sample", version=0, data=data).fault is None
    assert schemas.explain("Sample", version=0, data=data[:-1]).fault is not None
    assert len(list(definition_lines(schema))) > schema.field_count
    assert layout_json(resolve(schema, version=0))
    assert not compare(schemas, schemas)


@pytest.mark.parametrize(
    ("source", "field_path", "rule"),
    [
        pytest.param(
            " " * limits.MAX_CHARACTERS + dump_definition(build_definition()),
            "",
            "longer than 1048576 characters",
            id="characters",
        ),
        pytest.param('{"name": ' + "[" * 100_000, "", "nested too deeply", id="brackets"),
        pytest.param(define_plain_fields(limits.MAX_FIELDS + 1), "Sample", "5001 fields", id="fields"),
        # The six levels have 4 + 4**2 + ... + 4**6 fields, and the innermost structs another 4**6.
        pytest.param(
            dump_definition(nest_common_structs(depth=6, uses=4)),
            "Sample.First",
            "9556 fields, counting a struct once for each use",
            id="fields of reused structs",
        ),
        # The error names the innermost struct that exceeds the limit.
        pytest.param(
            dump_definition(nest_common_structs(depth=25, uses=9)),
            "Sample.First" + ".F0" * 20,
            "fields, counting a struct",
            id="exponential reuse of structs",
        ),
        pytest.param(
            dump_definition(nest_inline_structs(limits.MAX_DEPTH + 1)),
            "Sample.F32.F31.",
            "more than 32 deep",
            id="structs in structs",
        ),
        pytest.param(
            dump_definition(nest_common_structs(depth=2000, uses=1)),
            "Sample.First.F0.F0.",
            "more than 32 deep",
            id="common structs in a row",
        ),
        pytest.param(
            dump_definition(build_definition(build_field("N" * (limits.MAX_NAME + 1)))),
            "Sample",
            "name of 256 characters",
            id="a name",
        ),
        pytest.param(
            dump_definition(build_definition(build_field("A", "[]" + "N" * (limits.MAX_NAME + 1), fields=[]))),
            "Sample.A",
            "type of 256 characters",
            id="the name of a struct",
        ),
        pytest.param(
            dump_definition(build_definition(build_field("A", "string", default="x" * (limits.MAX_NAME + 1)))),
            "Sample.A",
            "default of 256 characters",
            id="a default",
        ),
        pytest.param(
            dump_definition(build_definition(build_field("A", tag=2**31, taggedVersions="0+"))),
            "Sample",
            "tag 2147483648 is not between",
            id="a tag",
        ),
        pytest.param(
            dump_definition(build_definition(validVersions="0-999999999")), "Sample", "beyond 32767", id="a version"
        ),
        pytest.param(
            dump_definition(build_definition(validVersions="0-" + "9" * 5000)), "Sample", "validVersions", id="digits"
        ),
    ],
)
def test_definition_over_a_limit_reports_field_and_rule(source: str, field_path: str, rule: str) -> None:
    with pytest.raises(SchemaError) as caught:
        parse_message(source, "Sample.json")
    assert caught.value.file == "Sample.json"
    assert caught.value.field.startswith(field_path)
    assert rule in caught.value.rule
    assert len(str(caught.value)) < MAX_ERROR_LENGTH


def test_deeply_nested_value_gives_a_short_error() -> None:
    source = '{"name": ' + "[" * 900 + "]" * 900 + "}"
    with pytest.raises(SchemaError) as caught:
        parse_message(source, "Sample.json")
    assert caught.value.file == "Sample.json"
    assert len(str(caught.value)) < MAX_ERROR_LENGTH


def test_field_limit_of_a_set_counts_each_version(tmp_path: Path) -> None:
    """Three fields in all 32,768 versions count as 98,304, so the third definition exceeds the limit."""
    for number in range(3):
        source = build_definition(
            build_field("A"), build_field("B"), build_field("C"), name=f"Sample{number}", validVersions="0+"
        )
        (tmp_path / f"{number}.json").write_text(dump_definition(source))
    with pytest.raises(SchemaError, match=r"2\.json: Sample2: with it the definitions have more than 200000 fields"):
        SchemaSet.from_path(tmp_path)


def test_version_with_zero_byte_array_elements_is_unsupported() -> None:
    """In version 0, X has no fields, so an array length alone could make the decoder build a million elements."""
    schema = parse_message(
        dump_definition(
            build_definition(build_field("A", "[]X", fields=[build_field("B", versions="1+")]), flexibleVersions="none")
        ),
        "Sample.json",
    )
    with pytest.raises(UnsupportedVersionError, match=r"Sample\.X: version 0 "):
        resolve(schema, version=0)
    assert resolve(schema, version=1).root.fields


def test_limits_are_at_least_five_times_what_kafka_needs() -> None:
    bundled = SchemaSet.bundled("static-configs")
    schemas = [bundled.schema(name) for name in bundled.names]
    names = []
    for schema in schemas:
        for struct in (schema.root, *schema.structs.values()):
            names.append(struct.name)
            names.extend(spec.name for spec in struct.fields)
    assert 5 * max(map(len, names)) < limits.MAX_NAME
    assert 5 * max(schema.field_count for schema in schemas) < limits.MAX_FIELDS
    assert 5 * sum(schema.field_count * len(schema.valid_versions) for schema in schemas) < limits.MAX_SOURCE_FIELDS
