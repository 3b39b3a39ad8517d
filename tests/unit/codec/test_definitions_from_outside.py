"""K5: a definition from outside takes time and memory in proportion to its size, or is refused with the reason."""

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

from .memory import peak_of
from .samples import Definition, definition, field, text


def plain(fields: int) -> str:
    return text(definition(*(field(f"F{n}") for n in range(fields))))


def many_uses(fields: int) -> str:
    """Of one struct, whose fields have the same names each time."""
    common = {"name": "Common", "versions": "0+", "fields": [field("A", "string"), field("B", "[]int32")]}
    return text(definition(*(field(f"F{n}", "Common") for n in range(fields)), commonStructs=[common]))


def many_structs(fields: int) -> str:
    return text(definition(*(field(f"F{n}", f"[]S{n}", fields=[field("A", "string")]) for n in range(fields))))


def many_tags(fields: int) -> str:
    return text(definition(*(field(f"F{n}", tag=n, taggedVersions="0+") for n in range(fields))))


def levels(depth: int, uses: int) -> Definition:
    """Common structs, each of which has some fields of the next one: together there are ``uses ** depth``."""
    common = [
        {"name": f"S{n}", "versions": "0+", "fields": [field(f"F{use}", f"S{n + 1}") for use in range(uses)]}
        for n in range(depth)
    ]
    common.append({"name": f"S{depth}", "versions": "0+", "fields": [field("Last")]})
    return definition(field("First", "S0"), commonStructs=common)


def inline(depth: int) -> Definition:
    innermost = field("F0")
    for n in range(1, depth):
        innermost = field(f"F{n}", f"[]S{n}", fields=[innermost], nullableVersions="0+")
    return definition(innermost)


# -- in proportion


@pytest.mark.parametrize("piece", ['\\"', '"a', "/* ", '"a" // "b\n'])
def test_a_text_is_looked_at_once(piece: str) -> None:
    """Known fault: 400 KB of escaped quotes took many minutes, since each began a string without an end."""
    assert grows_in_proportion(lambda size: "//\n" + piece * size, without_comments, 20_000)


@pytest.mark.parametrize("make", [plain, many_structs, many_tags])
def test_reading_grows_with_the_fields(make: Callable[[int], str]) -> None:
    """Known fault: 20,000 plain fields took minutes."""
    assert grows_in_proportion(make, lambda source: parse_message(source, "Sample.json"), 150)


def schema_of(make: Callable[[int], str]) -> Callable[[int], MessageSchema]:
    return lambda size: parse_message(make(size), "Sample.json")


@pytest.mark.parametrize("make", [plain, many_tags])
def test_a_layout_grows_with_the_fields(make: Callable[[int], str]) -> None:
    assert grows_in_proportion(schema_of(make), lambda schema: resolve(schema, 0), 500)


@pytest.mark.parametrize("make", [plain, many_uses, many_structs])
def test_compiled_source_grows_with_the_fields(make: Callable[[int], str]) -> None:
    def source(schema: MessageSchema) -> str:
        message = class_of(schema)
        return source_of(resolve(schema, 0), {**message.STRUCTS, schema.name: message})

    assert grows_in_proportion(schema_of(make), source, 150)


def test_the_deepest_and_the_widest_can_do_all_that_others_can(tmp_path: Path) -> None:
    for name, source in {
        "deep": text(inline(limits.MAX_DEPTH)),
        "wide": plain(limits.MAX_FIELDS),
        "tagged": many_tags(1000),
    }.items():
        folder = tmp_path / name
        folder.mkdir()
        (folder / "Sample.json").write_text(source)
        made = SchemaSet.from_path(folder)
        message = made.message("Sample")()
        inner = message
        while structs := [one for one in inner.FIELDS if getattr(inner, one) == []]:
            below = type(message).STRUCTS[f"S{structs[0][1:]}"]()
            setattr(inner, structs[0], [below])
            inner = below  # type: ignore[assignment]
        data = made.encode(message, 0)
        assert made.decode("Sample", 0, data) == message
        assert made.from_json("Sample", 0, made.to_json(message, 0)) == message
        assert made.explain("Sample", 0, data).fault is None
        assert made.explain("Sample", 0, data[:-1]).fault is not None
        assert len(list(definition_lines(made.schema("Sample")))) > made.schema("Sample").field_count
        assert layout_json(resolve(made.schema("Sample"), 0))
        assert not compare(made, made)


# -- refused


TOO_MUCH = {
    "characters": (" " * limits.MAX_CHARACTERS + text(definition()), "", "longer than 1048576 characters"),
    "brackets": ('{"name": ' + "[" * 100_000, "", "nested too deeply"),
    "brackets in an error": ('{"name": ' + "[" * 900 + "]" * 900 + "}", "", ""),
    "fields": (plain(limits.MAX_FIELDS + 1), "Sample", "5001 fields"),
    "fields by use": (text(levels(6, 4)), "Sample.First", "9556 fields, counting a struct once for each use"),
    "fields by use in 3 KB": (text(levels(25, 9)), "Sample.First" + ".F0" * 20, "fields, counting a struct"),
    "structs in structs": (text(inline(limits.MAX_DEPTH + 1)), "Sample.F32.F31.", "more than 32 deep"),
    "common structs in a row": (text(levels(2000, 1)), "Sample.First.F0.F0.", "more than 32 deep"),
    "a name": (text(definition(field("N" * 256))), "Sample", "name of 256 characters"),
    "the name of a struct": (
        text(definition(field("A", "[]" + "N" * 256, fields=[]))),
        "Sample.A",
        "type of 256 characters",
    ),
    "a default": (text(definition(field("A", "string", default="x" * 256))), "Sample.A", "default of 256 characters"),
    "a tag": (text(definition(field("A", tag=2**31, taggedVersions="0+"))), "Sample", "they are 2147483648"),
    "a version": (text(definition(validVersions="0-999999999")), "Sample", "beyond 32767"),
    "digits": (text(definition(validVersions="0-" + "9" * 5000)), "Sample", "validVersions"),
}


@pytest.mark.parametrize(("source", "where", "rule"), TOO_MUCH.values(), ids=list(TOO_MUCH))
def test_what_is_too_much_is_named(source: str, where: str, rule: str) -> None:
    with pytest.raises(SchemaError) as caught:
        parse_message(source, "Sample.json")
    assert caught.value.file == "Sample.json"
    assert caught.value.field.startswith(where)
    assert rule in caught.value.rule
    assert len(str(caught.value)) < 10_000


def test_versions_count_too(tmp_path: Path) -> None:
    """Two sets are compared version by version."""
    for number in range(3):
        source = definition(field("A"), field("B"), field("C"), name=f"Sample{number}", validVersions="0+")
        (tmp_path / f"{number}.json").write_text(text(source))
    with pytest.raises(SchemaError, match=r"2\.json: Sample2: with it the definitions have more than 200000 fields"):
        SchemaSet.from_path(tmp_path)


def test_elements_without_bytes_have_no_form() -> None:
    """Four bytes would stand for a million of them."""
    schema = parse_message(
        text(definition(field("A", "[]X", fields=[field("B", versions="1+")]), flexibleVersions="none")), "Sample.json"
    )
    with pytest.raises(UnsupportedVersionError, match=r"Sample\.X: version 0 "):
        resolve(schema, 0)
    assert resolve(schema, 1).root.fields


def test_kafka_needs_far_less() -> None:
    """Each limit leaves its own definitions room to grow at least fivefold."""
    bundled = SchemaSet.bundled("static-configs")
    schemas = [bundled.schema(name) for name in bundled.names]
    structs = [struct for schema in schemas for struct in (schema.root, *schema.structs.values())]
    names = [struct.name for struct in structs] + [spec.name for struct in structs for spec in struct.fields]
    assert 5 * max(map(len, names)) < limits.MAX_NAME
    assert 5 * max(schema.field_count for schema in schemas) < limits.MAX_FIELDS
    assert 5 * sum(schema.field_count * len(schema.valid_versions) for schema in schemas) < limits.MAX_SOURCE_FIELDS


# -- jars and folders


def jar_of(path: Path, members: dict[str, str], compression: int = zipfile.ZIP_DEFLATED) -> Path:
    with zipfile.ZipFile(path, "w", compression) as archive:
        for name, content in members.items():
            archive.writestr(f"common/message/{name}.json", content)
    return path


@pytest.mark.parametrize("compression", [zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
def test_a_jar_is_not_unpacked_further_than_it_may(tmp_path: Path, compression: int) -> None:
    """Known fault: 1 MB became 1 GB."""
    jar = jar_of(tmp_path / "x.jar", {"Large": " " * 12_000_000}, compression)

    def refused() -> None:
        with pytest.raises(SchemaError, match=r"x\.jar!common/message/Large\.json: (longer than|compressed with)"):
            SchemaSet.from_path(jar)

    assert peak_of(refused) < 6 * limits.MAX_CHARACTERS


def test_a_jar_of_many_large_definitions(tmp_path: Path) -> None:
    members = {f"A{n}": text(definition(name=f"A{n}")) + " " * 1_000_000 for n in range(17)}
    jar = jar_of(tmp_path / "x.jar", members)
    assert jar.stat().st_size < 100_000
    with pytest.raises(SchemaError, match=r"x\.jar: more than 16777216 characters of definitions"):
        SchemaSet.from_path(jar)


@pytest.mark.parametrize(("flag", "says"), [(1, "encrypted"), (32, "patched")])
def test_a_jar_of_a_kind_that_is_not_read(tmp_path: Path, flag: int, says: str) -> None:
    jar = jar_of(tmp_path / "x.jar", {"Sample": text(definition())})
    data = bytearray(jar.read_bytes())
    data[data.index(b"PK\x03\x04") + 6] |= flag
    data[data.index(b"PK\x01\x02") + 8] |= flag
    jar.write_bytes(data)
    with pytest.raises(SchemaError, match=rf"x\.jar: can't be read as a jar: .*{says}"):
        SchemaSet.from_path(jar)


def test_folders_in_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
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
