"""Quotes commands so that a POSIX shell reads the same arguments after a user has copied them from a report.

`shlex.join` is not enough. A terminal shows a tab as spaces, and acts on other control characters or drops them.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable

_NAMED_ESCAPES = {"\\": r"\\", "\t": r"\t", "\n": r"\n", "\r": r"\r"}
_SHELL_CHARACTERS = "'!"
"""The printable characters that must be escaped too.

A single quote would end the operand of printf. Within double quotes, an interactive shell may expand ! from its
history.
"""


def quote_command(arguments: Iterable[str], encoding: str = "utf-8") -> str:
    """Return the arguments as shell text that can be printed in this encoding."""
    return " ".join(_quote_argument(argument, encoding) for argument in arguments)


def _is_printable(text: str, encoding: str) -> bool:
    """Whether a stream with this encoding shows each character of the text as itself."""
    return text.isprintable() and text.encode(encoding, "replace").decode(encoding) == text


def _quote_argument(argument: str, encoding: str) -> str:
    if _is_printable(argument, encoding):
        return shlex.quote(argument)
    # Command substitution removes trailing newlines, so only those are printed literally.
    body = argument.rstrip("\n")
    trailing_newlines = argument.removeprefix(body)
    escaped_body = "".join(_escape_character(character, encoding) for character in body)
    # The shorter form $'\t' is not available in dash, which is sh on Debian.
    substitution = f"\"$(printf %b '{escaped_body}')\""
    return substitution + shlex.quote(trailing_newlines) if trailing_newlines else substitution


def _escape_character(character: str, encoding: str) -> str:
    """Return a character in the notation of ``printf %b``."""
    if character in _NAMED_ESCAPES:
        return _NAMED_ESCAPES[character]
    if _is_printable(character, encoding) and character not in _SHELL_CHARACTERS:
        return character
    return "".join(rf"\0{byte:03o}" for byte in os.fsencode(character))
