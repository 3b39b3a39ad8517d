"""Lists the members of tar and zip archives, and reports the damage that ``tarfile`` and ``zipfile`` ignore."""

from __future__ import annotations

import os
import posixpath
import stat
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, NamedTuple

from kafkaproto.tar_headers import TarHeader

_TAR_LABEL = b"V"
_TAR_CONTINUED_FILE = b"M"
_TAR_INCREMENTAL_DIRECTORY = b"D"
_TAR_PACKED_MARKS = ("Y", "D")
"""In an incremental listing, these mark a file and a directory that tar means to pack."""
_TAR_OMITTED_MARKS = ("N",)
"""This marks an entry that it leaves out. The other marks describe renames."""
_ZIP_END = b"PK\x05\x06"
_ZIP64_END = b"PK\x06\x06"
# These count from the end of their record's signature.
_ZIP_END_FIELD_BYTES = 18
_ZIP_MEMBER_COUNT = slice(6, 8)
_ZIP64_MEMBER_COUNT = slice(28, 36)
_ZIP64_COUNT_MARKER = b"\xff\xff"
_ZIP_UTF8_FLAG = 0x800
_MAX_LINK_BYTES = 4_096


class UnreadPartError(Exception):
    """The archive has content besides the members that were listed."""


class Member(NamedTuple):
    """An entry of an archive. A directory has only a name."""

    name: str
    content: IO[bytes] | None = None
    """It is valid until the next member is taken."""
    link_target: str | None = None
    """The target of a symbolic link, which is relative to the link's directory."""
    original_name: str | None = None
    """The name under which an earlier member should have the content, as for a hard link."""
    has_listing: bool = False
    """Whether it is a directory whose entries the archive records."""
    listed_names: tuple[str, ...] = ()
    """The entries of a directory that the archive should contain."""
    omitted_names: tuple[str, ...] = ()
    """The entries of a directory that the archive has left out."""


def iter_tar_members(stream: IO[bytes]) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the stream has more, or continues another volume."""
    with tarfile.open(fileobj=stream, mode="r|", tarinfo=TarHeader) as archive:
        is_continued = False
        for entry in archive:
            is_continued |= entry.type == _TAR_CONTINUED_FILE or "GNU.volume.offset" in entry.pax_headers
            # A label with content could be a log whose type is damaged.
            if entry.type != _TAR_LABEL or entry.size:
                yield _describe_tar_entry(entry, archive)
        if is_continued or not _is_tar_padding(archive.fileobj):
            raise UnreadPartError


def iter_zip_members(path: Path) -> Iterator[Member]:
    """Yield the members, and then raise `UnreadPartError` if the file has more."""
    with zipfile.ZipFile(path) as archive:
        for entry in archive.infolist():
            # Opening also checks the name, whose damage could turn a file into a directory.
            with archive.open(entry) as content:
                yield _describe_zip_entry(entry, content)
        if not _fills_file(archive, path):
            raise UnreadPartError


def _describe_tar_entry(entry: tarfile.TarInfo, archive: tarfile.TarFile) -> Member:
    name = entry.name
    if entry.issym():
        return Member(name, link_target=entry.linkname)
    if entry.islnk():
        return Member(name, original_name=entry.linkname)

    # Like tar, this takes an unknown type for a file. A device has no content.
    content = archive.extractfile(entry)
    if not entry.isdir() and entry.type != _TAR_INCREMENTAL_DIRECTORY:
        return Member(name, content)

    listing = os.fsdecode(content.read()) if content else entry.pax_headers.get("GNU.dumpdir", "")

    def list_names(marks: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(posixpath.join(name, item[1:]) for item in listing.split("\0") if item.startswith(marks))

    return Member(
        name,
        has_listing=bool(listing),
        listed_names=list_names(_TAR_PACKED_MARKS),
        omitted_names=list_names(_TAR_OMITTED_MARKS),
    )


def _describe_zip_entry(entry: zipfile.ZipInfo, content: IO[bytes]) -> Member:
    unix_mode = entry.external_attr >> 16
    if stat.S_ISLNK(unix_mode):
        # The target must match a name, which zipfile decodes by this flag.
        encoding = "utf-8" if entry.flag_bits & _ZIP_UTF8_FLAG else "cp437"
        return Member(entry.filename, link_target=content.read(_MAX_LINK_BYTES).decode(encoding, "replace"))
    return Member(entry.filename) if entry.filename.endswith("/") else Member(entry.filename, content)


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
        directory, _, end = file.read().rpartition(_ZIP_END)
    member_count = end[_ZIP_MEMBER_COUNT]
    _, zip64_signature, zip64_end = directory.rpartition(_ZIP64_END)
    if member_count == _ZIP64_COUNT_MARKER and zip64_signature:
        member_count = zip64_end[_ZIP64_MEMBER_COUNT]
    has_all_members = int.from_bytes(member_count, "little") == len(entries)
    rest = end[_ZIP_END_FIELD_BYTES + len(archive.comment) :]
    return first_offset == 0 and has_all_members and not any(rest)
