"""Tests that an untrusted definition costs time and memory in proportion to its size, or is rejected (K5)."""

from __future__ import annotations

import os
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet, UnsupportedVersionError
from kafkaproto.compiler.functions import source_of
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import class_of
from kafkaproto.schema import limits
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.parse import parse_message
from kafkaproto.schema.text import without_comments
from kafkaproto.tools.inspect.schema_diff import compare
from kafkaproto.tools.inspect.schema_text import definition_lines, layout_json
from tests.growth import grows_in_proportion
from tests.unit.codec.memory import measure_peak_memory
from tests.unit.codec.samples import Definition, build_definition, build_field, dump_definition

ZIP_ENCRYPTED_FLAG = 0x01
ZIP_PATCHED_FLAG = 0x20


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


@pytest.mark.parametrize("piece", ['\\"', '"a', "/* ", '"a" // "b\n'])
def test_removing_comments_takes_linear_time(piece: str) -> None:
    """Regression: 400 KB of escaped quotes took many minutes, since each began a string without an end."""
    assert grows_in_proportion(lambda size: "//\n" + piece * size, without_comments, size=20_000)


@pytest.mark.parametrize("define", [define_plain_fields, define_structs, define_tags])
def test_parsing_takes_linear_time(define: Callable[[int], str]) -> None:
    """Regression: 20,000 plain fields took minutes."""
    assert grows_in_proportion(define, lambda source: parse_message(source, "Sample.json"), size=150)


def make_schema_builder(define: Callable[[int], str]) -> Callable[[int], MessageSchema]:
    return lambda size: parse_message(define(size), "Sample.json")


@pytest.mark.parametrize("define", [define_plain_fields, define_tags])
def test_resolving_a_layout_takes_linear_time(define: Callable[[int], str]) -> None:
    assert grows_in_proportion(make_schema_builder(define), lambda schema: resolve(schema, version=0), size=500)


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


# Each source, and the field path and rule that its error names.
OVER_LIMIT = {
    "characters": (
        " " * limits.MAX_CHARACTERS + dump_definition(build_definition()),
        "",
        "longer than 1048576 characters",
    ),
    "brackets": ('{"name": ' + "[" * 100_000, "", "nested too deeply"),
    "brackets in an error": ('{"name": ' + "[" * 900 + "]" * 900 + "}", "", ""),
    "fields": (define_plain_fields(limits.MAX_FIELDS + 1), "Sample", "5001 fields"),
    "fields by use": (
        dump_definition(nest_common_structs(depth=6, uses=4)),
        "Sample.First",
        "9556 fields, counting a struct once for each use",
    ),
    "fields by use in 3 KB": (
        dump_definition(nest_common_structs(depth=25, uses=9)),
        "Sample.First" + ".F0" * 20,
        "fields, counting a struct",
    ),
    "structs in structs": (
        dump_definition(nest_inline_structs(limits.MAX_DEPTH + 1)),
        "Sample.F32.F31.",
        "more than 32 deep",
    ),
    "common structs in a row": (
        dump_definition(nest_common_structs(depth=2000, uses=1)),
        "Sample.First.F0.F0.",
        "more than 32 deep",
    ),
    "a name": (dump_definition(build_definition(build_field("N" * 256))), "Sample", "name of 256 characters"),
    "the name of a struct": (
        dump_definition(build_definition(build_field("A", "[]" + "N" * 256, fields=[]))),
        "Sample.A",
        "type of 256 characters",
    ),
    "a default": (
        dump_definition(build_definition(build_field("A", "string", default="x" * 256))),
        "Sample.A",
        "default of 256 characters",
    ),
    "a tag": (
        dump_definition(build_definition(build_field("A", tag=2**31, taggedVersions="0+"))),
        "Sample",
        "they are 2147483648",
    ),
    "a version": (dump_definition(build_definition(validVersions="0-999999999")), "Sample", "beyond 32767"),
    "digits": (dump_definition(build_definition(validVersions="0-" + "9" * 5000)), "Sample", "validVersions"),
}


@pytest.mark.parametrize(("source", "field_path", "rule"), OVER_LIMIT.values(), ids=list(OVER_LIMIT))
def test_definition_over_a_limit_reports_field_and_rule(source: str, field_path: str, rule: str) -> None:
    with pytest.raises(SchemaError) as caught:
        parse_message(source, "Sample.json")
    assert caught.value.file == "Sample.json"
    assert caught.value.field.startswith(field_path)
    assert rule in caught.value.rule
    assert len(str(caught.value)) < 10_000


def test_field_limit_of_a_set_counts_each_version(tmp_path: Path) -> None:
    """Two sets are compared version by version."""
    for number in range(3):
        source = build_definition(
            build_field("A"), build_field("B"), build_field("C"), name=f"Sample{number}", validVersions="0+"
        )
        (tmp_path / f"{number}.json").write_text(dump_definition(source))
    with pytest.raises(SchemaError, match=r"2\.json: Sample2: with it the definitions have more than 200000 fields"):
        SchemaSet.from_path(tmp_path)


def test_version_with_zero_byte_array_elements_is_unsupported() -> None:
    """Four bytes would stand for a million of them."""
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


def write_jar(path: Path, members: dict[str, str], compression: int = zipfile.ZIP_DEFLATED) -> Path:
    with zipfile.ZipFile(path, "w", compression) as archive:
        for name, content in members.items():
            archive.writestr(f"common/message/{name}.json", content)
    return path


@pytest.mark.parametrize("compression", [zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
def test_jar_member_is_not_decompressed_beyond_the_limit(tmp_path: Path, compression: int) -> None:
    """Regression: 1 MB became 1 GB."""
    jar = write_jar(tmp_path / "x.jar", {"Large": " " * 12_000_000}, compression)

    def assert_rejected() -> None:
        with pytest.raises(SchemaError, match=r"x\.jar!common/message/Large\.json: (longer than|compressed with)"):
            SchemaSet.from_path(jar)

    assert measure_peak_memory(assert_rejected) < 6 * limits.MAX_CHARACTERS


def test_total_size_of_definitions_in_a_jar_is_limited(tmp_path: Path) -> None:
    members = {f"A{n}": dump_definition(build_definition(name=f"A{n}")) + " " * 1_000_000 for n in range(17)}
    jar = write_jar(tmp_path / "x.jar", members)
    assert jar.stat().st_size < 100_000
    with pytest.raises(SchemaError, match=r"x\.jar: more than 16777216 characters of definitions"):
        SchemaSet.from_path(jar)


@pytest.mark.parametrize(("flag", "reason"), [(ZIP_ENCRYPTED_FLAG, "encrypted"), (ZIP_PATCHED_FLAG, "patched")])
def test_jar_with_an_unsupported_zip_flag_is_rejected(tmp_path: Path, flag: int, reason: str) -> None:
    jar = write_jar(tmp_path / "x.jar", {"Sample": dump_definition(build_definition())})
    data = bytearray(jar.read_bytes())
    local_header_flags = data.index(b"PK\x03\x04") + 6
    central_directory_flags = data.index(b"PK\x01\x02") + 8
    data[local_header_flags] |= flag
    data[central_directory_flags] |= flag
    jar.write_bytes(data)
    with pytest.raises(SchemaError, match=rf"x\.jar: can't be read as a jar: .*{reason}"):
        SchemaSet.from_path(jar)


def test_deeply_nested_directories_raise_schema_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A path of that length can be made, and removed, only step by step."""
    monkeypatch.chdir(tmp_path)
    for _ in range(1100):
        Path("a").mkdir()
        os.chdir("a")
    try:
        with pytest.raises(SchemaError):
            SchemaSet.from_path(tmp_path)
    finally:
        for _ in range(1100):
            os.chdir("..")
            Path("a").rmdir()
