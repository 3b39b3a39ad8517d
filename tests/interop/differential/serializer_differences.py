"""The known differences between the codec and Kafka's serializers, with their reasons.

Every run checks that each example still differs, so that no entry becomes obsolete.

The predicates read these commands of `tests/support/real_kafka/java/Serializers.java`, and the start of their results:

    read CLASS VERSION HEX
    write CLASS VERSION JSON  ->  HEX
    request HEX               ->  HEADER_VERSION HEADER_HEX ...
    record HEX                ->  CLASS VERSION ...
"""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Callable, Sequence

import kafkaproto
from kafkaproto import JsonFormError
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages import RequestHeader
from tests.interop.differential.java_comparison import REJECTED, Case, KnownDifference, normalize_result
from tests.interop.differential.serializers import (
    build_read_case,
    build_record_case,
    build_request_case,
    build_write_case,
    map_java_classes,
)
from tests.support.recordings.corpora import walk_structs

JsonContainer = dict[str, JsonValue] | list[JsonValue]
JsonKey = str | int


def _is_null_client_id(case: Case, kafka_result: str) -> bool:
    """Match a request whose results agree once our null client id is replaced with an empty one."""
    if case.operation != "request" or case.is_rejected:
        return False
    version, header, *rest = case.our_result.split(" ")
    decoded = kafkaproto.decode(RequestHeader, int(version), bytes.fromhex(header))
    if decoded.client_id is not None:
        return False
    decoded.client_id = ""
    return kafka_result == " ".join([version, kafkaproto.encode(decoded, int(version)).hex(), *rest])


def _is_unreadable_float(case: Case, kafka_result: str) -> bool:
    """Match JSON with a float64 that we accept and that Kafka rejects as an invalid number."""
    if case.operation != "write" or case.is_rejected:
        return False
    _, java_class, version, _ = case.command
    message = kafkaproto.decode(map_java_classes()[java_class], int(version), bytes.fromhex(case.our_result))
    values = (getattr(struct, name) for _, struct in walk_structs(message) for name in struct.FIELDS)
    has_float = any(isinstance(value, float) for value in values)
    return has_float and kafka_result.startswith(f"{REJECTED} java.lang.NumberFormatException")


def _match_after_repair(repair: Callable[[JsonContainer, JsonKey], None], reason: str) -> Callable[[Case, str], bool]:
    """Match results that agree once ``repair(container, key)`` has fixed each value that we reject for ``reason``."""

    def matches(case: Case, kafka_result: str) -> bool:
        if case.operation != "write" or reason not in case.our_result:
            return False
        _, java_class, version_text, json_text = case.command
        name = map_java_classes()[java_class]
        version = int(version_text)
        value = json.loads(json_text)
        while (error := _find_json_error(name, version, value)) is not None and reason in error.reason:
            container, key = _locate(value, error.path)
            repair(container, key)
        repaired = build_write_case(subject="", name=name, version=version, value=value)
        return normalize_result(repaired.our_result) == normalize_result(kafka_result)

    return matches


def _locate(value: JsonContainer, path: str) -> tuple[JsonContainer, JsonKey]:
    """Return the container and the key of the JSON entry at a path such as ``topics[0].name``."""
    parts = re.findall(r"[^.\[\]]+", path)
    *parent_keys, key = (int(part) if part.isdigit() else part for part in parts)
    container = value
    for parent_key in parent_keys:
        container = container[parent_key]
    return container, key


def _find_json_error(name: str, version: int, value: object) -> JsonFormError | None:
    try:
        kafkaproto.from_json(name, version, value)
    except JsonFormError as error:
        return error
    return None


def _convert_int8_as_kafka(container: JsonContainer, key: JsonKey) -> None:
    if container[key] in range(128, 256):
        container[key] -= 128
    else:
        # Kafka rejects this number too. Null is still invalid, but for another reason, which ends the repairs.
        container[key] = None


def _is_unknown_version(case: Case, kafka_result: str) -> bool:
    """Match input that only Kafka accepts, at a version that the message does not have."""
    if not case.is_rejected or normalize_result(kafka_result) == REJECTED:
        return False
    if case.operation == "record":
        name, version, *_ = kafka_result.split(" ")
    else:
        _, name, version, *_ = case.command
    if name not in map_java_classes():
        return False
    schema = kafkaproto.SchemaSet.bundled().schema(map_java_classes()[name])
    return int(version) not in schema.valid_versions


def _has_bits_above_32(case: Case, kafka_result: str) -> bool:
    """Match results that agree once the excess bits are cleared in the three varints of a record's prefix."""
    if case.operation != "record":
        return False
    _, hex_data = case.command
    data = bytes.fromhex(hex_data)
    # A varint is up to four bytes with the continuation bit, and one without.
    prefix = re.match(rb"(?:[\x80-\xff]{0,4}[\x00-\x7f]){3}", data)
    if prefix is None:
        return False
    # Only the low four bits of a varint's fifth byte fit into 32 bits.
    fifth_byte = re.compile(rb"(?<=[\x80-\xff]{4})[\x10-\x7f]")
    cleared = fifth_byte.sub(lambda match: bytes([ord(match[0]) & 0x0F]), prefix[0])
    cleared_case = build_record_case(subject="", data=cleared + data[prefix.end() :])
    return cleared != prefix[0] and normalize_result(cleared_case.our_result) == normalize_result(kafka_result)


def _build_quota_json(value: object) -> object:
    entry = {"entity": [], "ops": [{"key": "k", "value": value, "remove": False}]}
    return {"entries": [entry], "validateOnly": False}


NULL_CLIENT_ID = KnownDifference(
    name="null for a client id",
    reason="Kafka's RequestHeader replaces it with an empty string, while we preserve it",
    matches=_is_null_client_id,
    # ApiVersions, version 0, correlation id 7, null client id.
    examples=[build_request_case(subject="", frame=bytes.fromhex("0012 0000 00000007 ffff"))],
)

KNOWN_DIFFERENCES: Sequence[KnownDifference] = (
    NULL_CLIENT_ID,
    KnownDifference(
        name="a float64 as a string or an integer in JSON",
        reason="Kafka reads neither, although it writes NaN and the infinities as strings, while our JSON round-trips",
        matches=_is_unreadable_float,
        examples=[
            build_write_case(subject="", name="AlterClientQuotasRequest", version=0, value=_build_quota_json(value))
            for value in ("-Infinity", 2)
        ],
    ),
    KnownDifference(
        name="a JSON key that the version lacks",
        reason="Kafka ignores it, while we reject it so that a misspelt field is not lost",
        matches=_match_after_repair(operator.delitem, reason="has no such field"),
        examples=[
            build_write_case(
                subject="", name="UnregisterControllerRequest", version=0, value={"controllerId": 5, "controllerld": 6}
            )
        ],
    ),
    KnownDifference(
        name="a JSON number above an int8",
        reason="Kafka subtracts 128 from values up to 255, while we reject them as out of range",
        matches=_match_after_repair(_convert_int8_as_kafka, reason="outside int8"),
        examples=[
            build_write_case(
                subject="",
                name="ElectLeadersRequest",
                version=2,
                value={"electionType": 130, "topicPartitions": None, "timeoutMs": 1},
            )
        ],
    ),
    KnownDifference(
        name="a version that the message lacks",
        reason="Kafka checks the version only for nested structs, while we reject it because it has no layout",
        matches=_is_unknown_version,
        examples=[
            # Controller id 5 and no tags, at the unknown version 1.
            build_read_case(
                subject="", name="UnregisterControllerRequest", version=1, data=bytes.fromhex("00000005 00")
            ),
            # Frame version 1, record type 29, the unknown version 1, id 5, no tags.
            build_record_case(subject="", data=bytes.fromhex("01 1d 01 00000005 00")),
        ],
    ),
    KnownDifference(
        name="bits above 32 before a metadata record",
        reason="Kafka drops them and reads a smaller number, while we reject the overflow",
        matches=_has_bits_above_32,
        # Frame version 1 with bit 32 set, NoOpRecord, version 0, no tags.
        examples=[build_record_case(subject="", data=bytes.fromhex("8180808010 14 00 00"))],
    ),
)
