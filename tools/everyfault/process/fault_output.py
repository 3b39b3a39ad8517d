"""The part of a process's output that begins at the moment of a fault."""

from __future__ import annotations

from collections.abc import Sequence
from typing import IO, NamedTuple

from everyfault.process.client_output import decode_output
from everyfault.process.secrets import hide_secrets

_EARLIER_BYTES = 20_000
"""The number of bytes that are read before the fault. They also serve to recognize a secret of several lines."""
_LATER_BYTES = 400_000
_EARLIER_LINE_COUNT = 2


class FaultOutput(NamedTuple):
    """The lines that a process has printed just before a fault, and those that have followed, without secrets."""

    before: Sequence[str] = ()
    after: Sequence[str] = ()


def read_fault_output(output: IO[bytes], position: int) -> FaultOutput:
    """Return the lines around the ``position`` that the file ``output`` had reached at the fault."""
    start = output.seek(max(0, position - _EARLIER_BYTES))
    earlier = output.read(position - start)
    later = output.read(_LATER_BYTES)
    # The last item is the line that the process has not finished at the fault, which is usually empty.
    *earlier_lines, unfinished_line = decode_output(earlier).split("\n")
    skipped_lines = earlier_lines[: max(len(earlier_lines) - _EARLIER_LINE_COUNT, 1 if start else 0)]
    cut = sum(len(line) + 1 for line in skipped_lines)
    if start and not earlier_lines:
        cut = len(unfinished_line)
    lines = hide_secrets(decode_output(earlier + later), start=cut).split("\n")
    if len(later) == _LATER_BYTES:
        # The end of the part that was read may split a secret.
        del lines[len(lines) // 2 :]
    count = len(earlier_lines) - len(skipped_lines)
    return FaultOutput(before=_drop_blank(lines[:count]), after=_drop_blank(lines[count:]))


def _drop_blank(lines: Sequence[str]) -> list[str]:
    return [line.rstrip() for line in lines if line.strip()]
