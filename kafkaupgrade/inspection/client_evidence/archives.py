"""Lists the members of tar and zip archives, and reports the damage that ``tarfile`` and ``zipfile`` ignore."""

from __future__ import annotations

import posixpath
import stat
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, NamedTuple

_ZIP_END = b"PK\x05\x06"
# These count from the end of that signature.
_ZIP_END_FIELD_BYTES = 18
_ZIP_MEMBER_COUNT = slice(6, 8)
_ZIP64_COUNT = 0xFFFF
"""It says that the count is in another record."""
_MAX_LINK_BYTES = 4_096


class UnreadPartError(Exception):
    """The file has content besides the members that were listed."""


class Member(NamedTuple):
    """An entry of an archive. A directory has only a name."""

    name: str
    content: IO[bytes] | None = None
    """It is valid until the next member is taken."""
    link_target: str | None = None
    """As `normalize_name` returns it."""


def normalize_name(name: str) -> str:
    """Return a form in which a member's name equals a link to it. Archivers remove the leading slash of a name."""
    return posixpath.normpath(name).lstrip("/")


def iter_tar_members(stream: IO[bytes]) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the stream has more."""
    with tarfile.open(fileobj=stream, mode="r|") as archive:
        for entry in archive:
            if entry.isfile():
                yield Member(entry.name, archive.extractfile(entry))
            elif entry.issym():
                yield _describe_symbolic_link(entry.name, entry.linkname)
            elif entry.islnk():
                yield Member(entry.name, link_target=normalize_name(entry.linkname))
            else:
                yield Member(entry.name)
        if not _is_tar_padding(archive.fileobj):
            raise UnreadPartError


def iter_zip_members(path: Path) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the file has more."""
    with zipfile.ZipFile(path) as archive:
        for entry in archive.infolist():
            if entry.is_dir():
                yield Member(entry.filename)
                continue
            unix_mode = entry.external_attr >> 16
            with archive.open(entry) as content:
                if stat.S_ISLNK(unix_mode):
                    target = content.read(_MAX_LINK_BYTES).decode(errors="replace")
                    yield _describe_symbolic_link(entry.filename, target)
                else:
                    yield Member(entry.filename, content)
        if not _fills_file(archive, path):
            raise UnreadPartError


def _describe_symbolic_link(name: str, target: str) -> Member:
    return Member(name, link_target=normalize_name(posixpath.join(posixpath.dirname(name), target)))


def _is_tar_padding(rest: Any) -> bool:
    """Return whether only NULs remain, and at least one. ``tarfile`` takes any unreadable header for the end."""
    has_padding = False
    while data := rest.read(tarfile.RECORDSIZE):
        if any(data):
            return False
        has_padding = True
    return has_padding


def _fills_file(archive: zipfile.ZipFile, path: Path) -> bool:
    """Return whether the file has only the listed members and padding.

    ``zipfile`` skips what is before and after the archive, and does not compare the number of its members.
    """
    entries = archive.infolist()
    first_offset = min((entry.header_offset for entry in entries), default=0)
    with path.open("rb") as file:
        file.seek(archive.start_dir)
        _, _, end = file.read().rpartition(_ZIP_END)
    member_count = int.from_bytes(end[_ZIP_MEMBER_COUNT], "little")
    has_all_members = member_count in (len(entries), _ZIP64_COUNT)
    rest = end[_ZIP_END_FIELD_BYTES + len(archive.comment) :]
    return first_offset == 0 and has_all_members and not any(rest)
