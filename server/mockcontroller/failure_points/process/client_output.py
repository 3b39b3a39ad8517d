"""Prepares the output of a client for reports and comparisons."""

import re

_LAST_LINE_COUNT = 3

_CONTROL_CODE = re.compile(
    r"""
    \x1b\[ [0-?]* [ -/]* [@-~]           # a control sequence, such as a colour
    | \x1b\] [^\a\x1b\n]* (\a|\x1b\\)    # an operating system command, such as a link
    | \x1b\(B                            # the selection of ASCII
    | [\x00-\x08\x0b\x0c\x0e-\x1f\x7f]   # a control character, except tabs and line ends
    """,
    re.VERBOSE,
)


def strip_control_codes(output: str) -> str:
    """Return a client's output without terminal escape sequences and control characters."""
    return _CONTROL_CODE.sub("", output)


def last_lines(output: str) -> list[str]:
    """Return the last meaningful lines. Indented ones belong to stack traces, so the others are preferred."""
    output = strip_control_codes(output)
    lines = [line for line in output.splitlines() if line.strip() and not line.startswith("Traceback ")]
    unindented_lines = [line for line in lines if not line[0].isspace()]
    return (unindented_lines or lines)[-_LAST_LINE_COUNT:]
