"""The arguments of ``explain``, ``decode`` and ``encode`` that select the message and version.

The positional arguments are ``NAME VERSION [DATA]``. With a frame option, they are only the data.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from typing import NamedTuple

from kafkaproto.explanation.newer_versions import SCHEMAS_ADVICE
from kafkaproto.removed_versions import is_removed, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.usage import UsageError

_MESSAGE_NAME = re.compile(r"[A-Za-z]\w{0,63}")
_HEX_DIGITS = re.compile(r"[0-9a-fA-F]+")

_MAX_QUOTED_VERSION_LENGTH = 8
"""An invalid VERSION that is longer than this may be data with a secret, so the error does not quote it."""

_USAGE_INDENT = " " * len("usage: ")


class MessageSelection(NamedTuple):
    """The positional arguments NAME VERSION [DATA]."""

    name: str
    version: int
    inline_data: str | None


def add_subject(parser: argparse.ArgumentParser, *more_forms: str) -> None:
    """Add the arguments that identify the message in the input. ``more_forms`` are listed first in the usage."""
    usage_lines = []
    for form in (*more_forms, "NAME VERSION", "--request-frame", "--response-frame KEY VERSION"):
        parts = (parser.prog, "[options]", form, "[DATA | - | --file FILE]")
        usage_lines.append(" ".join(part for part in parts if part))
    parser.usage = f"\n{_USAGE_INDENT}".join(usage_lines)

    parser.add_argument(
        "positionals", nargs="*", metavar="NAME VERSION [DATA]", help="message, version, and its bytes; - is stdin"
    )
    group = parser.add_mutually_exclusive_group()
    group.add_argument("--request-frame", action="store_true", help="a request frame, which identifies its API")
    group.add_argument(
        "--response-frame",
        nargs=2,
        metavar=("KEY", "VERSION"),
        help="the frame of a response to a request of that API key (94, or UnregisterController) and version",
    )


def read_subject(arguments: argparse.Namespace) -> MessageSelection:
    """Parse the positional arguments that select a message. Raises ``UsageError``."""
    positionals: list[str] = arguments.positionals
    if len(positionals) < 2:
        detail = "; only one argument is given" if positionals else ""
        raise UsageError(f"NAME and VERSION are missing{detail}")

    name, version_text, *data_arguments = positionals
    _check_name(name, metavar="NAME")
    return MessageSelection(name, version=_parse_version(version_text), inline_data=join_data(data_arguments))


def names_message(positionals: Sequence[str], schemas: SchemaSet) -> bool:
    """Return whether the positional arguments start with a message name rather than data."""
    if not positionals or not _may_be_name(positionals[0]):
        return False
    is_followed_by_version = len(positionals) > 1 and positionals[1].isdecimal()
    return positionals[0] in schemas.definitions or is_followed_by_version


def _may_be_name(argument: str) -> bool:
    """Return whether the argument has the form of a message name, and is not hexadecimal data."""
    return _MESSAGE_NAME.fullmatch(argument) is not None and _HEX_DIGITS.fullmatch(argument) is None


def _check_name(argument: str, *, metavar: str) -> None:
    """Raise ``UsageError`` unless the argument could be a message name."""
    if not _may_be_name(argument):
        # The argument may be data with a secret, so the error does not quote it.
        raise UsageError(f"{metavar}: an argument of {len(argument)} characters names no message")


def join_data(positionals: Sequence[str]) -> str | None:
    """Join the data arguments, which a shell splits between groups of bytes. Returns ``None`` if there are none."""
    return " ".join(positionals) if positionals else None


def read_response(arguments: argparse.Namespace, schemas: SchemaSet) -> tuple[int, int]:
    """Return the API key and version that ``--response-frame`` selects. Raises ``UsageError``."""
    key_text, version_text = arguments.response_frame
    api_key = _parse_api_key(key_text, schemas)
    name = schemas.response(api_key).schema().name
    version = _parse_version(version_text)
    check_version(name, version, schemas_for(schemas, api_key, version))
    return api_key, version


def _parse_api_key(text: str, schemas: SchemaSet) -> int:
    """Return the API key for a number, an API's name or its response's name."""
    if text.isdecimal():
        return int(text)
    response_name = text if text.endswith("Response") else f"{text}Response"
    _check_name(response_name, metavar="KEY")
    api_key = schemas.schema(response_name).api_key
    if api_key is None:
        raise UsageError(f"KEY {text!r} is not an API")
    return api_key


def select_schemas(name: str, version: int, schemas: SchemaSet) -> tuple[SchemaSet, bool]:
    """Return the schema set that has this version of a message, and whether Kafka 4.0 removed the version.

    Raises ``UsageError`` if no set has the version.
    """
    schema = schemas.schema(name)
    is_api_message = schema.kind in (MessageKind.REQUEST, MessageKind.RESPONSE)
    api_key = schema.api_key if is_api_message else None
    selected = schemas_for(schemas, api_key, version)
    check_version(name, version, selected)
    return selected, is_removed(api_key, version)


def _parse_version(text: str) -> int:
    try:
        return int(text)
    except ValueError:
        # If the version was omitted, this argument is the data.
        if len(text) > _MAX_QUOTED_VERSION_LENGTH:
            raise UsageError(f"VERSION (an argument of {len(text)} characters) is not a number") from None
        raise UsageError(f"VERSION {text!r} is not a number") from None


def check_version(name: str, version: int, schemas: SchemaSet) -> None:
    """Raise ``UsageError`` for an unsupported version, before the user has to paste any input."""
    valid_versions = schemas.schema(name).valid_versions
    if version not in valid_versions:
        is_newer = bool(valid_versions) and version > valid_versions.highest
        advice = f"; for a version that is newer than the definitions, {SCHEMAS_ADVICE}" if is_newer else ""
        raise UsageError(f"VERSION: {name} has the versions {valid_versions}, not {version}{advice}")
