"""Generates the intact, damaged and oversized messages on which the codec is compared with Kafka's serializers."""

import copy
import random
from collections.abc import Iterator
from functools import partial

import kafkaproto
from kafkaproto.jsonform import JsonValue
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Message
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind
from tests.interop.differential.java_comparison import Case
from tests.interop.differential.serializers import (
    build_conversion_case,
    build_coordinator_case,
    build_read_case,
    build_record_case,
    build_request_case,
    build_response_case,
    build_write_case,
)
from tests.support.codec.definitions import encode_varint
from tests.support.codec.random_messages import BUNDLED, random_damage, random_message
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.recordings.corpora import walk_structs

_REPLACEMENT_VALUES: tuple[object, ...] = (
    None, True, False, 0, 1, -1, 127, 128, 2**15, 2**16, 2**31, 2**32, 2**63, 2**64, 1.5, 2.0, -0.0, 1e300,
    "NaN", "Infinity", "", "1", "true", "AAA=", "AAA", "AA\n==", "A" * 21, "A" * 22, "_" * 22, "A" * 23,
    "\ud800", "a\udc00b", "\ud83d\ude00", "x" * 32767, "x" * 32768, "é" * 16384,
    [], [None], [1], ["a"], [[]], {}, {"a": 1},
)  # fmt: skip
"""JSON values of every type, at and beyond the limits of integers, floats, base64, UUIDs and strings."""


def draw_cases(rng: random.Random, name: str, version: int) -> Iterator[Case]:
    """Draw one message, and yield it intact, damaged, at other versions, framed and as JSON."""
    message = random_message(rng, name, version)
    data = kafkaproto.encode(message, version)
    schema = BUNDLED.schema(name)
    yield build_read_case("message", name, version, data)
    damaged = random_damage(rng, data)
    yield build_read_case("damaged message", name, version, damaged)
    yield build_read_case("message damaged twice", name, version, random_damage(rng, damaged))
    other_versions = [other for other in schema.valid_versions if other != version]
    if other_versions:
        yield build_read_case("bytes of another version", name, rng.choice(other_versions), data)
        yield build_conversion_case(name, version, rng.choice(other_versions), data)
    yield from _draw_framed_cases(rng, message, version)
    # The JSON form cannot hold unknown tagged fields.
    for _, struct in walk_structs(message):
        struct.unknown_tagged_fields = ()
    value = kafkaproto.to_json(message, version)
    yield build_write_case("JSON", name, version, value)
    yield build_write_case("damaged JSON", name, version, _damage_json(rng, value))


def draw_release_cases(release: str, rng: random.Random) -> Iterator[Case]:
    """Draw a framed request and response for every stable API version of a release."""
    for api in release_facts(release).apis.values():
        for message_class in (BUNDLED.request(api.key), BUNDLED.response(api.key)):
            versions = [version for version in message_class.schema().valid_versions if api.min <= version <= api.max]
            for version in versions:
                message = random_message(rng, message_class.NAME, version)
                valid_case, *_ = _draw_framed_cases(rng, message, version)
                yield valid_case


def _draw_framed_cases(rng: random.Random, message: Message, version: int) -> Iterator[Case]:
    """Yield the message with the framing of its kind, first intact and then damaged."""
    schema = message.schema()
    correlation_id = rng.randrange(-(2**31), 2**31)
    match schema.kind:
        case MessageKind.REQUEST:
            client_id = rng.choice((None, "", "client", "é" * 100))
            frame = kafkaproto.encode_request(message, version, correlation_id=correlation_id, client_id=client_id)
            frame = frame[LENGTH_BYTES:]
            yield build_request_case("request", frame)
            yield build_request_case("damaged request", random_damage(rng, frame))
        case MessageKind.RESPONSE:
            assert schema.api_key is not None
            frame = kafkaproto.encode_response(message, version, correlation_id=correlation_id)[LENGTH_BYTES:]
            yield build_response_case("response", schema.api_key, version, frame)
            yield build_response_case("damaged response", schema.api_key, version, random_damage(rng, frame))
        case MessageKind.METADATA if _is_cluster_metadata_record(message):
            frame = prefixes.encode_metadata_record(BUNDLED, message, version)
            yield build_record_case("metadata record", frame)
            yield build_record_case("damaged metadata record", random_damage(rng, frame))
        case MessageKind.COORDINATOR_VALUE:
            yield from _draw_coordinator_cases(rng, message, version)


def _is_cluster_metadata_record(message: Message) -> bool:
    """Distinguish these from remote log records, which have the same kind but their own numbering."""
    record_type = message.schema().api_key
    return record_type is not None and BUNDLED.record(record_type) is type(message)


def _draw_coordinator_cases(rng: random.Random, value: Message, version: int) -> Iterator[Case]:
    """Yield the value with a random key: intact, with a damaged key, and with a damaged value."""
    key = random_message(rng, value.NAME.removesuffix("Value") + "Key", version=0)
    key_data = encode_coordinator_key(BUNDLED, key)
    value_data = prefixes.encode_versioned(BUNDLED, value, version)
    build_case = partial(build_coordinator_case, key=key, value=value, key_data=key_data, value_data=value_data)
    yield build_case("coordinator's record")
    # Keep the two bytes of the record type, or this would be another message's key.
    yield build_case("damaged coordinator's key", key_data=key_data[:2] + random_damage(rng, key_data[2:]))
    yield build_case("damaged coordinator's value", value_data=random_damage(rng, value_data))


def generate_limit_cases() -> Iterator[Case]:
    """Yield the largest array, tag count and string that Kafka accepts, and each of them one larger."""
    empty_string = b"\0\0"
    empty_compact_string = b"\1"
    one_element = b"\2"
    request_end = b"\0\0"  # include_authorized_operations is false, and there are no tags
    for subject, excess in (("at a limit", 0), ("beyond a limit", 1)):
        group_count = nodes.MAX_ELEMENTS + excess
        groups = group_count.to_bytes(4, "big") + empty_string * group_count
        yield build_read_case(subject, "DescribeGroupsRequest", version=0, data=groups)
        groups = encode_varint(group_count + 1) + empty_compact_string * group_count
        yield build_read_case(subject, "DescribeGroupsRequest", version=5, data=groups + request_end)

        tag_count = nodes.MAX_TAGS + excess
        controller_id = bytes(4)
        empty_tags = encode_varint(tag_count) + b"".join(encode_varint(tag) + b"\0" for tag in range(tag_count))
        yield build_read_case(subject, "UnregisterControllerRequest", version=0, data=controller_id + empty_tags)

        text = "x" * (nodes.MAX_TEXT + excess)
        groups = one_element + encode_varint(len(text) + 1) + text.encode()
        yield build_read_case(subject, "DescribeGroupsRequest", version=5, data=groups + request_end)
        yield build_write_case(subject, "DescribeGroupsRequest", version=0, value={"groups": [text]})


def _damage_json(rng: random.Random, value: dict[str, JsonValue]) -> dict[str, JsonValue]:
    """Return a copy of the JSON value with one entry replaced, removed or added."""
    damaged = copy.deepcopy(value)
    _damage_in_place(rng, damaged)
    return damaged


def _damage_in_place(rng: random.Random, container: dict | list) -> None:
    keys = list(container) if isinstance(container, dict) else range(len(container))
    if not keys or rng.random() < 0.1:
        _add_entry(rng, container)
        return
    key = rng.choice(keys)
    child = container[key]
    if isinstance(child, dict | list) and rng.random() < 0.7:
        _damage_in_place(rng, child)
    elif rng.random() < 0.15:
        del container[key]
    else:
        same_type = [replacement for replacement in _REPLACEMENT_VALUES if type(replacement) is type(child)]
        candidates = rng.choice((same_type, _REPLACEMENT_VALUES))
        container[key] = rng.choice(candidates)


def _add_entry(rng: random.Random, container: dict | list) -> None:
    if isinstance(container, dict):
        container["foreign"] = 1
    else:
        container.append(rng.choice(_REPLACEMENT_VALUES))
