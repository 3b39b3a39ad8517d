"""Finds the secrets among the arguments and environment variables of a command.

A *named* secret is recognized by the name of its option or variable, or by its place in a URL. Since no list of names
is complete, any *opaque* value is a possible secret too: one that is no plain word, number, path or address.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise

from mockcontroller.failure_points.process.secrets import SECRET_WORD, USER_AND_PASSWORD, Secret

SECRET_NAME = re.compile(rf"[\w.-]*{SECRET_WORD}", re.IGNORECASE)
"""Matches a whole name whose last word marks a secret."""

_SUSPECT_NAME = re.compile(rf"{SECRET_WORD}|key|auth|dsn|webhook|(?<![a-z])(?:pat|pw|pin|salt)(?![a-z])", re.IGNORECASE)
"""Finds a word that suggests a secret, but also occurs in names such as ``TOKEN_TTL`` or ``PARTITION_KEY``."""
# Double-quoted, single-quoted or bare. Exactly one of the three groups matches.
_VALUE = r"""(?:"((?:\\.|[^"\\])+)"|'([^']+)'|([^\s"',;&\]}]+))"""
# `password=`, `"password":`, or `user_alice=` in a JAAS config
_PROPERTY_PREFIX = rf"""(?:{SECRET_WORD}|\buser_(?=[^\s=]{{1,99}}\s*=\s*")[^\s=]+)(?:\s*=|["']\s*:)\s*"""
# `--password ` inside a shell command
_FLAG_PREFIX = rf"(?<!\S)-[\w.-]*{SECRET_WORD}\s+(?!-)"
_ASSIGNMENT = re.compile(rf"(?:{_PROPERTY_PREFIX}|{_FLAG_PREFIX}){_VALUE}", re.IGNORECASE)
# A URL, or a data source name without a scheme, such as `app:password@tcp(db)/app`
_PASSWORD_BEFORE_HOST = re.compile(rf"""(?:://|^|[\s="']){USER_AND_PASSWORD}""")

_MAX_WORD_LENGTH = 14
_WORD = rf"(?:[a-z]{{1,{_MAX_WORD_LENGTH}}}+|(?=[A-Z]))(?>[A-Z][a-z]{{2,{_MAX_WORD_LENGTH}}})*+"
_CAPITALS = rf"[A-Z]{{1,{_MAX_WORD_LENGTH}}}+"
_PLAIN_WORD = rf"-{{0,2}}(?:{_WORD}(?:[-_.]{_WORD})*|{_CAPITALS}(?:[-_.]{_CAPITALS})*)(?:[-_.]v?\d{{1,3}})?"
_NUMBER = r"[-+]?\d[\d.,:]{0,14}[a-zA-Z]{0,3}"
_HOST = r"(?:[\w.-]+|\[[\da-f:]+\])"
_ADDRESS = rf"(?:\w+://)?{_HOST}:\d{{1,5}}(?:,{_HOST}:\d{{1,5}})*"
_FILE_OR_HOST_NAME = r"[\w./-]+\.[a-z]{1,10}"
_PLAIN = re.compile(f"{_PLAIN_WORD}|{_NUMBER}|{_ADDRESS}|{_FILE_OR_HOST_NAME}")
_URL = re.compile(r"[\w:+.-]+://\S+")
_VARIABLE_NAME = re.compile(r"[A-Z][A-Z\d_]*")
# `user:password`, `Header: value` or `-pPASSWORD`
_LABELLED = re.compile(r"(?:[\w.-]+:(?![\w:]*//) ?|-p)(.+)", re.DOTALL)
_TOKEN = re.compile(r"[\w.+/~-]+")

# What precedes the value in `password=x`, `"password": "x"`, `--password x` and `['--password', 'x']`
_AFTER_NAME = re.compile(
    rf"""(?:{SECRET_WORD}|[a-z][_.-]key)[\w.-]{{0,40}}[\\"']*(?: *[=:,] *| )[\\"']*|\buser_\w+=\\*\"""", re.IGNORECASE
)
_AFTER_NAME_OR_EQUALS = re.compile(f"{_AFTER_NAME.pattern}|=", re.IGNORECASE)

_MIN_DISTINCTIVE_LENGTH = 6
_MIN_DISTINCTIVE_PLAIN_LENGTH = 9
"""A shorter plain word, such as ``postgres``, is likely to occur in any output. So is a shorter token of a script."""


def classify_secret(value: str) -> Iterator[Secret]:
    """Yield a value that is certainly a secret. Each line counts by itself, since a report may indent or omit lines."""
    for line in map(str.strip, value.splitlines()):
        if len(line) < _MIN_DISTINCTIVE_LENGTH:
            yield Secret(line, _AFTER_NAME)
        elif len(line) < _MIN_DISTINCTIVE_PLAIN_LENGTH and _PLAIN.fullmatch(line):
            yield Secret(line, _AFTER_NAME_OR_EQUALS)
        else:
            yield Secret(line)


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
            if not (os.path.isabs(value) and os.path.exists(value)):  # noqa: PTH110, PTH117 - Path raises for long names
                yield from classify_secret(value)


def find_opaque_values(arguments: Iterable[str], environment: Mapping[str, str]) -> Iterator[Secret]:
    """Yield the opaque values in these arguments, and in the variables whose names suggest a secret."""
    for argument in arguments:
        yield from _find_in_argument(argument)
    for name, value in environment.items():
        if _SUSPECT_NAME.search(name):
            yield from _find_in_argument(value)


def _find_in_argument(argument: str) -> Iterator[Secret]:
    """Yield the opaque parts of an argument, without the ``name=`` of an option or a variable."""
    name, _, value = argument.partition("=")
    if value.strip("=") and (_VARIABLE_NAME.fullmatch(name) or _PLAIN.fullmatch(name)):
        argument = value
    labelled = _LABELLED.fullmatch(argument)
    if labelled and not re.fullmatch(_ADDRESS, argument) and not _is_path(argument):
        yield Secret(argument, _AFTER_NAME if len(argument) < _MIN_DISTINCTIVE_LENGTH else None)
        argument = labelled[1]
    yield from _find_opaque_parts(argument)


def _find_opaque_parts(value: str) -> Iterator[Secret]:
    """Yield the value if it is opaque, and each part of it that a client may print by itself.

    A plain value is hidden only where the client's output calls it a secret, as in ``password=VALUE``.
    """
    if _is_path(value) or _PLAIN.fullmatch(value):
        yield Secret(value, _AFTER_NAME)
        return
    if not _URL.fullmatch(value):
        yield Secret(value, _AFTER_NAME if len(value) < _MIN_DISTINCTIVE_LENGTH else None)
    for token in _TOKEN.findall(value):
        yield from _find_opaque_segments(token)


def _find_opaque_segments(token: str) -> Iterator[Secret]:
    """Yield a token of a longer value, and its segments between slashes, such as those of a webhook's URL."""
    segments = token.split("/")
    opaque_segments = [segment for segment in segments if segment and not _PLAIN.fullmatch(segment)]
    is_opaque = bool(opaque_segments) and not token.startswith("//") and not _is_path(token)
    yield Secret(token, None if is_opaque and len(token) >= _MIN_DISTINCTIVE_PLAIN_LENGTH else _AFTER_NAME)
    if not _is_path(token):
        yield from (Secret(segment) for segment in opaque_segments if len(segment) >= _MIN_DISTINCTIVE_PLAIN_LENGTH)


def _is_path(value: str) -> bool:
    """Whether the value is a file, a program on PATH, or a new name in a directory other than the root."""
    directory = os.path.dirname(value).rstrip("/")  # noqa: PTH120
    return os.path.exists(value) or os.path.isdir(directory) or shutil.which(value) is not None  # noqa: PTH110, PTH112
