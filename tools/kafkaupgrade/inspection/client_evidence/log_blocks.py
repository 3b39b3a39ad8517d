"""Reads a request log in blocks of whole records, and finds where a record begins and ends in a block."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial

import webencodings

from kafkaupgrade.inspection.client_evidence.log_records import MAX_LAYOUT_BYTES, RECORD_END, RECORD_START
from kafkaupgrade.inspection.client_evidence.sources import Source

BLOCK_BYTES = 2**19
MAX_RECORD_BYTES = 4 * 2**20
"""A longer record is read as one that is cut off."""
_MAX_TEXT_AFTER_RECORD = 2**16
_OPENING = re.compile(rb' ?\{(?P<quote>[\\"]+)\w')


def iter_blocks(source: Source) -> Iterator[bytes]:
    """Yield the log in UTF-8 and with Unix line ends, in blocks that do not split a record."""
    _keep_freed_memory()
    rest = b""
    for chunk in _iter_chunks(source):
        block = rest + chunk
        end = _find_block_end(block)
        rest = block[end:]
        yield _convert_line_ends(block[:end])
    yield _convert_line_ends(rest)


def _keep_freed_memory() -> None:
    """Save a tenth of the time: until glibc has freed a large buffer, it returns each block's memory to the kernel."""
    bytes(MAX_RECORD_BYTES)


def _convert_line_ends(block: bytes) -> bytes:
    return block.replace(b"\r\n", b"\n").replace(b"\r", b"\n") if b"\r" in block else block


def _find_block_end(block: bytes) -> int:
    last_start = find_previous_start(block, len(block))
    if last_start >= 0 and len(block) - last_start <= MAX_RECORD_BYTES:
        # A broken start may follow it closely, and could not be joined across two blocks.
        last_end = block.rfind(RECORD_END, last_start)
        if last_end < 0 or len(block) - last_end < _MAX_TEXT_AFTER_RECORD:
            return find_layout_start(block, last_start)
    return find_layout_start(block, len(block))


def is_utf16(source: Source) -> bool:
    """Return whether the log begins with the byte order mark of UTF-16, as PowerShell's redirected output does."""
    _, encoding = webencodings.decode(source.head, webencodings.UTF8)
    return encoding is not webencodings.UTF8


def _iter_chunks(source: Source) -> Iterator[bytes]:
    chunks = iter(partial(source.stream.read, BLOCK_BYTES), b"")
    # UTF-8 is searched without being decoded.
    if not is_utf16(source):
        return chunks
    # Invalid UTF-16 becomes invalid UTF-8. The decoder keeps a last character that is still being written.
    decoder = webencodings.IncrementalDecoder(webencodings.UTF8, errors="surrogatepass")
    return (decoder.decode(chunk).encode(errors="surrogatepass") for chunk in chunks)


def find_previous_start(block: bytes, position: int) -> int:
    """Return the start of the last record before this position, or -1."""
    while (position := block.rfind(RECORD_START, 0, position)) >= 0:
        if not _is_quoted(block, position):
            return position
    return -1


def find_next_start(block: bytes, position: int) -> int:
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


def find_layout_start(block: bytes, position: int) -> int:
    """Return where the text begins that a layout has written before a record at this position."""
    start = max(position - MAX_LAYOUT_BYTES, 0)
    for boundary in (b"\n", b"\r", RECORD_END):
        index = block.rfind(boundary, start, position)
        if index >= 0:
            start = index + len(boundary)
    # The quote and the colon after the key belong to the earlier record.
    if block.endswith(RECORD_END, 0, start):
        return max(start, block.find(b":", start, position) + 1)
    return start
