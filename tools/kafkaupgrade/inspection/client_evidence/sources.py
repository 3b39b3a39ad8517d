"""Opens a file as streams of its uncompressed contents, one for each member if it is an archive."""

from __future__ import annotations

import io
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any, NamedTuple

from kafkaproto.common.archives import (
    DAMAGE_ERRORS,
    HEAD_BYTES,
    ZIP_MAGIC,
    ArchiveBoundsError,
    Member,
    MemberKind,
    is_tar_header,
    iter_tar_members,
    iter_zip_members,
)
from kafkaproto.common.decompression import STREAM_MAGICS, open_decompressed
from kafkaproto.tools.runner import ToolError

STDIN = "-"

_MAX_NESTING = 4
"""Allows a compressed archive of compressed logs, and ends a file that contains itself."""
_PROGRAMS = {rb"\x28\xb5\x2f\xfd": "zstd", rb"P\*M\x18": "zstd", rb"\x04\x22\x4d\x18": "lz4"}
"""The compressions that Python cannot read as a stream. The second is the skippable frame with which pzstd begins."""
COMPRESSION_MAGICS = (*STREAM_MAGICS, *_PROGRAMS, ZIP_MAGIC)
_READ_ERRORS = (OSError, *DAMAGE_ERRORS)
_DAMAGED = "it is damaged or truncated, so its end was not read"
_UNREAD_PART = (
    "it is damaged, truncated or joined to another file, so a part was not read; pass joined files separately"
)
_SPECIAL_MEMBER = (
    "it is a link, a special file, a label, or part of an incremental or split archive; "
    "pack the original logs again on the broker's host, with tar -h and without -g, -M or -V, or with zip without -y"
)


class Source(NamedTuple):
    """One uncompressed file. ``stream`` begins with ``head``, and is valid until the next source is taken."""

    name: str
    head: bytes
    stream: IO[bytes]
    damage: list[str]
    """Gets the reason if the stream ends early."""
    size: int | None = None
    """It is known only for a plain file."""


class _TolerantStream(io.RawIOBase):
    """Reads ahead from a stream, and turns damage into an early end, since the part before it is still evidence."""

    def __init__(self, stream: Any, damage: list[str]) -> None:
        self._stream = stream
        self._damage = damage
        self._unread = b""
        self._has_failed = False

    def look_ahead(self) -> bytes:
        """Return the first bytes, which remain to be read."""
        head = b""
        while len(head) < HEAD_BYTES and (data := self.read(HEAD_BYTES - len(head))):
            head += data
        self._unread = head
        return head

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self._unread:
            data, self._unread = self._unread[: len(buffer)], self._unread[len(buffer) :]
            buffer[: len(data)] = data
            return len(data)
        try:
            return 0 if self._has_failed else int(self._stream.readinto1(buffer))
        except _READ_ERRORS:
            self._has_failed = True
            self._damage[:] = [_DAMAGED]
            return 0


class _CountingStream:
    """Reports how many bytes were read so far."""

    def __init__(self, stream: Any, on_read: Callable[[int], None]) -> None:
        self._stream = stream
        self._on_read = on_read
        self._read_bytes = 0

    def readinto1(self, buffer: Any) -> int:
        size = int(self._stream.readinto1(buffer))
        self._read_bytes += size
        self._on_read(self._read_bytes)
        return size


def watch_source(source: Source, on_read: Callable[[int], None]) -> Source:
    """Return a source with the same content, which reports how many bytes were read so far."""
    return _open_source(source.name, _CountingStream(source.stream, on_read), source.damage)


def iter_sources(name: str) -> Iterator[Source]:
    """Yield at least one source for a file, or for stdin. Raises ``ToolError`` if it cannot be opened."""
    if name == STDIN:
        yield from _unpack(_open_source("stdin", sys.stdin.buffer, []), path=None)
        return
    path = Path(name)
    try:
        file = path.open("rb")
    except IsADirectoryError:
        raise ToolError(f"{name}: is a directory; pass its request logs, as in {path / 'kafka-request.log*'}") from None
    except OSError as error:
        raise ToolError(f"{name}: {error.strerror}") from None
    with file:
        yield from _unpack(_open_source(name, file, []), path if path.is_file() else None)


def _open_source(name: str, stream: Any, damage: list[str]) -> Source:
    raw = _TolerantStream(stream, damage)
    return Source(name, raw.look_ahead(), io.BufferedReader(raw), damage)


def _unpack(source: Source, path: Path | None, depth: int = 0) -> Iterator[Source]:
    """Remove the outermost layer, and go on with what is inside. ``path`` is set if the source is that whole file."""
    if depth > _MAX_NESTING:
        raise ToolError(f"{source.name}: has too many layers of archives; unpack it first")
    contents = _open_contents(source, path)
    if contents is None:
        yield source if path is None else source._replace(size=path.stat().st_size)
        return
    for content in contents:
        yield from _unpack(content, None, depth + 1)


def _open_contents(source: Source, path: Path | None) -> Iterator[Source] | None:
    decompressed = open_decompressed(source.head, source.stream)
    if decompressed is not None:
        return iter([_open_source(source.name, decompressed, source.damage)])
    for magic, program in _PROGRAMS.items():
        if re.match(magic, source.head):
            return _run_decompressor(program, source, path)
    if is_tar_header(source.head):
        return _open_members(source, iter_tar_members(source.stream))
    if re.match(ZIP_MAGIC, source.head):
        if path is None:
            raise ToolError(f"{source.name}: is a zip archive in a pipe or another archive; unpack it first")
        return _open_members(source, iter_zip_members(path))
    return None


class _ProgramOutput:
    """The stdout of a decompressor, which raises at its end if the program has failed."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self._process = process

    def readinto1(self, buffer: Any) -> int:
        assert isinstance(self._process.stdout, io.BufferedReader)
        size = self._process.stdout.readinto1(buffer)
        if not size and self._process.wait():
            raise EOFError
        return size


def _run_decompressor(program: str, source: Source, path: Path | None) -> Iterator[Source]:
    executable = shutil.which(program)
    if executable is None or path is None:
        advice = "decompress it first" if executable else f"install the program {program}, or decompress it first"
        raise ToolError(f"{source.name}: is compressed with {program}; {advice}")
    with (
        path.open("rb") as file,
        subprocess.Popen([executable, "-dc"], stdin=file, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process,
    ):
        yield _open_source(source.name, _ProgramOutput(process), source.damage)


def _open_members(archive: Source, members: Iterator[Member]) -> Iterator[Source]:
    """Yield the members. An empty source stands for one that is not a file, and for an empty or damaged archive."""
    has_members = False
    try:
        for member in members:
            # The content of a hard link has been judged under its earlier name.
            if member.kind in (MemberKind.DIRECTORY, MemberKind.HARD_LINK):
                continue
            has_members = True
            name = f"{archive.name}:{member.name}"
            if member.content is None:
                yield Source(name, b"", io.BytesIO(), [_SPECIAL_MEMBER])
            else:
                yield _open_source(name, member.content, [])
    except ArchiveBoundsError:
        archive.damage[:] = [_UNREAD_PART]
    except _READ_ERRORS:
        archive.damage[:] = ["it is damaged, truncated or encrypted, so some of its files were not read"]

    if not has_members or archive.damage:
        yield archive._replace(head=b"", stream=io.BytesIO())
