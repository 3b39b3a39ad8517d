"""The class data sharing archive of one Kafka release on one JVM: its files, and whether a process may use it.

A JVM maps the archived classes instead of loading them from the jars. An archive only saves time, so a process starts
without one that is missing, damaged or stale. ``archive_writer`` writes it.

Its file is ``KEY-CHECKSUM.jsa``. The key changes with the JVM and the jars, so a stale archive is never found.
"""

from __future__ import annotations

import hashlib
import os
import re
import time
import zlib
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Self

from kafkaproto.kraft.binaries.java import JVM_OPTION_VARIABLES

DISABLING_VARIABLE = "KAFKAPROTO_NO_CLASS_ARCHIVE"

KEPT_ARCHIVES = 3
"""The number of archives kept per release, so that JVMs that take turns do not remove one another's archive."""
RETRY_AFTER_S = 24 * 3600
"""The pause after a failed write. Most causes last, such as a JVM without a base archive, but a full disk may not."""

# The JVM prints a warning if it has an archive and another system class loader.
_HARMLESS_OPTION = re.compile(r"-D(?!java\.system\.class\.loader)")
_BASE_ARCHIVE = "lib/server/classes.jsa"
_CHUNK_BYTES = 2**20


def is_archive_allowed(jvm_options: Iterable[str], env: Mapping[str, str]) -> bool:
    """Whether a JVM with these extra options and this environment may get an archive.

    Some options stop a JVM that has one, and they differ between JVMs. So only system properties are accepted.
    """
    if env.get(DISABLING_VARIABLE, "") not in {"", "0"}:
        return False
    if any(env.get(name) for name in JVM_OPTION_VARIABLES):
        return False
    return all(_HARMLESS_OPTION.match(option) for option in jvm_options)


@dataclass(frozen=True, slots=True)
class ClassArchive:
    """The place of an archive, which need not exist. ``directory`` has all archives of the release."""

    directory: Path
    key: str

    @classmethod
    def locate(cls, release_directory: Path, jars: Sequence[Path], java: Path, java_version: str) -> Self:
        """Return the archive for these jars and this JVM. ``java_version`` identifies a JVM behind a wrapper script."""
        launcher = java.resolve()
        base_archive = launcher.parent.parent / _BASE_ARCHIVE
        identities = [java_version, *map(_identify_file, (launcher, base_archive, *jars))]
        digest = hashlib.sha256(os.fsencode("\n".join(identities)))
        return cls(release_directory / "class-archives", digest.hexdigest()[:16])

    def find(self) -> Path | None:
        """Return the file, if it exists and is intact. A JVM can crash on a damaged one."""
        with suppress(OSError):
            for path in self._list_files():
                status = path.stat()
                checksum = _compute_cached_checksum(path, status.st_ino, status.st_ctime_ns)
                if path.name == self._name_file(checksum):
                    return path
        return None

    def build_jvm_options(self) -> list[str]:
        """Return the options that use the archive, or none without an intact one."""
        path = self.find()
        if path is None:
            return []
        # A JVM that rejects an archive logs a warning to stdout, under tags that differ between JVMs.
        return [f"-XX:SharedArchiveFile={path}", "-Xlog:disable"]

    @property
    def failure_file(self) -> Path:
        """The file that records why the last attempt to write the archive failed."""
        return self.directory / f"{self.key}.failed"

    def is_due(self) -> bool:
        """Whether the archive should be written now."""
        with suppress(OSError):
            failure_age_s = time.time() - self.failure_file.stat().st_mtime
            if failure_age_s < RETRY_AFTER_S:
                return False
        return self.find() is None

    def install(self, written: Path) -> None:
        """Rename a complete archive into place, and remove the files that it outdates."""
        for damaged in self._list_files():
            damaged.unlink()
        newest_first = sorted(self.directory.glob("*.jsa"), key=lambda path: path.stat().st_mtime, reverse=True)
        for old in newest_first[KEPT_ARCHIVES - 1 :]:
            old.unlink()
        written.replace(self.directory / self._name_file(_compute_checksum(written)))

    def _list_files(self) -> list[Path]:
        return list(self.directory.glob(f"{self.key}-*.jsa"))

    def _name_file(self, checksum: int) -> str:
        return f"{self.key}-{checksum:08x}.jsa"


def _identify_file(path: Path) -> str:
    """Return the path, size and modification time, which a JVM compares before it accepts an archive."""
    try:
        status = path.stat()
    except OSError:
        return str(path)
    return f"{path} {status.st_size} {int(status.st_mtime)}"


@cache
def _compute_cached_checksum(path: Path, _inode: int, _changed_ns: int) -> int:
    """Compute a checksum once per version of the file. The inode and the change time are only cache keys."""
    return _compute_checksum(path)


def _compute_checksum(path: Path) -> int:
    checksum = 0
    with path.open("rb") as file:
        while chunk := file.read(_CHUNK_BYTES):
            checksum = zlib.crc32(chunk, checksum)
    return checksum
