"""Prepares the output of a client for reports and comparisons."""

import re
from collections.abc import Sequence
from itertools import groupby

_LAST_LINE_COUNT = 3
_HEAD_LINE_COUNT = 4
"""The number of lines that are kept from the beginning of a shortened output or stack trace.

The beginning matters, because Java names the place of an error at the start of its stack trace, and a tool prints its
error before its usage.
"""
_MAX_TRACE_LINES = 12
_MAX_OUTPUT_LINES = 40
_MAX_QUOTED_LENGTH = 200
_ERROR_LINE = re.compile(
    r"""
    (?: Error | Exception ) (?: \ \[\w+\] )? (?: : | $ )  # Python, Java and Node.js
    | ^panic: | \berror: | \bFATAL\b | \[Errno\ \d+\] | not\ found$
    """,
    re.VERBOSE,
)

_ERROR_WORD = re.compile(r"\b(?:err|error|exception|fatal|severe|critical|panic|failed)\b", re.IGNORECASE)
_MAX_LINE_LENGTH = 400

_CONTROL_CODE = re.compile(
    r"""
    \x1b\[ [0-?]* [ -/]* [@-~]           # a control sequence, such as a colour
    | \x1b\] [^\a\x1b\n]* (\a|\x1b\\)    # an operating system command, such as a link
    | \x1b\(B                            # the selection of ASCII
    | [\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]  # a control character, except tabs and line ends
    """,
    re.VERBOSE,
)


def strip_control_codes(output: str) -> str:
    """Return a client's output without terminal escape sequences and control characters."""
    return _CONTROL_CODE.sub("", output)


def decode_output(output: bytes) -> str:
    """Return a client's output as text, without terminal escape sequences and control characters."""
    return strip_control_codes(output.decode("utf-8", "replace"))


def is_error_line(line: str) -> bool:
    """Return whether a line of a log or of a stack trace states an error. Indented lines only give its details."""
    return not line[:1].isspace() and bool(_ERROR_LINE.search(line) or _ERROR_WORD.search(line))


def shorten_line(line: str) -> str:
    """Return the beginning of a long line of output. The line must already be free of secrets."""
    return line if len(line) <= _MAX_LINE_LENGTH else f"{line[:_MAX_LINE_LENGTH]}…"


def last_lines(output: str) -> list[str]:
    """Return the last meaningful lines of an output. Unindented lines are preferred, as stack traces are indented."""
    output = strip_control_codes(output)
    lines = [line for line in output.splitlines() if re.search(r"\w", line) and not line.startswith("Traceback ")]
    unindented_lines = [line for line in lines if not line[0].isspace()]
    return (unindented_lines or lines)[-_LAST_LINE_COUNT:]


def label_last_lines(output: str) -> list[str]:
    """Return the last meaningful lines under a label, so that they are not read as a part of the report."""
    return label_lines("its last output:", last_lines(output))


def label_output(output: str) -> list[str]:
    """Return the output under a label, without the middle of a long stack trace or log."""
    return label_lines("its output:", _abridge_output(output))


def find_error_line(output: str) -> str | None:
    """Return the line of an output that best states the error, to quote in a sentence.

    The line is the only line of the output, or else the last line that looks like a fatal error. Return ``None`` if
    there is no such line, or if it is too long for a sentence.
    """
    lines = _abridge_output(output)
    if len(lines) > 1:
        lines = list(filter(_is_fatal_line, lines))
    return lines[-1] if lines and len(lines[-1]) <= _MAX_QUOTED_LENGTH else None


def quote_last_error(output: str) -> str:
    """Return the last line of an output that looks like a fatal error, or else its last meaningful line, if any."""
    lines = list(filter(_is_fatal_line, _abridge_output(output))) or last_lines(output)
    return shorten_line(lines[-1]) if lines else ""


def _is_fatal_line(line: str) -> bool:
    return not line[0].isspace() and bool(_ERROR_LINE.search(line))


def _abridge_output(output: str) -> list[str]:
    lines = [line.rstrip() for line in strip_control_codes(output).splitlines() if line.strip()]
    kept_lines: list[str] = []
    for is_trace, group in groupby(lines, key=lambda line: line[0].isspace()):
        block = list(group)
        kept_lines += _omit_middle(block, _MAX_TRACE_LINES) if is_trace else block
    return _omit_middle(kept_lines, _MAX_OUTPUT_LINES)


def _omit_middle(lines: list[str], limit: int) -> list[str]:
    if len(lines) <= limit:
        return lines
    tail_count = limit - _HEAD_LINE_COUNT - 1
    return [*lines[:_HEAD_LINE_COUNT], "…", *lines[-tail_count:]]


def label_lines(label: str, lines: Sequence[str]) -> list[str]:
    """Return lines of output indented under a label, or nothing if there are no lines."""
    return [label, *(f"  {line}" for line in lines)] if lines else []
