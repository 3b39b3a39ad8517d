"""Finds the rejected requests in a broker's request log.

At DEBUG, a log has gigabytes of other requests. So one regular expression searches whole blocks for the rejected API
versions, and only those records are parsed. The first and the last record of each block give the period, and show
whether records can be read at all.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator
from functools import partial

from kafkaproto.text_files import detect_encoding
from mockcontroller.client_evidence.log_records import RECORD_END, RECORD_START, parse_record, parse_time
from mockcontroller.client_evidence.sightings import Sighting, Sightings
from mockcontroller.client_evidence.sources import Source
from mockcontroller.upgrade.facts.client_evidence import ApiVersion, EvidenceFile, EvidenceKind, Period

BLOCK_BYTES = 2**20
MAX_RECORD_BYTES = 4 * 2**20
"""A longer record is read as one that is cut off."""
_MAX_LAYOUT_BYTES = 2_000
"""How far before and after a record its time is searched for."""
_MAX_JOURNAL_ENTRY_BYTES = 16_384
"""Without ``--all``, each entry in journalctl's JSON has its message within this many bytes."""
_OPENING = re.compile(rb' ?\{(?P<quote>[\\"]+)\w')

_NO_REQUEST = (
    "it is no packet capture, and has no logged request; if the logger was at INFO, set DEBUG for a moment to show "
    "that it writes there"
)
_UNREADABLE = "some of its requests are cut off before the end of their headers, or have another format"
_SUPPRESSION = re.compile(rb"Suppressed \d+ messages from")
_SUPPRESSED = "journald has dropped messages beyond its rate limit"
_NULL_MESSAGE = re.compile(rb'MESSAGE" ?: ?null')
_OMITTED = "journalctl has left out long messages; export them again with --all"


def read_request_log(source: Source, sightings: Sightings) -> EvidenceFile:
    """Add the rejected requests of a log to the sightings, and return what the log covers."""
    rejected_header = _compile_search(sightings.rejected_versions)
    period = None
    has_requests = False
    gaps: set[str] = set()
    for block in _iter_blocks(source):
        gaps.update(_find_losses_of_journal(block))
        for start in _find_records(block, rejected_header):
            sighting = _read_record(block, start)
            if sighting is None:
                gaps.add(_UNREADABLE)
                continue
            has_requests = True
            if period is None or sighting.time not in period:
                period = Period.around([*(period or ()), sighting.time])
            if sighting.api_version in sightings.rejected_versions:
                sightings.add(sighting)

    if not has_requests and not gaps and not source.damage:
        gaps.add(_NO_REQUEST)
    return EvidenceFile(source.name, EvidenceKind.REQUEST_LOG if has_requests else None, period, tuple(sorted(gaps)))


def _find_losses_of_journal(block: bytes) -> Iterator[str]:
    """Yield the reasons why journald's output lacks messages. A plain search for a word is the quicker one."""
    position = block.find(b"Suppressed ")
    if position >= 0 and _SUPPRESSION.search(block, position):
        yield _SUPPRESSED
    if b'"MESSAGE"' in block[:_MAX_JOURNAL_ENTRY_BYTES] and _NULL_MESSAGE.search(block):
        yield _OMITTED


def _compile_search(rejected_versions: frozenset[ApiVersion]) -> re.Pattern[bytes] | None:
    """Match the header of a rejected request, however its quotes are escaped."""
    if not rejected_versions:
        return None
    versions_by_key: dict[int, list[str]] = {}
    for api_key, version in sorted(rejected_versions):
        versions_by_key.setdefault(api_key, []).append(str(version))
    quote = r'[\\"]+'
    choices = [
        f"{api_key}, ?{quote}requestApiVersion{quote}: ?(?:{'|'.join(versions)})"
        for api_key, versions in versions_by_key.items()
    ]
    # This is the end of requestApiKey. The search is fastest if its first letter is rare.
    return re.compile(f"Key{quote}: ?(?:{'|'.join(choices)}),".encode())


def _find_records(block: bytes, rejected_header: re.Pattern[bytes] | None) -> Iterator[int]:
    """Yield the starts of the first record, of those that may be rejected, and of the last."""
    position = block.find(RECORD_START)
    if position < 0:
        return
    yield position
    while rejected_header is not None and (match := rejected_header.search(block, position)):
        # A match in a client's own text only makes its record be parsed, by which it is judged.
        yield _find_previous_start(block, match.start())
        position = _find_next_start(block, match.end())
    yield _find_previous_start(block, len(block))


def _find_previous_start(block: bytes, position: int) -> int:
    """Return the start of the last record before this position, or -1."""
    while (position := block.rfind(RECORD_START, 0, position)) >= 0:
        if not _is_quoted(block, position):
            return position
    return -1


def _find_next_start(block: bytes, position: int) -> int:
    """Return the start of the first record after this position, or the end of the block."""
    while (position := block.find(RECORD_START, position + 1)) >= 0:
        if not _is_quoted(block, position):
            return position
    return len(block)


def _is_quoted(block: bytes, start: int) -> bool:
    """Return whether this is a client's text within a record, whose quotes have more escapes than those of the line."""
    first_start = block.find(RECORD_START, block.rfind(b"\n", 0, start) + 1)
    if first_start == start:
        return False
    outer, inner = (_OPENING.match(block, position + len(RECORD_START)) for position in (first_start, start))
    return outer is not None and (inner is None or inner["quote"] != outer["quote"])


def _read_record(block: bytes, start: int) -> Sighting | None:
    limit = _find_next_start(block, start)
    end = block.rfind(RECORD_END, start, limit)
    if end < 0:
        end = limit
    time = parse_time(block[_find_layout_start(block, start) : start])
    if time is None:
        trailer, _, _ = block[end : min(end + _MAX_LAYOUT_BYTES, limit)].partition(b"\n")
        time = parse_time(trailer)
    return parse_record(block[start + len(RECORD_START) : end], time)


def _find_layout_start(block: bytes, position: int) -> int:
    """Return where the text begins that a layout has written before a record at this position."""
    start = max(position - _MAX_LAYOUT_BYTES, 0)
    for boundary in (b"\n", RECORD_END):
        index = block.rfind(boundary, start, position)
        if index >= 0:
            start = index + len(boundary)
    return start


def _iter_blocks(source: Source) -> Iterator[bytes]:
    """Yield the log in UTF-8, in blocks that do not split a record."""
    rest = b""
    for chunk in _iter_chunks(source):
        block = rest + chunk
        end = _find_block_end(block)
        rest = block[end:]
        yield block[:end]
    yield rest


def _find_block_end(block: bytes) -> int:
    last_start = _find_previous_start(block, len(block))
    if last_start >= 0 and len(block) - last_start <= MAX_RECORD_BYTES:
        last_end = block.find(RECORD_END, last_start)
        if last_end < 0 or block.find(b"\n", last_end) < 0:
            return _find_layout_start(block, last_start)
    return _find_layout_start(block, len(block))


def _iter_chunks(source: Source) -> Iterator[bytes]:
    chunks = iter(partial(source.stream.read, BLOCK_BYTES), b"")
    encoding = detect_encoding(source.head)
    if encoding in (None, "UTF-8"):
        return chunks
    # PowerShell redirects output as UTF-16.
    assert encoding is not None
    return map(str.encode, codecs.iterdecode(chunks, encoding, errors="replace"))
