"""The arguments of ``explain``, ``decode`` and ``encode`` that select the message and version."""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence

from kafkaproto.removed_versions import is_removed, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.command_input import UsageError


def add_subject(parser: argparse.ArgumentParser, *more_forms: str) -> None:
    """Add the arguments that identify the bytes. ``more_forms`` come first in the usage line."""
    parser.usage = "\n       ".join(
        " ".join(f"{parser.prog} [options] {form} [DATA | - | --file FILE]".split())
        for form in (*more_forms, "NAME VERSION", "--request-frame", "--response-frame KEY VERSION")
    )
    parser.add_argument(
        "words", nargs="*", metavar="NAME VERSION [DATA]", help="message, version, and its bytes; - is stdin"
    )
    group = parser.add_mutually_exclusive_group()
    group.add_argument("--request-frame", action="store_true", help="a request frame, which identifies its API")
    group.add_argument(
        "--response-frame", nargs=2, metavar=("KEY", "VERSION"),
        help="the frame of a response to a request of that API key (94, or UnregisterController) and version",
    )  # fmt: skip


_NAME, _HEX = re.compile(r"[A-Za-z]\w{0,63}"), re.compile(r"[0-9a-fA-F]+")
"""An error may quote an argument only if it could be a name and is not hexadecimal.

Others may hold a secret.
"""

_MOST_QUOTED = 8


def read_subject(arguments: argparse.Namespace) -> tuple[str, int, str | None]:
    """Name and version, and the data if given as arguments."""
    words: list[str] = arguments.words
    if len(words) < 2:
        raise UsageError(f"NAME and VERSION are missing{'; only one argument is given' if words else ''}")
    return _checked_name("NAME", words[0]), _version(words[1]), data_word(words[2:])


def names_message(words: Sequence[str], schemas: SchemaSet) -> bool:
    """Whether the arguments start with a message name rather than data."""
    if not words or not _NAME.fullmatch(words[0]) or _HEX.fullmatch(words[0]):
        return False
    return words[0] in schemas.definitions or (len(words) > 1 and words[1].isdecimal())


def _checked_name(what: str, word: str) -> str:
    """The argument, if it could be a name. Otherwise it may be data, so the error does not quote it."""
    if not _NAME.fullmatch(word) or _HEX.fullmatch(word):
        raise UsageError(f"{what}: an argument of {len(word)} characters names no message")
    return word


def data_word(words: Sequence[str]) -> str | None:
    """The data as one string, since a shell splits grouped bytes into separate arguments."""
    return " ".join(words) if words else None


def read_response(arguments: argparse.Namespace, schemas: SchemaSet) -> tuple[int, int]:
    key, version_word = arguments.response_frame
    if not key.isdecimal():
        name = _checked_name("KEY", key if key.endswith("Response") else f"{key}Response")
        number = schemas.schema(name).api_key
        if number is None:
            raise UsageError(f"KEY {key!r} is not an API")
        key = number
    name, version = schemas.response(int(key)).schema().name, _version(version_word)
    check_version(name, version, schemas_for(schemas, int(key), version))
    return int(key), version


def select_schemas(name: str, version: int, schemas: SchemaSet) -> tuple[SchemaSet, bool]:
    """The set that has this version of a message, and whether Kafka 4.0 removed it. Raises ``UsageError``."""
    schema = schemas.schema(name)
    key = schema.api_key if schema.kind in (MessageKind.REQUEST, MessageKind.RESPONSE) else None
    selected = schemas_for(schemas, key, version)
    check_version(name, version, selected)
    return selected, is_removed(key, version)


def _version(word: str) -> int:
    try:
        return int(word)
    except ValueError:
        # If the version was omitted, this argument is the data.
        what = repr(word) if len(word) <= _MOST_QUOTED else f"(an argument of {len(word)} characters)"
        raise UsageError(f"VERSION {what} is not a number") from None


def check_version(name: str, version: int, schemas: SchemaSet) -> None:
    """Raise ``UsageError`` for an unsupported version, before the user has to paste any input."""
    valid = schemas.schema(name).valid_versions
    if version not in valid:
        raise UsageError(f"VERSION: {name} has the versions {valid}, not {version}")
