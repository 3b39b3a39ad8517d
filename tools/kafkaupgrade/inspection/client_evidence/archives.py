"""Lists the members of tar and zip archives, and notices where ``tarfile`` and ``zipfile`` silently skip some."""

from __future__ import annotations

import stat
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, NamedTuple

from kafkaproto.common.tar_headers import TarHeader

_PAX_SPECIAL_KEYS = frozenset({"GNU.dumpdir", "GNU.volume.offset"})
"""The pax format stores an incremental listing as a directory, and the rest of a split file as a regular file."""
_ZIP_ENTRY_MAGIC = b"PK\x01\x02"
_ZIP_END_MAGIC = b"PK\x05\x06"
_ZIP_END_FIELD_BYTES = 18


class UnreadPartError(Exception):
    """The archive has content besides the members that were listed."""


class Member(NamedTuple):
    """An entry of an archive, other than a directory or the repetition of an earlier entry."""

    name: str
    content: IO[bytes] | None
    """Only a regular file has content, which is valid until the next member is taken."""


def iter_tar_members(stream: IO[bytes]) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the archive is cut off, or the stream has more."""
    with tarfile.open(fileobj=stream, mode="r|", tarinfo=TarHeader) as archive:
        earlier_names = set()
        for entry in archive:
            is_plain = _PAX_SPECIAL_KEYS.isdisjoint(entry.pax_headers)
            # tar stores a file that it reaches twice as a hard link to the earlier member.
            is_repetition = entry.islnk() and entry.linkname in earlier_names
            if is_repetition or (is_plain and entry.isdir()):
                continue
            earlier_names.add(entry.name)
            yield Member(entry.name, archive.extractfile(entry) if is_plain and entry.isfile() else None)
        if not _is_tar_padding(archive.fileobj):
            raise UnreadPartError


def iter_zip_members(path: Path) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the file has more."""
    with zipfile.ZipFile(path) as archive:
        entries = archive.infolist()
        for entry in entries:
            # Opening also checks the name, whose damage could turn a file into a directory.
            with archive.open(entry) as content:
                if not entry.filename.endswith("/"):
                    unix_mode = entry.external_attr >> 16
                    yield Member(entry.filename, None if stat.S_ISLNK(unix_mode) else content)

    # zipfile lists only the last of several joined archives, and takes entries for a comment whose length is damaged.
    follows_other_data = min((entry.header_offset for entry in entries), default=0) > 0
    has_hidden_entry = any(_ZIP_ENTRY_MAGIC in entry.comment for entry in entries)
    if follows_other_data or has_hidden_entry or _has_trailing_data(archive, path):
        raise UnreadPartError


def _has_trailing_data(archive: zipfile.ZipFile, path: Path) -> bool:
    """Return whether more than padding follows the end of a zip archive. ``zipfile`` skips up to 64 KiB there."""
    with path.open("rb") as file:
        file.seek(archive.start_dir)
        _, _, end = file.read().rpartition(_ZIP_END_MAGIC)
    return any(end[_ZIP_END_FIELD_BYTES + len(archive.comment) :])


def _is_tar_padding(rest: Any) -> bool:
    """Return whether only NULs remain, and at least one. ``tarfile`` takes any unreadable header for the end."""
    has_padding = False
    while data := rest.read(tarfile.RECORDSIZE):
        if any(data):
            return False
        has_padding = True
    return has_padding
