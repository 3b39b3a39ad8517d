"""Runs our codec on the commands of `Serializers.java`, and formats its results as that program does.

| Command           | Result                                                        |
| ----------------- | ------------------------------------------------------------- |
| read              | TRAILING_COUNT MESSAGE UNKNOWN_TAGS JSON                      |
| write, move       | MESSAGE                                                       |
| request, response | HEADER_VERSION HEADER TRAILING_COUNT MESSAGE                  |
| record            | CLASS VERSION MESSAGE UNKNOWN_TAGS JSON                       |
| coordinator       | TRAILING_COUNT KEY TRAILING_COUNT VALUE                       |

Messages, headers, keys and values are encoded again, and written in hex. TRAILING_COUNT is the number of unread bytes.
"""

from __future__ import annotations

import copy
import json
from collections.abc import Callable
from functools import cache
from pathlib import PurePath

import kafkaproto
from kafkaproto import KafkaProtoError, Message
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.frames import with_length
from kafkaproto.schema.model import MessageKind, Primitive
from tests.interop.differential.java_comparison import REJECTED, Case
from tests.support.codec.random_messages import BUNDLED
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.recordings.corpora import walk_structs

UNWRITABLE = "!"
"""What Serializers.java prints for a message that it can decode but not encode."""
_KINDS_WITH_DATA_SUFFIX = {MessageKind.REQUEST, MessageKind.RESPONSE, MessageKind.HEADER}


def get_java_class(name: str) -> str:
    return f"{name}Data" if BUNDLED.schema(name).kind in _KINDS_WITH_DATA_SUFFIX else name


@cache
def map_java_classes() -> dict[str, str]:
    """Return our schema name for each of Kafka's classes."""
    return {get_java_class(name): name for name in BUNDLED.names if BUNDLED.schema(name).valid_versions}


def build_class_list_case() -> Case:
    return Case(subject="message classes", command=("classes",), our_result=" ".join(sorted(map_java_classes())))


def build_read_case(subject: str, name: str, version: int, data: bytes) -> Case:
    """Decode a message body, and encode it again."""

    def compute_result() -> str:
        message, consumed = kafkaproto.decode_prefix(name, version, data)
        return f"{len(data) - consumed} {_reencode(message, version)} {_format_tags_and_json(message, version)}"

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
        return f"{get_java_class(message.NAME)} {version} {reencoded} {_format_tags_and_json(message, version)}"

    return _build_case(subject, ("record", data.hex()), compute_result)


def build_coordinator_case(subject: str, *, key: Message, value: Message, key_data: bytes, value_data: bytes) -> Case:
    """Decode and re-encode a coordinator record. ``key`` and ``value`` only provide the types."""

    def compute_result() -> str:
        decoded_key = prefixes.decode_coordinator_key(BUNDLED, type(key), key_data)
        decoded_value = prefixes.decode_versioned(BUNDLED, type(value), value_data)
        key_hex = _try_encode(lambda: encode_coordinator_key(BUNDLED, decoded_key.message))
        value_hex = _try_encode(
            lambda: prefixes.encode_versioned(BUNDLED, decoded_value.message, decoded_value.version)
        )
        return f"{decoded_key.trailing} {key_hex} {decoded_value.trailing} {value_hex}"

    # The schema's directory is named after its coordinator, as in "group-coordinator".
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


def _format_tags_and_json(message: Message, version: int) -> str:
    tags = [
        f"{pointer}:{field.tag}={field.data.hex()}"
        for pointer, struct in walk_structs(message)
        for field in struct.unknown_tagged_fields
    ]
    return f"{';'.join(tags)} {json.dumps(kafkaproto.to_json(_without_records(message), version))}"


def _without_records(message: Message) -> Message:
    """Empty the records fields, as Kafka's JSON does. Their bytes are compared in the encoded message."""
    schema = message.schema()
    records_fields = {
        struct.name: [field.attribute for field in struct.fields if field.type is Primitive.RECORDS]
        for struct in (schema.root, *schema.structs.values())
    }
    if not any(records_fields.values()):
        return message
    emptied = copy.deepcopy(message)
    for _, struct in walk_structs(emptied):
        for name in records_fields[type(struct).__name__]:
            if getattr(struct, name) is not None:
                setattr(struct, name, b"")
    return emptied
