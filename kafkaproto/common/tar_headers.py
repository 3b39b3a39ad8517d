"""Recognizes the headers of a tar archive, and reads their names as GNU tar does."""

from __future__ import annotations

import re
import tarfile
from typing import Any, Self

_TAR_MAGIC = re.compile(rb"(?s).{257}ustar")
_NAME_FIELD = slice(0, 100)
_MAGIC_FIELD = slice(257, 265)
_GNU_MAGIC = b"ustar  \0"


def is_tar_header(head: bytes) -> bool:
    """Return whether a block has the magic or a valid checksum.

    A label, a later volume and the format v7 have no magic.
    """
    try:
        tarfile.TarInfo.frombuf(head, "utf-8", "replace")
    except tarfile.HeaderError:
        return bool(_TAR_MAGIC.match(head))
    return True


class TarHeader(tarfile.TarInfo):
    """A header whose name never begins with an access time. Pass the class to ``tarfile.open`` as ``tarinfo``.

    Where a POSIX header has the first directories of a name, a GNU header of ``tar -g`` has the access time.
    ``tarfile`` does not tell them apart, and so would separate the files of one directory.
    """

    @classmethod
    def frombuf(cls, buf: bytes | bytearray, encoding: str, errors: str) -> Self:
        """Parse a header's block."""
        header = super().frombuf(buf, encoding, errors)
        header.correct_name(buf, encoding, errors)
        return header

    @classmethod
    def _frombuf(cls, buf: bytes | bytearray, encoding: str, errors: str, **options: Any) -> Self:
        """Parse a header's block. Newer patch releases of Python, such as 3.14.8, call this instead of `frombuf`."""
        header: Self = super()._frombuf(buf, encoding, errors, **options)  # type: ignore[misc]
        header.correct_name(buf, encoding, errors)
        return header

    def correct_name(self, block: bytes | bytearray, encoding: str, errors: str) -> None:
        """Take the name of a GNU header from its name field alone."""
        if block[_MAGIC_FIELD] == _GNU_MAGIC:
            name, _, _ = block[_NAME_FIELD].partition(b"\0")
            self.name = name.decode(encoding, errors)
