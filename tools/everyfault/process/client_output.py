"""Prepares the output of a client for reports and comparisons."""

import re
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


def last_lines(output: str) -> list[str]:
    """Return the last meaningful lines of an output. Unindented lines are preferred, as stack traces are indented."""
    output = strip_control_codes(output)
    lines = [line for line in output.splitlines() if line.strip() and not line.startswith("Traceback ")]
    unindented_lines = [line for line in lines if not line[0].isspace()]
    return (unindented_lines or lines)[-_LAST_LINE_COUNT:]


def label_last_lines(output: str) -> list[str]:
    """Return the last meaningful lines under a label, so that they are not read as a part of the report."""
    return _label("its last output:", last_lines(output))


def label_output(output: str) -> list[str]:
    """Return the output under a label, without the middle of a long stack trace or log."""
    return _label("its output:", _abridge_output(output))


def find_error_line(output: str) -> str | None:
    """Return the line of an output that best states the error, to quote in a sentence.

    The line is the only line of the output, or else the last line that looks like a fatal error. Return ``None`` if
    there is no such line, or if it is too long for a sentence.
    """
    lines = _abridge_output(output)
    if len(lines) > 1:
        lines = [line for line in lines if not line[0].isspace() and _ERROR_LINE.search(line)]
    return lines[-1] if lines and len(lines[-1]) <= _MAX_QUOTED_LENGTH else None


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


def _label(label: str, lines: list[str]) -> list[str]:
    return [label, *(f"  {line}" for line in lines)] if lines else []
