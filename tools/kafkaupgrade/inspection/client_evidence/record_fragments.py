"""Finds the parts of records whose start is lost or has an unknown form, so that no such request passes unseen."""

from __future__ import annotations

import re

from kafkaupgrade.inspection.client_evidence.line_breaks import join_lines
from kafkaupgrade.inspection.client_evidence.log_records import (
    RECORD_END,
    RECORD_HEADER,
    extract_json,
    find_quote,
)

_HEADER_FIELDS = (RECORD_HEADER, b"requestApiKey", b"requestApiVersion")
LAST_FIELDS = frozenset({b"totalTimeMs", b"responseQueueTimeMs", RECORD_END})
# The server log has some of these names before a "=".
_FIELDS = {name: re.compile(name + rb"(?![=\w])") for name in (*_HEADER_FIELDS, *LAST_FIELDS)}
"""Each record has each of these once. There are several, since an unknown prefix of a line may split any one."""

_HEADER_END = re.compile(rb'\}, ?[\\"]+request')
_MIN_RUNTIME_LINE_BYTES = 8_000
"""Runtimes split a line only beyond this, and not all of their joints are known."""


def has_fragment(text: bytes, awaited_fields: frozenset[bytes]) -> bool:
    """Return whether text without a start has a part of a record, other than the fields that the open one lacks."""
    counts = _count_fields(join_lines(text))
    return any(count > (name in awaited_fields) for name, count in counts.items())


def select_missing_fields(text: bytes, fields: frozenset[bytes]) -> frozenset[bytes]:
    """Return those of the fields that the text does not have as keys, even across line breaks."""
    joined = join_lines(text)
    key_end = find_quote(joined) + b":"
    return frozenset(name for name in fields if name + key_end not in joined)


def is_mixed(text: bytes) -> bool:
    """Return whether the text from one start to the next may mix its record with a second one, or with prefixes."""
    joined = join_lines(text)
    counts = _count_fields(joined)
    if max(counts.values()) > 1:
        # A client's own text may have these names.
        own_json = extract_json(text)
        if own_json is None or any(own_json.count(b'"%s":' % name) > 1 for name in _FIELDS):
            return True
        return counts != _count_fields(own_json)

    first_line, _, _ = text.partition(b"\n")
    ends_on_later_line = counts[RECORD_END] > 0 and RECORD_END not in first_line
    # If lines were lost, that end belongs to another record.
    has_doubtful_end = ends_on_later_line and len(first_line) < _MIN_RUNTIME_LINE_BYTES
    # An unknown prefix of a line would pass for part of the client id.
    has_split_header = _HEADER_END.search(first_line) is None
    return (has_doubtful_end or has_split_header) and extract_json(text) is None


def _count_fields(text: bytes) -> dict[bytes, int]:
    return {name: len(pattern.findall(text)) for name, pattern in _FIELDS.items()}
