"""Finds the runs of NUL bytes that a file system leaves in place of text that never reached the disk."""

from __future__ import annotations

_NUL = b"\0"
_SHORTEST_RUN = _NUL * 64
"""No request or error fits into less. Fewer NULs occur in whole logs, as in the lengths of a journal's export."""


class NulSearch:
    """Searches the blocks of one file.

    A run at its start is kept apart, since one also remains if logrotate truncates a file whose writer does not append.
    """

    def __init__(self) -> None:
        self.has_run_after_text = False
        self._leading_count = 0
        self._previous_end = b""

    @property
    def has_leading_run(self) -> bool:
        """Whether the file begins with a run."""
        return self._leading_count >= len(_SHORTEST_RUN)

    def read(self, block: bytes) -> None:
        """Search the next block."""
        text = block if self._previous_end else block.lstrip(_NUL)
        self._leading_count += len(block) - len(text)
        # The search for a single byte is much faster.
        if _NUL in text:
            self.has_run_after_text |= _SHORTEST_RUN in self._previous_end + text
        size = len(_SHORTEST_RUN)
        self._previous_end = (self._previous_end + text[-size:])[-size:]
