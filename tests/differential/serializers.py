"""Builds the cases that compare the codec with Kafka's serializers, through `tests/interop/Serializers.java`."""

from __future__ import annotations

import copy
import json
import random
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import PurePath

import kafkaproto
from kafkaproto import KafkaProtoError, Message
from kafkaproto.layout import nodes
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.protocol.releases import release_facts
from kafkaproto.schema.model import MessageKind, Primitive
from tests.differential.asking import REJECTED, Case
from tests.golden.corpora import walk_structs
from tests.property.random_messages import BUNDLED, random_damage, random_message
from tests.unit.codec.samples import encode_varint

UNWRITABLE = "!"
_KINDS_WITH_DATA_SUFFIX = {MessageKind.REQUEST, MessageKind.RESPONSE, MessageKind.HEADER}
_REPLACEMENT_VALUES: tuple[object, ...] = (
    None, True, False, 0, 1, -1, 127, 128, 2**15, 2**16, 2**31, 2**32, 2**63, 2**64, 1.5, 2.0, -0.0, 1e300,
    "NaN", "Infinity", "", "1", "true", "AAA=", "AAA", "AA\n==", "A" * 21, "A" * 22, "_" * 22, "A" * 23,
    "\ud800", "a\udc00b", "\ud83d\ude00", "x" * 32767, "x" * 32768, "é" * 16384,
    [], [None], [1], ["a"], [[]], {}, {"a": 1},
)  # fmt: skip


def get_java_class(name: str) -> str:
    return f"{name}Data" if BUNDLED.schema(name).kind in _KINDS_WITH_DATA_SUFFIX else name


SCHEMA_NAMES = {get_java_class(name): name for name in BUNDLED.names if BUNDLED.schema(name).valid_versions}
"""Our schema name for each of Kafka's classes."""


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
    for _, struct in walk_structs(message):
        struct.unknown_tagged_fields = ()
    value = kafkaproto.to_json(message, version)
    yield build_write_case("JSON", name, version, value)
    yield build_write_case("damaged JSON", name, version, random_json_damage(rng, value))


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
        # Remote log records have the same kind, but their own numbering, so the guard excludes them.
        case MessageKind.METADATA if BUNDLED.record(schema.api_key or 0) is type(message):
            frame = prefixes.encode_metadata_record(BUNDLED, message, version)
            yield build_record_case("metadata record", frame)
            yield build_record_case("damaged metadata record", random_damage(rng, frame))
        case MessageKind.COORDINATOR_VALUE:
            yield from _draw_coordinator_cases(rng, message, version)


def _draw_coordinator_cases(rng: random.Random, value: Message, version: int) -> Iterator[Case]:
    """Yield the value with a random key: intact, with a damaged key, and with a damaged value."""
    key = random_message(rng, value.NAME.removesuffix("Value") + "Key", version=0)
    key_data = prefixes.encode_coordinator_key(BUNDLED, key)
    value_data = prefixes.encode_versioned(BUNDLED, value, version)
    build_case = partial(build_coordinator_case, key=key, value=value, key_data=key_data, value_data=value_data)
    yield build_case("coordinator's record")
    # Keep the two bytes of the record type, or this would be another message's key.
    yield build_case("damaged coordinator's key", key_data=key_data[:2] + random_damage(rng, key_data[2:]))
    yield build_case("damaged coordinator's value", value_data=random_damage(rng, value_data))


def build_class_list_case() -> Case:
    return Case("message classes", ("classes",), " ".join(sorted(SCHEMA_NAMES)))


def generate_limit_cases() -> Iterator[Case]:
    """Yield the largest array, tag count and string that Kafka accepts, and each of them one larger."""
    empty_string = b"\0\0"
    empty_compact_string = b"\1"
    one_element = b"\2"
    request_end = b"\0\0"  # include_authorized_operations is false, and there are no tags
    for subject, excess in (("a bound", 0), ("beyond a bound", 1)):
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


def build_read_case(subject: str, name: str, version: int, data: bytes) -> Case:
    """Decode a message body, and encode it again."""

    def compute_result() -> str:
        message, consumed = kafkaproto.decode_prefix(name, version, data)
        return f"{len(data) - consumed} {_reencode(message, version)} {_format_value(message, version)}"

    return _build_case(subject, ("read", get_java_class(name), str(version), data.hex()), compute_result)


def build_write_case(subject: str, name: str, version: int, value: object) -> Case:
    """Encode a message from its JSON form."""

    def compute_result() -> str:
        return kafkaproto.encode(kafkaproto.from_json(name, version, value), version).hex()

    return _build_case(subject, ("write", get_java_class(name), str(version), json.dumps(value)), compute_result)


def build_conversion_case(name: str, version: int, target: int, data: bytes) -> Case:
    """Decode a message at one version, and encode it at another."""

    def compute_result() -> str:
        return kafkaproto.encode(kafkaproto.decode(name, version, data), target).hex()

    command = ("move", get_java_class(name), str(version), str(target), data.hex())
    return _build_case("written at another version", command, compute_result)


def build_request_case(subject: str, frame: bytes) -> Case:
    """Decode and re-encode a request frame, given without its size prefix."""

    def compute_result() -> str:
        decoded = kafkaproto.decode_request(with_length(frame))
        header = _reencode(decoded.header, decoded.header_version)
        return f"{decoded.header_version} {header} {decoded.trailing} {_reencode(decoded.body, decoded.api_version)}"

    return _build_case(subject, ("request", frame.hex()), compute_result)


def build_response_case(subject: str, api_key: int, version: int, frame: bytes) -> Case:
    """Decode and re-encode a response frame, given without its size prefix."""

    def compute_result() -> str:
        decoded = kafkaproto.decode_response(with_length(frame), api_key, version)
        header = _reencode(decoded.header, decoded.header_version)
        return f"{decoded.header_version} {header} {decoded.trailing} {_reencode(decoded.body, version)}"

    return _build_case(subject, ("response", str(api_key), str(version), frame.hex()), compute_result)


def build_record_case(subject: str, data: bytes) -> Case:
    """Decode and re-encode a metadata record with its type prefix."""

    def compute_result() -> str:
        decoded = prefixes.decode_metadata_record(BUNDLED, data)
        message = decoded.message
        version = decoded.version
        reencoded = _try_encode(lambda: prefixes.encode_metadata_record(BUNDLED, message, version))
        return f"{get_java_class(message.NAME)} {version} {reencoded} {_format_value(message, version)}"

    return _build_case(subject, ("record", data.hex()), compute_result)


def build_coordinator_case(subject: str, *, key: Message, value: Message, key_data: bytes, value_data: bytes) -> Case:
    """Decode and re-encode a coordinator record. ``key`` and ``value`` only provide the types."""

    def compute_result() -> str:
        decoded_key = prefixes.decode_coordinator_key(BUNDLED, type(key), key_data)
        decoded_value = prefixes.decode_versioned(BUNDLED, type(value), value_data)
        key_hex = _try_encode(lambda: prefixes.encode_coordinator_key(BUNDLED, decoded_key.message))
        value_hex = _try_encode(
            lambda: prefixes.encode_versioned(BUNDLED, decoded_value.message, decoded_value.version)
        )
        return f"{decoded_key.trailing} {key_hex} {decoded_value.trailing} {value_hex}"

    coordinator = PurePath(key.schema().file).parent.name.removesuffix("-coordinator")
    return _build_case(subject, ("coordinator", coordinator, key_data.hex(), value_data.hex()), compute_result)


def _build_case(subject: str, command: tuple[str, ...], compute_result: Callable[[], str]) -> Case:
    try:
        return Case(subject, command, compute_result())
    except KafkaProtoError as error:
        return Case(subject, command, f"{REJECTED} {error}")


def _reencode(message: Message, version: int) -> str:
    return _try_encode(lambda: kafkaproto.encode(message, version))


def _try_encode(encode: Callable[[], bytes]) -> str:
    try:
        return encode().hex()
    except KafkaProtoError:
        return UNWRITABLE


def _format_value(message: Message, version: int) -> str:
    tags = [
        f"{pointer}:{field.tag}={field.data.hex()}"
        for pointer, struct in walk_structs(message)
        for field in struct.unknown_tagged_fields
    ]
    return f"{';'.join(tags)} {json.dumps(kafkaproto.to_json(_without_records(message), version))}"


def _without_records(message: Message) -> Message:
    """Empty the records fields, as Kafka's JSON does. Their bytes are compared in the encoded message."""
    schema = message.schema()
    names = {
        struct.name: [field.attribute for field in struct.fields if field.type is Primitive.RECORDS]
        for struct in (schema.root, *schema.structs.values())
    }
    if not any(names.values()):
        return message
    emptied = copy.deepcopy(message)
    for _, struct in walk_structs(emptied):
        for name in names[type(struct).__name__]:
            if getattr(struct, name) is not None:
                setattr(struct, name, b"")
    return emptied


def random_json_damage(rng: random.Random, value: object) -> object:
    """Return a copy of the JSON value with one entry replaced, removed or added."""
    damaged = copy.deepcopy(value)
    container = damaged
    while isinstance(container, dict | list):
        keys = list(container) if isinstance(container, dict) else list(range(len(container)))
        if not keys or rng.random() < 0.1:
            if isinstance(container, dict):
                container["foreign"] = 1
            else:
                container.append(rng.choice(_REPLACEMENT_VALUES))
            break
        key = rng.choice(keys)
        child = container[key]
        if isinstance(child, dict | list) and rng.random() < 0.7:
            container = child
        elif rng.random() < 0.15:
            del container[key]
            break
        else:
            same_type = [replacement for replacement in _REPLACEMENT_VALUES if type(replacement) is type(child)]
            container[key] = rng.choice(rng.choice((same_type, _REPLACEMENT_VALUES)))
            break
    return damaged
