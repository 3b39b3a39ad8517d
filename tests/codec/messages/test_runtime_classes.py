"""Tests the message classes that are built from a definition at run time.

See K2 and K3 in docs/dev/requirements.md.
``build_definition`` defines a message named Sample, by default with the flexible versions 0 to 2.
``build_field`` takes a name and a type, by default int32, and defines the field for all versions.
"""

from __future__ import annotations

import copy
import uuid
from pathlib import Path

import pytest

import kafkaproto
import kafkaproto.messages
from kafkaproto import Message, SchemaSet
from kafkaproto.schema.directories import bundled_directory
from tests.support.codec.definitions import Definition, build_definition, build_field, dump_definition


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
            build_field("Notes", "[]string", versions="1+", nullableVersions="1+"),
            build_field(
                "Parts",
                "[]Part",
                fields=[build_field("KRaftName", "string"), build_field("Data", "records", nullableVersions="0+")],
            ),
            build_field("One", "Other", versions="2+", nullableVersions="2+", default="null"),
            build_field("Late", "Other", versions="2+", tag=0, taggedVersions="2+"),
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


@pytest.mark.extended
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
    reserved_names = ["From", "Class", "Self", "Schema", "Bind", "UnknownTaggedFields"]
    names = [*reserved_names, "Float", "Name", "Uuid", "Len", "Items"]
    schemas = load_definition(
        tmp_path, build_definition(*(build_field(name, "float64", default=1.5) for name in names))
    )
    sample_class = schemas.message("Sample")
    assert sample_class.FIELDS[: len(reserved_names)] == (
        "from_",
        "class_",
        "self_",
        "schema_",
        "bind_",
        "unknown_tagged_fields_",
    )
    message = sample_class(**dict.fromkeys(sample_class.FIELDS, 2.5))
    assert schemas.decode("Sample", version=0, data=schemas.encode(message, version=0)) == message
    assert set(schemas.to_json(message, version=0)) == {name[:1].lower() + name[1:] for name in names}


@pytest.mark.parametrize(
    "about",
    [
        pytest.param('ends with a quote"', id="trailing quote"),
        pytest.param('"""\nimport nothing\n"""', id="triple quotes"),
        pytest.param("back\\slash \\N{x} \\", id="escapes"),
        pytest.param("a\0b", id="NUL"),
        pytest.param("lone \ud800", id="lone surrogate"),
        pytest.param("line\nline", id="newline"),
        pytest.param("\\\\" * 90, id="long run of backslashes"),
    ],
)
def test_about_text_cannot_inject_code(tmp_path: Path, about: str) -> None:
    """A class is built from source code, in which the ``about`` texts of its definition must stay inert."""
    schemas = load_definition(tmp_path, build_definition(build_field("A", about=about), about=about))
    message = schemas.from_json("Sample", version=0, value={"a": 1})
    assert schemas.encode(message, version=0) == bytes.fromhex("00000001 00")  # Field A, and no tags.


def test_message_without_fields_encodes_as_an_empty_tag_section(tmp_path: Path) -> None:
    schemas = load_definition(tmp_path, build_definition())
    assert schemas.encode(schemas.message("Sample")(), version=0) == b"\0"
    assert repr(schemas.decode("Sample", version=0, data=b"\0")) == "Sample()"
    assert schemas.to_json(schemas.message("Sample")(), version=0) == {}
