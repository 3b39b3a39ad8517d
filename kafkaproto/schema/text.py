"""Parses the text of a definition, which is JSON with comments, and finds line numbers for error messages."""

from __future__ import annotations

import json
import re

from kafkaproto.errors import SchemaError

_COMMENT_OR_STRING = re.compile(
    r"(?P<comment>//[^\n]*+|/\*.*?\*/)"  # a line or block comment
    r'|"[^"\\\n]*+(?>\\.[^"\\\n]*+)*+"?'  # a string with its escapes
    r"|/\*.*+",  # an unterminated block comment
    re.DOTALL,
)
"""Matches comments, and also strings, so that comment markers inside a string are skipped.

An unterminated string or comment matches too, which keeps the search linear.
"""


def without_comments(text: str) -> str:
    """Replace comments by spaces, so that every other character keeps its line and column."""
    if "//" not in text and "/*" not in text:
        return text
    return _COMMENT_OR_STRING.sub(_blank_out_comment, text)


def _blank_out_comment(match: re.Match[str]) -> str:
    if match["comment"]:
        return re.sub(r"[^\n]", " ", match.group())
    return match.group()


def _find_trailing_comma(error: json.JSONDecodeError) -> int | None:
    """Return the line of the comma, if the error is that nothing follows one."""
    # From 3.13 on, Python reports the position of the comma. Before, it reports that of the next token.
    if error.msg.startswith("Illegal trailing comma"):
        return error.lineno
    before_error = error.doc[: error.pos].rstrip()
    next_character = error.doc[error.pos : error.pos + 1]
    if before_error.endswith(",") and next_character in ("]", "}", ""):
        return before_error.count("\n") + 1
    return None


def load_object(text: str, file: str) -> dict[str, object]:
    """Parse one definition. Raises ``SchemaError``, with file and line, if it is not a JSON object."""
    try:
        value: object = json.loads(without_comments(text))
    except json.JSONDecodeError as error:
        comma_line = _find_trailing_comma(error)
        if comma_line is not None:
            raise SchemaError("not JSON: a comma with nothing after it", file=file, line=comma_line) from None
        raise SchemaError(f"not JSON: {error.msg} (column {error.colno})", file=file, line=error.lineno) from None
    except RecursionError:
        raise SchemaError("nested too deeply", file=file) from None
    except ValueError as error:
        # Python rejects integers of thousands of digits.
        raise SchemaError(f"not JSON: {error}", file=file) from None

    if not isinstance(value, dict):
        raise SchemaError("a definition is a JSON object", file=file, line=1)
    return value


def line_of(text: str, names: tuple[str, ...]) -> int | None:
    """Return the 1-based line of a field, given the names on the path from the message to that field.

    Parsed JSON has no positions, so this searches the source for each ``"name"`` value in turn. If a name is missing,
    the result is the line of the name before it, or ``None`` if the first name is missing.
    """
    source = without_comments(text)
    position = 0
    line = None
    for name in names:
        match = re.compile(rf'"name"\s*:\s*"{re.escape(name)}"').search(source, position)
        if match is None:
            break
        position = match.end()
        line = source.count("\n", 0, match.start()) + 1
    return line
