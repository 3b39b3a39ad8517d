"""Finds holes in a log: the NUL bytes that a file system leaves in place of text that never reached the disk."""

from __future__ import annotations

_NUL = b"\0"
_SHORTEST_HOLE = _NUL * 64
"""No request or error fits into less. Fewer NULs occur in whole logs, as in the lengths of a journal's export."""


class HoleSearch:
    """Searches the blocks of one file.

    NULs at its start are no hole. They remain if logrotate has truncated a file whose writer does not append.
    """

    def __init__(self) -> None:
        self.has_hole = False
        self._previous_end = b""

    def read(self, block: bytes) -> None:
        """Search the next block."""
        size = len(_SHORTEST_HOLE)
        if not self._previous_end:
            block = block.lstrip(_NUL)
        # The search for a single byte is much faster.
        if _NUL in block:
            self.has_hole |= _SHORTEST_HOLE in self._previous_end + block
        self._previous_end = (self._previous_end + block[-size:])[-size:]
