"""Finds the secrets among the arguments and environment variables of a command.

A *named* secret is recognized by the name of its option or variable, or by its place in a URL. Since no list of names
is complete, each opaque value is a *possible* secret: a value that is not a plain word, number, path or address.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import dropwhile, pairwise

from everyfault.process.plain_values import is_location, is_plain
from everyfault.process.secrets import SECRET_WORD, USER_AND_PASSWORD, Scope, Secret

SECRET_NAME = re.compile(rf"[\w.-]*{SECRET_WORD}", re.IGNORECASE)
"""Matches a whole name whose last word marks a secret."""

_SUSPECT_NAME = re.compile(
    rf"{SECRET_WORD}|key|auth|creds|jwt|dsn|webhook|(?<![a-z])(?:pat|pin|salt)(?![a-z])", re.IGNORECASE
)
"""Finds a word that suggests a secret, but also occurs in names such as ``TOKEN_TTL`` or ``PARTITION_KEY``."""
# Double-quoted, single-quoted or bare. Exactly one of the three groups matches.
_VALUE = r"""(?:"((?:\\.|[^"\\])+)"|'([^']+)'|([^\s"',;&\]}]+))"""
# `password=`, `"password":`, or `user_alice=` in a JAAS config
_PROPERTY_PREFIX = rf"""(?:{SECRET_WORD}|\buser_(?=[^\s=]{{1,99}}\s*=\s*")[^\s=]+)(?:\s*=|["']\s*:)\s*"""
# `--password ` inside a longer value, such as a variable with options
_FLAG_PREFIX = rf"(?<!\S)-[\w.-]*{SECRET_WORD}\s+(?!-)"
_ASSIGNMENT = re.compile(rf"(?:{_PROPERTY_PREFIX}|{_FLAG_PREFIX}){_VALUE}", re.IGNORECASE)
# A URL, or a data source name without a scheme, such as `app:password@tcp(db)/app`
_PASSWORD_BEFORE_HOST = re.compile(rf"""(?:://|^|[\s="']){USER_AND_PASSWORD}""")
_URL = re.compile(r"[\w:+.-]+://\S+")
_URL_WITH_USER = re.compile(r"://[^\s/]+@")
_VARIABLE_NAME = re.compile(r"[A-Z][A-Z\d_]*")
# `user:password`, `Header: value` or `-pPASSWORD`
_LABELLED = re.compile(r"(?:[\w.-]+:(?![\w:]*//) ?|-p)(.+)", re.DOTALL)
_TOKEN = re.compile(r"[\w.+/~-]+")
_QUOTED_TOKEN = re.compile(r"""["']([^\s"']+)(?=["'])""")
_SCRIPT_OPTION = re.compile(r"-[a-z]*c[a-z]?")

# A shorter value is likely to occur in any output by chance, so it is hidden only after the name of a secret.
_MIN_OPAQUE_LENGTH = 6
_MIN_PASSWORD_WORD_LENGTH = 9
"""For a named secret that is a plain word. This excludes ``postgres``, ``password`` and ``changeit``."""
_MIN_SUSPECT_WORD_LENGTH = 12
"""For the plain value of a variable such as ``DB_PASSWORD_PROD``, whose name has further words."""
_MIN_TOKEN_LENGTH = 9
"""For an opaque part of a longer value. This excludes the names in a script, such as ``psycopg2``."""


def expand_scripts(arguments: Sequence[str]) -> list[str]:
    """Return the arguments, followed by the words of each script that they give to a shell, as in ``sh -c SCRIPT``."""
    words = list(arguments)
    for option, script in pairwise(dropwhile(lambda word: not word.endswith(("sh", "su")), arguments)):
        if _SCRIPT_OPTION.fullmatch(option):
            words += expand_scripts(_split_script(script))
    return words


def _split_script(script: str) -> list[str]:
    lexer = shlex.shlex(script, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    lexer.commenters = ""
    try:
        return list(lexer)
    except ValueError:
        # A comment or a here-document may have an unpaired quote.
        return [word.strip("\"'") for word in script.split()]


def parse_secret(value: str) -> Iterator[Secret]:
    """Yield each line of a value that is certainly a secret, since a report may indent or omit lines."""
    for line in map(str.strip, value.splitlines()):
        yield _build_secret(line, _MIN_PASSWORD_WORD_LENGTH if is_plain(line) else _MIN_OPAQUE_LENGTH)


def find_named_secrets(arguments: Iterable[str]) -> Iterator[Secret]:
    """Yield the named secrets in these arguments. Pass an environment variable as ``NAME=value``."""
    for previous, argument in pairwise(["", *arguments]):
        values = ["".join(groups) for groups in _ASSIGNMENT.findall(argument)] + _PASSWORD_BEFORE_HOST.findall(argument)
        name, _, value = argument.partition("=")
        if previous.startswith("-") and SECRET_NAME.fullmatch(previous) and not argument.startswith("--"):
            values.append(argument)
        elif SECRET_NAME.fullmatch(name):
            values.append(value)
        for value in values:
            # The variable PWD is a directory, and an option such as --private-key may name a file.
            if not (value.startswith("/") and os.path.exists(value)):  # noqa: PTH110 - Path raises for a long name
                yield from parse_secret(value)


def find_possible_secrets(arguments: Iterable[str], environment: Mapping[str, str]) -> Iterator[Secret]:
    """Yield the possible secrets in these arguments, and in the variables that suggest a secret."""
    for argument in arguments:
        yield from _search_argument(argument)
    for name, value in environment.items():
        if _SUSPECT_NAME.search(name) or _URL_WITH_USER.search(value):
            yield from _search_argument(value)
        # A variable such as TOKEN_URL or PASSWORD_FILE only says where a secret is.
        if re.search(SECRET_WORD, name, re.IGNORECASE) and not (is_location(value) or _URL.fullmatch(value)):
            yield _build_secret(value, _MIN_SUSPECT_WORD_LENGTH)


def _search_argument(argument: str) -> Iterator[Secret]:
    """Yield the possible secrets of an argument, without the ``name=`` of an option or a variable."""
    name, _, value = argument.partition("=")
    if value.strip("=") and (_VARIABLE_NAME.fullmatch(name) or is_plain(name)):
        argument = value
    if (labelled := _LABELLED.fullmatch(argument)) and not is_location(argument):
        yield _build_secret(argument, _MIN_OPAQUE_LENGTH)
        argument = labelled[1]
    yield from _search_value(argument)


def _search_value(value: str) -> Iterator[Secret]:
    """Yield an opaque value, and each part of it that a client may print by itself.

    A plain value is hidden only where the client's output calls it a secret, as in ``password=VALUE``.
    """
    if is_plain(value):
        yield Secret(value, Scope.AFTER_NAME)
        return
    is_url = _URL.fullmatch(value) is not None
    if not is_url:
        yield _build_secret(value, _MIN_OPAQUE_LENGTH)
    for token in {*_TOKEN.findall(value), *_QUOTED_TOKEN.findall(value)}:
        if is_plain(token):
            yield Secret(token, Scope.AFTER_NAME)
            continue
        # The secret of a webhook is a segment of its URL, whereas a key in base64 has slashes of its own.
        opaque_segments = [segment for segment in token.split("/") if segment and not is_plain(segment)]
        parts = [*opaque_segments, token] if opaque_segments and not is_url else opaque_segments
        yield from (_build_secret(part, _MIN_TOKEN_LENGTH) for part in parts)


def _build_secret(value: str, min_length: int) -> Secret:
    return Secret(value, Scope.ANYWHERE if len(value) >= min_length else Scope.AFTER_NAME)
