"""Hides known secrets in a text, and holds the secrets of the current trial.

A secret that is cut in two is no longer recognized. So any code that shortens a client's output or a record calls
`hide_secrets` first.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto
from typing import NamedTuple
from urllib.parse import quote, unquote

from kafkaproto.schema.secrets import HIDDEN

SECRET_WORD = (
    r"(?:pass(?:w(?:or)?d|phrase)|(?<!by)pass(?![a-z])|(?<![a-z])pw(?![a-z])|pwd|secret|token|credentials?"
    r"|authorization(?!\w)|user[_.]info"
    r"|(?:api|access|account|secret|private|keystore|signing|encryption)[_.-]?key)"
)
"""The pattern of a word that marks the name of a secret."""
USER_AND_PASSWORD = r"""[^\s/:@="']*:(?!//|\d+[/,;?])((?:(?!://)[^\s"']){1,1000})@"""
"""The pattern of ``user:password@``, whose group is the password. A password may itself contain ``@``."""

_URL_PASSWORD = re.compile(rf"://{USER_AND_PASSWORD}")
# The next parameter of a query, a closing tag or quote, or the punctuation after a value
_END_OF_BARE_VALUE = r"""&[\w%\[\].-]+= | </ | \\{0,7}["'](?!\w) | ,\\*+["'] | [,;)}]{1,9}(?![^\s"'])"""
_NAMED_VALUE = re.compile(
    rf"""
    # A URL before an error message is skipped, since its path may end in a word such as token.
    :// [\w.:/-]{{1,200}} :\ |
    (?:
        # A property, a parameter of a query, a field of JSON or a dictionary, a pair in a list, or an element of XML
        {SECRET_WORD} [\w.%\]-]{{0,20}}
        (?: [ \t]*+ (?: =(?!=) >?+ | -> ) | > | \\*+ ["'] \ ? (?: : | => | ,(?= \ ?b?\\*["'] ) ) )
        # YAML, a header or a log message
        | {SECRET_WORD} (?: [.-]? key | _\w{{1,20}} )? [ \t]*+ : (?! : )
        # An option of a command
        | (?<! [\w-] ) -- [\w.-]{{0,40}} {SECRET_WORD} (?= \ [^-] )
    )
    [ \t]*+ (?> \[? b? \\*+ ["'] )?+
    (
        (?<= " ) (?: \\++ . | [^"\\\n] )*
        | (?<= ' ) (?: \\++ . | [^'\\\n] )*
        | (?: \[? (?: Bearer | Basic | Token | ApiKey ) \ )? (?: (?! {_END_OF_BARE_VALUE} ) \S )+
    )
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""Finds the value after the name of a secret."""
# What precedes the value in `password=x`, `"password": "x"`, `--signing-key x`, `['--token', 'x']` or a JAAS config
_NAME_BEFORE_VALUE = re.compile(
    rf"""
    (?: {SECRET_WORD} (?: [_.-] \w{{1,20}} )? | [a-z][_.-] (?: key | auth ) ) [\\"']* (?: \ *[=:,]\ * | \ ) [\\"']*
    | \b user_\w+ = \\* "
    """,
    re.IGNORECASE | re.VERBOSE,
)
_WORD_CHARACTER = re.compile(r"[\w-]")

_Span = tuple[int, int]


class Scope(Enum):
    """Where a value is hidden."""

    ANYWHERE = auto()
    AFTER_NAME = auto()
    """Only after the name of a secret, as in ``password=test``, since the value is likely to occur by chance."""


class Secret(NamedTuple):
    """A value to hide."""

    value: str
    scope: Scope


class Secrets:
    """Hides these secrets, the password of any URL, and any value that follows a name such as ``token``."""

    def __init__(self, secrets: Iterable[Secret] = ()) -> None:
        self._values: dict[Scope, set[str]] = {scope: set() for scope in Scope}
        for value, scope in set(secrets):
            self._values[scope].update(_list_spellings(value) - {""})

    def hide(self, text: str, start: int = 0) -> str:
        """Return the text from the index ``start`` on without secrets, including a secret that begins earlier."""
        pieces: list[str] = []
        for secret_start, secret_end in sorted(self._find(text)):
            if secret_end <= start:
                continue
            overlaps_previous = bool(pieces) and secret_start < start
            if not overlaps_previous:
                pieces += [text[start:secret_start], HIDDEN]
            start = secret_end
        return "".join([*pieces, text[start:]])

    def _find(self, text: str) -> Iterator[_Span]:
        for pattern in (_URL_PASSWORD, _NAMED_VALUE):
            yield from (match.span(1) for match in pattern.finditer(text) if match[1])
        for value in self._values[Scope.ANYWHERE]:
            yield from _find_all(text, value)
        for start in (match.end() for match in _NAME_BEFORE_VALUE.finditer(text)):
            ends = [start + len(value) for value in self._values[Scope.AFTER_NAME] if text.startswith(value, start)]
            yield from ((start, end) for end in ends if not _WORD_CHARACTER.match(text, end))

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Make `hide_secrets` use these secrets within the block, also in the tasks that start there."""
        token = _active_secrets.set(self)
        try:
            yield
        finally:
            _active_secrets.reset(token)


_active_secrets: ContextVar[Secrets] = ContextVar("secrets", default=Secrets())  # noqa: B039 - never modified


def hide_secrets(text: str, start: int = 0) -> str:
    """Return a client's output or a record's text without the secrets of the current trial, as `Secrets.hide` does.

    Outside a trial, only the passwords of URLs and the values after the name of a secret are hidden.
    """
    return _active_secrets.get().hide(text, start)


def _list_spellings(value: str) -> set[str]:
    """Return the value as a log may show it: as it is, escaped by Python or JSON, or encoded or decoded as in a URL."""
    spellings = {value, json.dumps(value)[1:-1], quote(value, safe="", errors="replace"), unquote(value)}
    escaped = {repr(spelling)[1:-1] for spelling in spellings}
    # Python escapes a single quote only if the whole text also has a double quote.
    return spellings | escaped | {repr(f'"{spelling}')[2:-1] for spelling in spellings}


def _find_all(text: str, value: str) -> Iterator[_Span]:
    start = -1
    while (start := text.find(value, start + 1)) >= 0:
        yield start, start + len(value)
