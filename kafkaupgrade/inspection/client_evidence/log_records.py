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
from typing import Any

from kafkaupgrade.facts.client_evidence import ApiVersion
from kafkaupgrade.inspection.client_evidence.sightings import Sighting

RECORD_START = b"Completed request:"
RECORD_END = b"clientInformation"
"""The first field after all those that are needed."""

_DECODER = json.JSONDecoder(strict=False)
_MAX_ESCAPE_LEVELS = 3
"""A JSON layout adds one, a container's JSON log another, and a collector a third."""
_LINE_JOINT = re.compile(
    r'","stream":"std(?:out|err)"[^\n]{0,500}\n\{"log":"'  # Docker's json-file splits lines at 16 KiB,
    r"|\r?\n\S{1,40} std(?:out|err) [PF] "  # as Kubernetes' runtimes do,
    r"|\r?\n[^\n{\"]{0,200}?\S\[\d+\]: "  # and journald at 48 KiB.
    r"|\r?\n"
)
_HEADER = re.compile(r'"requestHeader": ?')
_BODY = re.compile(r', ?"request": ?')
_FORWARDED = re.compile(r' ?\{"isForwarded": ?true')
_CONNECTION = re.compile(r'"connection": ?"[^"]*?:\d+-\[?(?P<host>[^"]*?)\]?:\d+-[\d-]+"')
_PRINCIPAL = re.compile(r'"principal": ?')

_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_TIME = re.compile(
    rf"(?:(?P<date>\d{{4}}[-/]\d\d[-/]\d\d)[T _]|(?P<day>\d\d) (?P<month>{'|'.join(_MONTHS)}) (?P<year>\d{{4}}) )"
    r"(?P<time>\d\d:\d\d:\d\d)(?:[.,]\d+)?(?: ?(?P<zone>Z\b|UTC\b|[+-]\d\d:?\d\d\b))?"
    # Log4j's JSON and XML layouts, and journald's JSON, count from 1970 in seconds or fractions of them.
    r"|(?:timeMillis|epochSecond|timestamp|_REALTIME_TIMESTAMP)\W{1,5}(?P<epoch>\d{10})"
)


def parse_record(record: bytes, time: datetime | None) -> Sighting | None:
    """Parse the bytes after `RECORD_START`, or return ``None`` if they have no whole request header."""
    text = _unwrap(record.decode("utf-8", "replace"))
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
    if connection is not None:
        principal, _ = _parse_value(text, _PRINCIPAL.search(text, connection.end()))
        # The connection of a forwarded request is that of the broker.
        host = None if _FORWARDED.match(text) else connection["host"]
    return Sighting(
        api_version=ApiVersion(api_key, version),
        client_id=str(header.get("clientId") or ""),
        principal=principal if isinstance(principal, str) else None,
        host=host,
        time=time,
        body=body,
    )


def _unwrap(text: str) -> str:
    """Join the lines of a record, and undo the escapes of each JSON string or CSV field that it is in."""
    if "\n" in text:
        text = _LINE_JOINT.sub("", text)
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
    if match is None:
        return None
    if match["epoch"]:
        return datetime.fromtimestamp(int(match["epoch"]), UTC)
    if match["date"]:
        date = match["date"].replace("/", "-")
    else:
        date = f"{match['year']}-{_MONTHS.index(match['month']) + 1:02}-{match['day']}"
    zone = (match["zone"] or "").replace("UTC", "Z")
    try:
        time = datetime.fromisoformat(f"{date}T{match['time']}{zone}")
        return time.astimezone(UTC) if zone else time
    except (ValueError, OverflowError):
        return None
