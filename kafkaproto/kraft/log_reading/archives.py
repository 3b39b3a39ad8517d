"""Unpacks the metadata in a tar or zip archive, or a single snapshot, into a private temporary directory.

Only regular files with Kafka's file names are written, and never to a path that the archive chooses.
"""

from __future__ import annotations

import gzip
import re
import shutil
import tempfile
import weakref
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple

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
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.common.decompression import open_decompressed
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, snapshot_id
from kafkaproto.records.state_files import LEADER_EPOCHS_FILE, META_PROPERTIES_FILE, QUORUM_STATE_FILE

MAX_UNPACKED_BYTES = 8 * 1024**3
"""By default Kafka retains 100 MB of metadata beside an active segment of up to 1 GiB."""
MAX_MEMBERS = 100_000
"""Bounds the memory for the listing, which is read before anything is unpacked."""

_MAX_LISTED_PATHS = 5

_ADVICE = f"archive only {META_PROPERTIES_FILE} and {METADATA_PARTITION}, or unpack it first"
_REPACK = "pack one whole log directory again"
_EXPECTED_SOURCES = (
    "expected a log directory, a tar (plain, gzip, bzip2, xz) or zip archive of one, or a snapshot under "
    "its original name, OFFSET-EPOCH.checkpoint"
)


class _Entry(NamedTuple):
    """A member in the listing of an archive."""

    path: PurePosixPath
    size: int
    content_index: int | None
    """The position of the member that has the content. Only a regular file and a hard link to one have content."""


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
            if isinstance(error, ArchiveBoundsError):
                raise DirectoryError(source, f"is not one whole archive, since {error}; {_REPACK}") from None
            if isinstance(error, (*DAMAGE_ERRORS, gzip.BadGzipFile)):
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
        if snapshot_id(self._source) is not None:
            self._copy_snapshot()
            return
        # An archive is read twice, since only its whole listing shows which members are needed.
        entries = self._list_entries()
        self._extract(self._choose_targets(entries))

    def _copy_snapshot(self) -> None:
        """Copy a single snapshot, and the ``meta.properties`` of its log directory if it is in one."""
        shutil.copyfile(self._source, self.partition / self._source.name)
        source_directory = self._source.absolute().parent
        meta_file = source_directory.parent / META_PROPERTIES_FILE
        if source_directory.name == METADATA_PARTITION and meta_file.is_file():
            shutil.copyfile(meta_file, self.root / meta_file.name)

    def _iter_members(self) -> Iterator[Member]:
        with self._open_content() as content:
            head = content.read(HEAD_BYTES)
        if is_tar_header(head):
            with self._open_content() as content:
                yield from iter_tar_members(content)
        elif re.match(ZIP_MAGIC, head):
            yield from iter_zip_members(self._source)
        else:
            raise DirectoryError(self._source, _EXPECTED_SOURCES)

    @contextmanager
    def _open_content(self) -> Iterator[IO[bytes]]:
        """Open the source, and decompress it if it is compressed."""
        with self._source.open("rb") as file:
            head = file.read(HEAD_BYTES)
            file.seek(0)
            yield open_decompressed(head, file) or file

    def _list_entries(self) -> list[_Entry]:
        """Return all entries. Raises ``DirectoryError`` as soon as their size or number exceeds its limit."""
        entries: list[_Entry] = []
        link_targets: dict[PurePosixPath, _Entry] = {}
        total_size = 0
        for index, member in enumerate(self._iter_members()):
            if member.kind is MemberKind.SERIES_MARK:
                raise DirectoryError(self._source, f"is an incremental or split archive; {_REPACK}, without -g or -M")

            # Some Windows tools write backslashes as path separators.
            path = PurePosixPath(member.name.replace("\\", "/"))
            if member.kind is MemberKind.HARD_LINK:
                entry = link_targets[PurePosixPath(member.link_target)]._replace(path=path)
            else:
                entry = _Entry(path, member.size, content_index=index if member.kind is MemberKind.FILE else None)
            entries.append(entry)
            link_targets[PurePosixPath(member.name)] = entry

            total_size += entry.size
            if total_size > MAX_UNPACKED_BYTES:
                limit_gib = MAX_UNPACKED_BYTES // 1024**3
                raise DirectoryError(self._source, f"unpacks to more than {limit_gib} GiB; {_ADVICE}")
            if len(entries) > MAX_MEMBERS:
                raise DirectoryError(self._source, f"contains more than {MAX_MEMBERS:,} files; {_ADVICE}")
        return entries

    def _choose_targets(self, entries: list[_Entry]) -> dict[Path, int]:
        """Return the files to write, each with the position of the member that has its content."""
        partition = self._find_partition(entries)
        targets = {}
        for entry in entries:
            target = self._choose_target(entry.path, partition)
            if target is None:
                continue
            if entry.content_index is None:
                reason = f"{entry.path.name} is a link or special file; expected a regular file"
                raise DirectoryError(self._source, reason)
            targets[target] = entry.content_index

        is_single_snapshot = len(targets) == 1 and all(snapshot_id(target) is not None for target in targets)
        if self.root / META_PROPERTIES_FILE not in targets and not is_single_snapshot:
            reason = f"has no {META_PROPERTIES_FILE}; pack the whole log directory, which holds {METADATA_PARTITION}"
            raise DirectoryError(self._source, reason)
        return targets

    def _extract(self, targets: dict[Path, int]) -> None:
        targets_by_index: dict[int, list[Path]] = {}
        for target, index in targets.items():
            targets_by_index.setdefault(index, []).append(target)

        for index, member in enumerate(self._iter_members()):
            if member.content is None or index not in targets_by_index:
                continue
            first_target, *further_targets = targets_by_index[index]
            with first_target.open("wb") as file:
                shutil.copyfileobj(member.content, file)
            for target in further_targets:
                shutil.copyfile(first_target, target)

    def _find_partition(self, entries: Iterable[_Entry]) -> PurePosixPath:
        """Return the archive's one directory with a log. The name of the metadata partition takes precedence."""
        log_directories = sorted({entry.path.parent for entry in entries if _is_segment_or_snapshot(entry.path)})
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
