"""Unpacks the metadata in a tar or zip archive, or a single snapshot, into a private temporary directory.

Only regular files with Kafka's file names are written, and never to a path that the archive chooses.
"""

from __future__ import annotations

import lzma
import re
import shutil
import tarfile
import tempfile
import weakref
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.common.tar_headers import TarHeader
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshot_id
from kafkaproto.records.state_files import LEADER_EPOCHS_FILE, META_PROPERTIES_FILE, QUORUM_STATE_FILE

MAX_UNPACKED_BYTES = 8 * 1024**3
"""By default Kafka retains 100 MB of metadata beside an active segment of up to 1 GiB."""
MAX_MEMBERS = 100_000
"""Bounds the memory for the listing, which is read before anything is unpacked."""

_ZIP_MAGIC = b"PK"
_MAX_LISTED_PATHS = 5

_DAMAGE_ERRORS = (tarfile.TarError, zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, RuntimeError, ValueError)
"""What the archive modules raise for invalid data. zipfile raises RuntimeError for an encrypted member."""
_ADVICE = f"archive only {META_PROPERTIES_FILE} and {METADATA_PARTITION}, or unpack it first"


class _Member(NamedTuple):
    """A file or other entry of an archive."""

    path: PurePosixPath
    size: int
    open: Callable[[], IO[bytes] | None] | None
    """Opens the content. It is ``None`` for a tar member that is neither a regular file nor a hard link to one."""


class Unpacked:
    """A temporary log directory at ``root``, deleted by ``remove()`` or together with this object."""

    def __init__(self, source: Path) -> None:
        """Unpack an archive, or copy a snapshot. Raises ``DirectoryError`` or ``OSError``."""
        self._source = source
        self.root = Path(tempfile.mkdtemp(prefix="mock-controller-from-"))
        self.remove = weakref.finalize(self, shutil.rmtree, self.root, ignore_errors=True)
        self.partition = self.root / METADATA_PARTITION
        try:
            self.partition.mkdir()
            self._unpack()
        except BaseException as error:
            self.remove()
            if isinstance(error, _DAMAGE_ERRORS):
                raise DirectoryError(source, f"damaged, truncated or encrypted archive: {error}") from None
            raise

    def describe(self, text: str) -> str:
        """Replace the temporary paths in a message by the path of the source."""
        root = re.escape(str(self.root))
        file_name = re.escape(self._source.name)
        # Matches the root, the partition in it, or the copied snapshot in the partition.
        temporary_path = f"{root}(?:/{METADATA_PARTITION}(?:/{file_name})?)?"
        # A replacement string would have its backslashes read as escapes.
        return re.sub(temporary_path, lambda _: str(self._source), text)

    def _unpack(self) -> None:
        source = self._source
        with source.open("rb") as file:
            is_zip = file.read(len(_ZIP_MAGIC)) == _ZIP_MAGIC

        if snapshot_id(source) is not None:
            self._copy_snapshot()
        elif tarfile.is_tarfile(source):
            with tarfile.open(source, tarinfo=TarHeader) as tar:
                self._extract(_iter_tar_members(tar))
                self._reject_later_log(tar)
        elif is_zip:
            with zipfile.ZipFile(source) as archive:
                self._extract(_iter_zip_members(archive))
        else:
            raise DirectoryError(
                source,
                "expected a log directory, a tar (plain, gzip, bzip2, xz) or zip archive of one, or a snapshot under "
                "its original name, OFFSET-EPOCH.checkpoint",
            )

    def _copy_snapshot(self) -> None:
        """Copy a single snapshot, and the ``meta.properties`` of its log directory if it is in one."""
        shutil.copyfile(self._source, self.partition / self._source.name)
        source_directory = self._source.absolute().parent
        meta_file = source_directory.parent / META_PROPERTIES_FILE
        if source_directory.name == METADATA_PARTITION and meta_file.is_file():
            shutil.copyfile(meta_file, self.root / meta_file.name)

    def _extract(self, listing: Iterable[_Member]) -> None:
        """Write the members that belong to the metadata log."""
        members = self._collect_members(listing)
        partition = self._find_partition(members)
        for member in members:
            target = self._choose_target(member.path, partition)
            if target is None:
                continue
            content = None if member.open is None else member.open()
            if content is None:
                reason = f"{member.path.name} is a link or special file; expected a regular file"
                raise DirectoryError(self._source, reason)
            with content, target.open("wb") as file:
                shutil.copyfileobj(content, file)

    def _reject_later_log(self, tar: tarfile.TarFile) -> None:
        """Raise ``DirectoryError`` if an archive after the first, as ``cat`` joins them, has a metadata log.

        Ignoring that log could lose newer records, and unpacking it could mix the files of two nodes.
        """
        # This skips each block that is no header, such as the end marker or a script's output.
        tar.ignore_zeros = True
        while info := tar.next():
            path = PurePosixPath(info.name)
            if _belongs_to_metadata_log(path):
                reason = f"joins several archives, and a later one has {path.name}; pack one log directory alone"
                raise DirectoryError(self._source, reason)
            # This bounds the memory, since tarfile keeps each header. Its type stubs omit the list.
            tar.members.clear()  # type: ignore[attr-defined]

    def _collect_members(self, listing: Iterable[_Member]) -> list[_Member]:
        """Return all members. Raises ``DirectoryError`` as soon as their size or number exceeds its limit."""
        members = []
        total_size = 0
        for member in listing:
            members.append(member)
            total_size += member.size
            if total_size > MAX_UNPACKED_BYTES:
                limit_gib = MAX_UNPACKED_BYTES // 1024**3
                raise DirectoryError(self._source, f"unpacks to more than {limit_gib} GiB; {_ADVICE}")
            if len(members) > MAX_MEMBERS:
                raise DirectoryError(self._source, f"contains more than {MAX_MEMBERS:,} files; {_ADVICE}")
        return members

    def _find_partition(self, members: Iterable[_Member]) -> PurePosixPath:
        """Return the archive's one directory with a log. The name of the metadata partition takes precedence."""
        log_directories = sorted({member.path.parent for member in members if _is_segment_or_snapshot(member.path)})
        partitions = [path for path in log_directories if path.name == METADATA_PARTITION] or log_directories
        if not partitions:
            raise DirectoryError(self._source, f"contains no segment or snapshot of {METADATA_PARTITION}")
        if len(partitions) > 1:
            names = ", ".join(repr(str(path)) for path in partitions[:_MAX_LISTED_PATHS])
            raise DirectoryError(self._source, f"contains more than one log; unpack it and choose one: {names}")
        return partitions[0]

    def _choose_target(self, path: PurePosixPath, partition: PurePosixPath) -> Path | None:
        """Return the path to write a member to, or ``None`` if the member is not needed."""
        if path.name in (META_PROPERTIES_FILE, BOOTSTRAP_SNAPSHOT) and path.parent in (partition, partition.parent):
            return self.root / path.name
        if path.parent != partition:
            return None
        if _is_segment_or_snapshot(path) or path.name in (QUORUM_STATE_FILE, LEADER_EPOCHS_FILE):
            return self.partition / path.name
        return None


def _is_segment_or_snapshot(path: PurePosixPath) -> bool:
    return segment_base_offset(Path(path.name)) is not None or snapshot_id(Path(path.name)) is not None


def _belongs_to_metadata_log(path: PurePosixPath) -> bool:
    if segment_base_offset(Path(path.name)) is not None:
        # Topics have segments too. A segment without a directory could be either.
        return path.parent.name in (METADATA_PARTITION, "")
    return path.name == QUORUM_STATE_FILE or snapshot_id(Path(path.name)) is not None


def _iter_zip_members(archive: zipfile.ZipFile) -> Iterator[_Member]:
    for info in archive.infolist():
        # Some Windows tools write backslashes as path separators.
        path = PurePosixPath(info.filename.replace("\\", "/"))
        yield _Member(path, info.file_size, partial(archive.open, info))


def _iter_tar_members(tar: tarfile.TarFile) -> Iterator[_Member]:
    """Iterate over the members. Raises EOFError after the last one if the archive is truncated."""
    earlier_members: dict[PurePosixPath, _Member] = {}
    for info in tar:
        path = PurePosixPath(info.name)
        # tar stores a file's second name, and a file that is listed twice, as a hard link to an earlier member.
        if info.islnk() and PurePosixPath(info.linkname) in earlier_members:
            member = earlier_members[PurePosixPath(info.linkname)]._replace(path=path)
        elif info.isfile():
            member = _Member(path, info.size, partial(tar.extractfile, info))
        else:
            member = _Member(path, info.size, open=None)
        earlier_members[path] = member
        yield member

    # tarfile stops silently at a truncated header, which would lose the newest segments.
    assert tar.fileobj is not None
    tar.fileobj.seek(tar.offset)
    end_marker = bytes(tarfile.BLOCKSIZE)
    if tar.fileobj.read(len(end_marker)) != end_marker:
        raise EOFError("the end marker is missing")
