"""Lists the members of tar and zip archives, by one rule: a file holds one whole archive, and then only NULs.

The rule is needed because ``tarfile`` takes any unreadable header for the end, and ``zipfile`` reads only the last of
several joined archives. Both would lose members silently.
"""

from __future__ import annotations

import io
import lzma
import re
import stat
import struct
import tarfile
import zipfile
import zlib
from collections.abc import Iterator
from enum import Enum, auto
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple, cast

HEAD_BYTES = tarfile.BLOCKSIZE
"""The number of bytes by which an archive or a compression is recognized."""
ZIP_MAGIC = rb"PK(\x03\x04|\x05\x06)"
DAMAGE_ERRORS = (EOFError, zlib.error, lzma.LZMAError, tarfile.TarError, zipfile.BadZipFile, RuntimeError, ValueError)
"""What the libraries raise for invalid data, besides ``OSError``.

``zipfile`` raises RuntimeError for an encrypted member or an unknown compression, and ValueError for a damaged name.
"""

_CHUNK_BYTES = 2**18
_TAR_MAGIC = rb"(?s).{257}ustar"
_NUL_BLOCK = bytes(tarfile.BLOCKSIZE)
_SERIES_TYPES = (b"D", b"M")
"""The types with which GNU tar stores an incremental listing, and the rest of a split file."""
_SERIES_PAX_KEYS = frozenset({"GNU.dumpdir", "GNU.volume.offset"})
"""The same in the pax format, where their types are those of a directory and of a regular file."""
_ZIP_END_MAGIC = b"PK\x05\x06"
_ZIP_END_RECORD = struct.Struct("<10xH8xH")
"""The end marker of a zip archive, with the number of members and the length of the comment that follows."""
_MAX_UINT16 = 0xFFFF

_NO_END_MARKER = "its end marker is missing or damaged"
_DATA_AFTER_END = "other data follows its end marker"


class ArchiveBoundsError(Exception):
    """The file holds less or more than one whole archive."""


class MemberKind(Enum):
    """What a member of an archive is."""

    FILE = auto()
    DIRECTORY = auto()
    HARD_LINK = auto()
    """A further name of an earlier member. tar also stores a file in this way if it reaches the file twice."""
    SERIES_MARK = auto()
    """The sign of an incremental or split archive, whose other content is in other archives."""
    SPECIAL = auto()
    """A symbolic link, a device, a label, or a hard link to a file outside the archive."""


class Member(NamedTuple):
    """An entry of an archive."""

    name: str
    kind: MemberKind
    size: int
    content: IO[bytes] | None = None
    """Only a file has content, which is valid until the next member is taken."""
    link_target: str = ""


def is_tar_header(head: bytes) -> bool:
    """Return whether a block has the magic or a valid checksum.

    A label, a later volume and the format v7 have no magic.
    """
    try:
        tarfile.TarInfo.frombuf(head, "utf-8", "replace")
    except tarfile.HeaderError:
        return bool(re.match(_TAR_MAGIC, head))
    return True


class _ForwardReader:
    """Lets ``tarfile`` read a pipe as a file. In its mode for pipes it reads ahead, which would hide the end marker."""

    def __init__(self, stream: IO[bytes]) -> None:
        self._stream = stream
        self._position = 0
        self.last_read = b""

    def read(self, size: int) -> bytes:
        self.last_read = self._stream.read(size)
        self._position += len(self.last_read)
        return self.last_read

    def tell(self) -> int:
        return self._position

    def seekable(self) -> bool:
        return True

    def seek(self, position: int) -> None:
        if position < self._position:
            raise tarfile.ReadError("a member has an invalid size")
        while self._position < position:
            if not self.read(min(position - self._position, _CHUNK_BYTES)):
                raise tarfile.ReadError("unexpected end of data")


def iter_tar_members(stream: IO[bytes]) -> Iterator[Member]:
    """Yield the members of an uncompressed archive, and then raise `ArchiveBoundsError` if it breaks the rule."""
    reader = _ForwardReader(stream)
    earlier_paths: set[PurePosixPath] = set()
    with tarfile.open(fileobj=cast("IO[bytes]", reader), mode="r:") as archive:
        for entry in archive:
            kind = _classify_tar_entry(entry, earlier_paths)
            earlier_paths.add(PurePosixPath(entry.name))
            content = archive.extractfile(entry) if kind is MemberKind.FILE else None
            yield Member(entry.name, kind, entry.size, content, entry.linkname)

    # The end marker is two blocks of NULs, and tarfile has stopped after the first.
    if reader.last_read != _NUL_BLOCK or stream.read(tarfile.BLOCKSIZE) != _NUL_BLOCK:
        raise ArchiveBoundsError(_NO_END_MARKER)
    while padding := stream.read(_CHUNK_BYTES):
        if padding.count(0) < len(padding):
            raise ArchiveBoundsError(_DATA_AFTER_END)


def _classify_tar_entry(entry: tarfile.TarInfo, earlier_paths: set[PurePosixPath]) -> MemberKind:
    if entry.type in _SERIES_TYPES or not _SERIES_PAX_KEYS.isdisjoint(entry.pax_headers):
        return MemberKind.SERIES_MARK
    if entry.isfile():
        return MemberKind.FILE
    if entry.isdir():
        return MemberKind.DIRECTORY
    if entry.islnk() and PurePosixPath(entry.linkname) in earlier_paths:
        return MemberKind.HARD_LINK
    return MemberKind.SPECIAL


def iter_zip_members(path: Path) -> Iterator[Member]:
    """Yield the members, and then raise `ArchiveBoundsError` if the file breaks the rule."""
    with zipfile.ZipFile(path) as archive:
        for entry in archive.infolist():
            # Opening also checks the name, whose damage could turn a file into a directory.
            with archive.open(entry) as content:
                kind = _classify_zip_entry(entry)
                yield Member(entry.filename, kind, entry.file_size, content if kind is MemberKind.FILE else None)
        check_zip_bounds(archive, path)


def _classify_zip_entry(entry: zipfile.ZipInfo) -> MemberKind:
    if entry.filename.endswith("/"):
        return MemberKind.DIRECTORY
    unix_mode = entry.external_attr >> 16
    return MemberKind.SPECIAL if stat.S_ISLNK(unix_mode) else MemberKind.FILE


def check_zip_bounds(archive: zipfile.ZipFile, path: Path) -> None:
    """Raise `ArchiveBoundsError` if the file from which the archive was opened breaks the rule."""
    entries = archive.infolist()
    if min((entry.header_offset for entry in entries), default=0) > 0:
        raise ArchiveBoundsError("other data precedes its first member")

    with path.open("rb") as file:
        size = file.seek(0, io.SEEK_END)
        # zipfile has found the end marker within this distance.
        file.seek(max(size - _ZIP_END_RECORD.size - _MAX_UINT16 - 1, 0))
        tail = file.read()
    end = tail[tail.rindex(_ZIP_END_MAGIC) :]
    if len(end) < _ZIP_END_RECORD.size:
        raise ArchiveBoundsError(_NO_END_MARKER)

    member_count, comment_bytes = _ZIP_END_RECORD.unpack_from(end)
    # For a number that does not fit, a writer stores the largest one, or only the lower bits.
    if member_count not in (_MAX_UINT16, len(entries) & _MAX_UINT16):
        raise ArchiveBoundsError("it lists fewer or more members than its end marker counts")
    if any(end[_ZIP_END_RECORD.size + comment_bytes :]):
        raise ArchiveBoundsError(_DATA_AFTER_END)
