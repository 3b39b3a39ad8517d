"""Parses the text of a definition, which is JSON with comments, and finds the lines for error messages."""

from __future__ import annotations

import json
import re

from kafkaproto.errors import SchemaError

_COMMENT_OR_STRING = re.compile(
    r"""(?P<comment>//[^\n]*+|/\*.*?\*/)|"[^"\\\n]*+(?:\\.[^"\\\n]*+)*+"?|/\*.*+""", re.DOTALL
)
"""An unterminated string or comment matches too, which keeps the search linear."""


def without_comments(text: str) -> str:
    """Replace comments by spaces, so that every other character keeps its line and column."""

    def blank(found: re.Match[str]) -> str:
        return re.sub(r"[^\n]", " ", found[0]) if found["comment"] else found[0]

    return _COMMENT_OR_STRING.sub(blank, text) if "//" in text or "/*" in text else text


def load_object(text: str, file: str) -> dict[str, object]:
    """Parse one definition. Raises ``SchemaError``, with file and line, if it is not a JSON object."""
    try:
        value: object = json.loads(without_comments(text))
    except json.JSONDecodeError as error:
        rule = f"not JSON: {error.msg} (column {error.colno})"
        before = without_comments(text)[: error.pos].rstrip()
        if before.endswith(","):
            rule = "not JSON: a comma with nothing after it"
            raise SchemaError(rule, file=file, line=before.count("\n") + 1) from None
        raise SchemaError(rule, file=file, line=error.lineno) from None
    except RecursionError:
        raise SchemaError("nested too deeply", file=file) from None
    except ValueError as error:
        # Python rejects integers of thousands of digits.
        raise SchemaError(f"not JSON: {error}", file=file) from None
    if not isinstance(value, dict):
        raise SchemaError("a definition is a JSON object", file=file, line=1)
    return value


def line_of(text: str, names: tuple[str, ...]) -> int | None:
    """The line, counted from 1, of the field that the last of ``names`` is. The others are the structs around it.

    Parsed JSON has no positions, so this searches the source for each ``"name"`` value in turn.
    """
    clean, position, line = without_comments(text), 0, None
    for name in names:
        found = re.compile(rf'"name"\s*:\s*"{re.escape(name)}"').search(clean, position)
        if found is None:
            break
        position, line = found.end(), clean.count("\n", 0, found.start()) + 1
    return line
