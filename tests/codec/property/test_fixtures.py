"""Tests that random definitions, such as a fork may have, give vectors that hold for the reference codec."""

import json
import random

import pytest

from kafkaproto import DecodeError, SchemaSet
from kafkaproto.fixtures.files import build_files
from kafkaproto.fixtures.values import format_value
from kafkaproto.message_codec import codec_of
from tests.support.recordings.fixture_files import check_field_types
from tests.support.seeding import ROUNDS

FIXED_TYPES = ["bool", "int8", "int16", "uint16", "int32", "uint32", "int64", "float64", "uuid"]
SIZED_TYPES = ["string", "bytes", "records"]
FIRST_FLEXIBLE_VERSION = 1


def draw_fields(rng, prefix, depth):
    """Draw the fields of a struct. The first is in every version, since an array's element needs bytes."""
    fields = [{"name": f"{prefix}Id", "type": rng.choice(FIXED_TYPES), "versions": "0+"}]
    fields += [draw_field(rng, f"{prefix}F{number}", depth) for number in range(rng.randint(1, 4))]
    tagged_fields = [field for field in fields if "taggedVersions" in field]
    rng.shuffle(tagged_fields)
    for tag, field in enumerate(tagged_fields):
        field["tag"] = tag
    return fields


def draw_field(rng, name, depth):
    field = {"name": name, "type": rng.choice([*FIXED_TYPES, *SIZED_TYPES * 3]), "versions": "0+"}
    if depth < 3 and rng.random() < 0.35:
        field |= {"type": f"{name}Struct", "fields": draw_fields(rng, name, depth + 1)}
    if field["type"] != "records" and rng.random() < 0.4:
        field["type"] = f"[]{field['type']}"
    if rng.random() < 0.3:
        versions = f"{rng.randint(FIRST_FLEXIBLE_VERSION, 2)}+"
        field |= {"versions": versions, "taggedVersions": versions}
    elif rng.random() < 0.3:
        field["versions"] = rng.choice(["0", "1+", "0-1"])
    if field["type"] not in FIXED_TYPES and rng.random() < 0.5:
        field["nullableVersions"] = field["versions"]
        if rng.random() < 0.4:
            field["default"] = "null"
    return field


@pytest.mark.parametrize("number", range(40 * ROUNDS))
def test_vectors_of_a_random_definition_hold_for_the_reference_codec(seed, tmp_path, number):
    rng = random.Random(f"{seed} fixtures {number}")
    definition = {
        "name": "Random",
        "type": rng.choice(["request", "response", "metadata"]),
        "apiKey": 999,
        "validVersions": "0-2",
        "flexibleVersions": f"{FIRST_FLEXIBLE_VERSION}+",
        "fields": draw_fields(rng, "Top", depth=1),
    }
    (tmp_path / "Random.json").write_text(json.dumps(definition))
    schemas = SchemaSet.from_path(tmp_path)
    schema = schemas.schema("Random")

    _, exported = build_files(schemas, [schema], on_skipped=pytest.fail)

    document = json.loads(exported.text)
    check_field_types(document)
    assert {vector["version"] for vector in document["valid"]} == {0, 1, 2}
    for vector in document["valid"]:
        body = bytes.fromhex(vector["body"])
        message, end = codec_of(schema, vector["version"]).reference.decode(body, 0)
        assert end == len(body)
        assert format_value(schemas, message, vector["version"]) == vector["value"]
    for vector in document["invalid"]:
        if "body" in vector:
            with pytest.raises(DecodeError):
                codec_of(schema, vector["version"]).reference.decode(bytes.fromhex(vector["body"]), 0)
