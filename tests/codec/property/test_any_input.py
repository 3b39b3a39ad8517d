"""Tests that any bytes, frame, JSON or definition either parses or raises its parser's own error.

This covers K2 and K5 in docs/dev/requirements.md. ``PAIRS`` has the name and version of every bundled message version.
"""

from __future__ import annotations

import contextlib
import json
import random
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import kafkaproto
from kafkaproto import DecodeError, EncodeError, JsonFormError, SchemaError, UnsupportedVersionError
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.frames import with_length
from kafkaproto.schema.directories import bundled_directory
from kafkaproto.schema.parse import parse_message
from tests.support.codec.random_messages import BUNDLED, PAIRS, random_bytes, random_damage, random_message
from tests.support.seeding import ROUNDS, SEED

CASES_PER_VERSION = 3
MIN_CASES_PER_OUTCOME = 100
"""Random damage must leave many inputs valid, and make many invalid."""
MAX_RESOLVED_VERSIONS = 20
"""A damaged version range can have thousands of versions."""

# Both ranges extend beyond the valid values at either end.
API_KEYS = st.integers(-1, 96)
API_VERSIONS = st.integers(-1, 20)
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=8),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=8), inner, max_size=3),
    max_leaves=8,
)

UNENCODABLE_REASONS = ("unknown tag", "a string of")
"""Why a decoded message may not encode: duplicate, descending or colliding tags, or invalid UTF-8 that grew."""


def assert_error_has_offset(error: DecodeError, size: int) -> None:
    assert 0 <= error.offset <= size
    assert f"at offset {error.offset}: " in str(error)


def check_decode(name: str, version: int, data: bytes) -> bool:
    """Return whether the bytes decode. If the message also encodes, check that its encoding is stable."""
    try:
        message, consumed = kafkaproto.decode_prefix(name, version, data)
    except DecodeError as error:
        assert_error_has_offset(error, len(data))
        return False
    assert 0 <= consumed <= len(data)
    kafkaproto.to_json(message, version)
    encoded = try_encode(message, version)
    if encoded is not None:
        decoded = kafkaproto.decode(name, version, encoded)
        assert kafkaproto.encode(decoded, version) == encoded
    return True


def try_encode(message: kafkaproto.Message, version: int) -> bytes | None:
    """Encode a message, or return None if that fails for one of ``UNENCODABLE_REASONS``."""
    try:
        return kafkaproto.encode(message, version)
    except EncodeError as error:
        if not error.reason.startswith(UNENCODABLE_REASONS):
            raise
        return None


@contextlib.contextmanager
def note_input(name: str, version: int, data: bytes) -> Iterator[None]:
    """Add to any failure the seed and the input that reproduce it."""
    try:
        yield
    except Exception as error:
        error.add_note(f"KAFKAPROTO_SEED={SEED}: {name} version {version}: {data.hex():.4000}")
        raise


@pytest.mark.extended
def test_damaged_message_decodes_or_raises_decode_error() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    outcomes = {"decoded": 0, "rejected": 0}
    for name, version in PAIRS:
        for round_number in range(CASES_PER_VERSION * ROUNDS):
            rng = random.Random(f"{SEED} damage {name} {version} {round_number}")
            intact = kafkaproto.encode(random_message(rng, name, version), version)
            data = random_damage(rng, intact)
            with note_input(name, version, data):
                is_decoded = check_decode(name, version, data)
            outcomes["decoded" if is_decoded else "rejected"] += 1
    assert min(outcomes.values()) > MIN_CASES_PER_OUTCOME, outcomes


@pytest.mark.extended
def test_random_bytes_decode_or_raise_decode_error_in_every_version() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    for name, version in PAIRS:
        rng = random.Random(f"{SEED} bytes {name} {version}")
        for size in (0, 1, 5, 40, 200):
            data = random_bytes(rng, size)
            with note_input(name, version, data):
                check_decode(name, version, data)


@settings(max_examples=100 * ROUNDS, deadline=None, print_blob=True)
@given(st.sampled_from(PAIRS), st.binary(max_size=200))
def test_any_bytes_decode_or_raise_decode_error(pair: tuple[str, int], data: bytes) -> None:
    check_decode(*pair, data)


@st.composite
def frames(draw: st.DrawFn) -> tuple[bytes, int, int]:
    """Draw bytes, an API key and a version. The bytes may start with a valid length, that key and that version."""
    data = draw(st.binary(max_size=60))
    api_key = draw(API_KEYS)
    version = draw(API_VERSIONS)
    head = api_key.to_bytes(2, signed=True) + version.to_bytes(2, signed=True)
    frame = draw(st.sampled_from([data, with_length(head + data)]))
    return frame, api_key, version


@settings(max_examples=100 * ROUNDS, deadline=None, print_blob=True)
@given(frames())
def test_any_request_frame_decodes_or_raises_decode_error(case: tuple[bytes, int, int]) -> None:
    frame, api_key, version = case
    try:
        request = kafkaproto.decode_request(frame)
    except DecodeError as error:
        assert_error_has_offset(error, len(frame))
    else:
        assert request.api_key == api_key
        assert request.api_version == version


@settings(max_examples=100 * ROUNDS, deadline=None, print_blob=True)
@given(frames())
def test_any_response_frame_decodes_or_raises_a_codec_error(case: tuple[bytes, int, int]) -> None:
    frame, api_key, version = case
    with contextlib.suppress(DecodeError, UnsupportedVersionError, kafkaproto.UnknownMessageError):
        kafkaproto.decode_response(frame, api_key, version)


@settings(max_examples=100 * ROUNDS, deadline=None, print_blob=True)
@given(st.binary(max_size=40), st.binary(max_size=4))
def test_any_metadata_record_decodes_or_raises_decode_error(data: bytes, start: bytes) -> None:
    frame_version = b"\x01"
    for frame in (data, frame_version + start + data):
        try:
            record = prefixes.decode_metadata_record(BUNDLED, frame)
        except DecodeError as error:
            assert_error_has_offset(error, len(frame))
        else:
            assert record.trailing == 0


def replace_random_value(rng: random.Random, container: object, *, replacement: object) -> None:
    """Descend into a JSON value to a random depth, and replace the value there."""
    while isinstance(container, dict | list) and container:
        keys = list(container) if isinstance(container, dict) else list(range(len(container)))
        key = rng.choice(keys)
        inner = container[key]
        is_leaf = not isinstance(inner, dict | list) or not inner
        if is_leaf or rng.random() < 0.5:
            container[key] = replacement
            return
        container = inner


@pytest.mark.extended
@settings(max_examples=100 * ROUNDS, deadline=None, print_blob=True)
@given(st.randoms(use_true_random=False), st.sampled_from(PAIRS), JSON)
def test_json_with_any_replaced_value_converts_or_raises_json_form_error(
    rng: random.Random, pair: tuple[str, int], replacement: object
) -> None:
    name, version = pair
    original = random_message(rng, name, version)
    value: object = json.loads(json.dumps(kafkaproto.to_json(original, version)))
    replace_random_value(rng, value, replacement=replacement)
    try:
        message = kafkaproto.from_json(name, version, value)
    except JsonFormError:
        return
    # A string may be too long, or records may be null where the wire format does not allow it.
    with contextlib.suppress(EncodeError):
        kafkaproto.encode(message, version)


def damage_definition(rng: random.Random, text: str) -> str:
    """Damage some bytes, delete or duplicate a line, or replace a version range or type."""
    lines = text.splitlines()
    match rng.choice(("damage bytes", "delete line", "duplicate line", "replace token")):
        case "damage bytes":
            return random_damage(rng, text.encode()).decode("utf-8", "replace")
        case "delete line":
            del lines[rng.randrange(len(lines))]
            return "\n".join(lines)
        case "duplicate line":
            lines.insert(rng.randrange(len(lines)), rng.choice(lines))
            return "\n".join(lines)
        case _:
            tokens = ("0+", "1+", "2+", "none", "string", "int32", "bytes", "[]", "null")
            return text.replace(rng.choice(tokens), rng.choice(tokens), rng.randrange(1, 3))


def load_definition(text: str, *, file_name: str) -> None:
    """Parse a definition, and build its class and layouts."""
    schema = parse_message(text, file_name)
    message_class = class_of(schema)
    message_class()
    for version in list(schema.valid_versions)[:MAX_RESOLVED_VERSIONS]:
        resolve(schema, version)


def try_load_definition(text: str, *, file_name: str) -> bool:
    """Return whether a definition loads. A `SchemaError` that does not name the file is raised."""
    try:
        load_definition(text, file_name=file_name)
    except SchemaError as error:
        if not str(error).startswith(file_name):
            raise
        return False
    except UnsupportedVersionError:
        # A field exists in a version that its struct type lacks.
        return False
    return True


@pytest.mark.extended
def test_damaged_definition_loads_or_its_error_names_the_file() -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    files: list[Path] = sorted(bundled_directory().rglob("*.json"))
    rng = random.Random(f"{SEED} definitions")
    outcomes = {"loaded": 0, "rejected": 0}
    for round_number in range(1000 * ROUNDS):
        path = rng.choice(files)
        text = damage_definition(rng, path.read_text(encoding="utf-8"))
        try:
            is_loaded = try_load_definition(text, file_name=path.name)
        except Exception as error:
            error.add_note(f"KAFKAPROTO_SEED={SEED}, number {round_number}: {path.name}\n{text:.3000}")
            raise
        outcomes["loaded" if is_loaded else "rejected"] += 1
    assert min(outcomes.values()) > MIN_CASES_PER_OUTCOME, outcomes
