"""Parses one record of ``kafka.request.logger``, whatever layout, container runtime or journal has wrapped it.

A record is `RECORD_START` and a JSON object. That begins with the request's header and body, and ends with the
connection and the principal. The response lies between them and is never parsed, so a record that is cut off there
still names its client, but not its host or principal.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any

from kafkaupgrade.facts.client_evidence import ApiVersion
from kafkaupgrade.inspection.client_evidence.line_breaks import join_lines
from kafkaupgrade.inspection.client_evidence.sightings import Sighting

RECORD_START = b"Completed request:"
RECORD_HEADER = b"requestHeader"
RECORD_END = b"clientInformation"
"""The first field after all those that are needed."""
CONNECTION_ID = r'(?P<id>[^"\s]{0,99}?:\d+-\[?(?P<host>[^"\s]{0,99}?)\]?:\d+-\d+(?P<index_since_4_0>-\d+)?)'
"""The broker's address, the client's, and an index. Kafka 4.0 has put the number of the processor before the index."""

_DECODER = json.JSONDecoder(strict=False)
_MAX_ESCAPE_LEVELS = 3
"""A JSON layout adds one, a container's JSON log another, and a collector a third."""
_MAX_OPENING_BYTES = 100
MAX_LAYOUT_BYTES = 2_000
"""How far before and after a record its time is searched for."""
_QUOTE = re.compile(rb'\\*"[\\"]*')
_HEADER = re.compile(r'"requestHeader" ?: ?')
_BODY = re.compile(r',\s*"request" ?: ?')
_FORWARDED = re.compile(r'\s*\{\s*"isForwarded" ?: ?true')
_CONNECTION = re.compile(rf'"connection" ?: ?"{CONNECTION_ID}"')
_PRINCIPAL = re.compile(r'"principal" ?: ?')

_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_TIME = re.compile(
    rf"(?:(?P<date>\d{{4}}[-/]\d\d[-/]\d\d)[T _]|(?P<day>\d\d) (?P<month>{'|'.join(_MONTHS)}) (?P<year>\d{{4}}) )"
    r"(?P<time>\d\d:\d\d:\d\d)(?:[.,]\d+)?(?: ?(?P<zone>Z\b|UTC\b|[+-]\d\d:?\d\d\b))?"
    # Log4j's JSON and XML layouts, and journald's JSON, count from 1970 in seconds or fractions of them.
    r"|(?:timeMillis|epochSecond|timestamp|_REALTIME_TIMESTAMP)\W{1,5}(?P<epoch>\d{10})"
)


def find_quote(text: bytes, start: int = 0) -> bytes:
    """Return a quote of the record that starts here, as its layout has escaped it."""
    match = _QUOTE.search(text, start, start + _MAX_OPENING_BYTES)
    return b'"' if match is None else match[0]


def find_end(record: bytes) -> int | None:
    """Return the position of a record's own `RECORD_END`, unless that is cut off or split."""
    position = record.find(RECORD_END + find_quote(record) + b":")
    return None if position < 0 else position


def extract_json(record: bytes) -> bytes | None:
    """Return the JSON object of a record, if it is whole and valid."""
    text = _unwrap(record).lstrip()
    try:
        _, end = _DECODER.raw_decode(text)
    except (ValueError, RecursionError):
        return None
    return text[:end].encode(errors="replace")


def find_time(record: bytes, prefix: bytes) -> datetime | None:
    """Return the time that a layout has written before or after a record."""
    if time := parse_time(prefix):
        return time
    end = find_end(record) or len(record)
    trailer, _, _ = record[end : end + MAX_LAYOUT_BYTES].partition(b"\n")
    return parse_time(trailer)


def parse_record(record: bytes, prefix: bytes) -> Sighting | None:
    """Parse the text from one `RECORD_START` to the next, or return ``None`` if it has no whole request header.

    ``prefix`` is what the layout has written before it.
    """
    text = _unwrap(record[: find_end(record)])
    header, header_end = _parse_value(text, _HEADER.search(text))
    if not isinstance(header, dict):
        return None
    api_key, version = header.get("requestApiKey"), header.get("requestApiVersion")
    if not isinstance(api_key, int) or not isinstance(version, int):
        return None

    body, body_end = _parse_value(text, _BODY.match(text, header_end))
    # Within a string a quote is escaped, so no client can forge these fields.
    connection = _CONNECTION.search(text, body_end or header_end)
    principal = None
    host = None
    connection_id = None
    if connection is not None:
        principal, _ = _parse_value(text, _PRINCIPAL.search(text, connection.end()))
        # The connection of a forwarded request is that of the broker.
        host = None if _FORWARDED.match(text) else connection["host"]
        connection_id = connection["id"] if connection["index_since_4_0"] else None
    return Sighting(
        api_version=ApiVersion(api_key, version),
        client_id=str(header.get("clientId") or ""),
        principal=principal if isinstance(principal, str) else None,
        host=host,
        time=find_time(record, prefix),
        body=body,
        connection_id=connection_id,
    )


def _unwrap(record: bytes) -> str:
    """Join the lines of a record, and undo the escapes of each JSON string or CSV field that it is in."""
    text = join_lines(record.removeprefix(RECORD_START)).decode("utf-8", "replace")
    if text.lstrip().startswith('{""'):
        text = text.replace('""', '"')
    for _ in range(_MAX_ESCAPE_LEVELS):
        if not text.lstrip().startswith("{\\"):
            break
        # The record may end in the middle of the string, and even of an escape.
        whole_escapes = text.rstrip("\\")
        try:
            text, _ = _DECODER.raw_decode(f'"{whole_escapes}"')
        except ValueError:
            break
    return text


def _parse_value(text: str, key: re.Match[str] | None) -> tuple[Any, int]:
    """Return the JSON value after a key, and its end. Both are empty if the key or the value is missing."""
    if key is not None:
        with suppress(ValueError, RecursionError):
            return _DECODER.raw_decode(text, key.end())
    return None, 0


def parse_time(text: bytes) -> datetime | None:
    """Return the first date and time in the text around a record. One without a year, as in syslog, is not taken."""
    match = _TIME.search(text.decode("latin-1"))
    return None if match is None else _convert_time(match.groups(""))


@lru_cache(maxsize=64)
def _convert_time(groups: tuple[str, ...]) -> datetime | None:
    date, day, month, year, clock, zone, epoch = groups
    if epoch:
        return datetime.fromtimestamp(int(epoch), UTC)
    date = date.replace("/", "-") if date else f"{year}-{_MONTHS.index(month) + 1:02}-{day}"
    try:
        time = datetime.fromisoformat(f"{date}T{clock}{zone.replace('UTC', 'Z')}")
        return time.astimezone(UTC) if zone else time
    except (ValueError, OverflowError):
        return None
