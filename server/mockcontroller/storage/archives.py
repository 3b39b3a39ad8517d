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

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import snapshot_id
from kafkaproto.records.state_files import LEADER_EPOCHS_FILE, META_PROPERTIES_FILE, QUORUM_STATE_FILE
from mockcontroller.storage.errors import DirectoryError

MAX_UNPACKED_BYTES = 8 * 1024**3
"""By default Kafka retains 100 MB of metadata beside an active segment of up to 1 GiB."""
MAX_MEMBERS = 100_000

_DAMAGED = (tarfile.TarError, zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, RuntimeError, ValueError)
_ADVICE = f"archive only {META_PROPERTIES_FILE} and {METADATA_PARTITION}, or unpack it first"


class _Member(NamedTuple):
    path: PurePosixPath
    size: int
    open: Callable[[], IO[bytes] | None] | None
    """``None`` for anything but a regular file, or a hard link to one in the archive."""


class Unpacked:
    """A temporary log directory at ``root``, deleted by ``remove()`` or together with this object."""

    def __init__(self, source: Path) -> None:
        """Raises ``DirectoryError`` or ``OSError``."""
        self._source = source
        self.root = Path(tempfile.mkdtemp(prefix="mock-controller-from-"))
        self.remove = weakref.finalize(self, shutil.rmtree, self.root, ignore_errors=True)
        self.partition = self.root / METADATA_PARTITION
        try:
            self.partition.mkdir()
            self._unpack()
        except BaseException as error:
            self.remove()
            if isinstance(error, _DAMAGED):
                raise DirectoryError(source, f"damaged, truncated or encrypted archive: {error}") from None
            raise

    def describe(self, text: str) -> str:
        """Replace the temporary paths in a message by the user's."""
        temporary = f"{re.escape(str(self.root))}(/{METADATA_PARTITION}(/{re.escape(self._source.name)})?)?"
        return str(self._source).join(re.split(temporary, text)[::3])

    def _unpack(self) -> None:
        source = self._source
        with source.open("rb") as file:
            is_zip = file.read(2) == b"PK"
        if snapshot_id(source) is not None:
            shutil.copyfile(source, self.partition / source.name)
            meta = source.absolute().parent.parent / META_PROPERTIES_FILE
            if source.absolute().parent.name == METADATA_PARTITION and meta.is_file():
                shutil.copyfile(meta, self.root / meta.name)
        elif tarfile.is_tarfile(source):
            with tarfile.open(source) as tar:
                self._extract(_tar_members(tar))
        elif is_zip:
            with zipfile.ZipFile(source) as archive:
                self._extract(
                    _Member(
                        PurePosixPath(info.filename.replace("\\", "/")), info.file_size, partial(archive.open, info)
                    )
                    for info in archive.infolist()
                )
        else:
            raise DirectoryError(
                source,
                "expected a log directory, a tar (plain, gzip, bzip2, xz) or zip archive of one, or a snapshot under "
                "its original name, OFFSET-EPOCH.checkpoint",
            )

    def _extract(self, listing: Iterable[_Member]) -> None:
        members, size = [], 0
        for member in listing:
            members.append(member)
            size += member.size
            if size > MAX_UNPACKED_BYTES:
                raise DirectoryError(self._source, f"unpacks to more than {MAX_UNPACKED_BYTES >> 30} GiB; {_ADVICE}")
            if len(members) > MAX_MEMBERS:
                raise DirectoryError(self._source, f"contains more than {MAX_MEMBERS:,} files; {_ADVICE}")
        partition = self._find_partition(members)
        for path, _, open_member in members:
            if path.name == META_PROPERTIES_FILE and path.parent in (partition, partition.parent):
                target = self.root / path.name
            elif path.parent == partition and (_is_log(path) or path.name in (QUORUM_STATE_FILE, LEADER_EPOCHS_FILE)):
                target = self.partition / path.name
            else:
                continue
            content = None if open_member is None else open_member()
            if content is None:
                raise DirectoryError(self._source, f"{path.name} is a link or special file; expected a regular file")
            with content, target.open("wb") as file:
                shutil.copyfileobj(content, file)

    def _find_partition(self, members: Iterable[_Member]) -> PurePosixPath:
        with_logs = sorted({member.path.parent for member in members if _is_log(member.path)})
        partitions = [path for path in with_logs if path.name == METADATA_PARTITION] or with_logs
        if not partitions:
            raise DirectoryError(self._source, f"contains no segment or snapshot of {METADATA_PARTITION}")
        if len(partitions) > 1:
            names = ", ".join(repr(str(path)) for path in partitions[:5])
            raise DirectoryError(self._source, f"contains more than one log; unpack it and choose one: {names}")
        return partitions[0]


def _is_log(path: PurePosixPath) -> bool:
    return segment_base_offset(Path(path.name)) is not None or snapshot_id(Path(path.name)) is not None


def _tar_members(tar: tarfile.TarFile) -> Iterator[_Member]:
    earlier: dict[PurePosixPath, _Member] = {}
    for info in tar:
        path = PurePosixPath(info.name)
        member = _Member(path, info.size, partial(tar.extractfile, info) if info.isfile() else None)
        # tar stores a file's second name, and a file that is listed twice, as a hard link to an earlier member.
        if info.islnk() and PurePosixPath(info.linkname) in earlier:
            member = earlier[PurePosixPath(info.linkname)]._replace(path=path)
        earlier[path] = member
        yield member
    # tarfile stops silently at a truncated header, which would lose the newest segments.
    assert tar.fileobj is not None
    tar.fileobj.seek(tar.offset)
    if not tar.fileobj.read(1024 * 1024).startswith(bytes(tarfile.BLOCKSIZE)):
        raise EOFError("the end marker is missing")
