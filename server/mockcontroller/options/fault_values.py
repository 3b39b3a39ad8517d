"""Parsers for the values of fault parameters.

Each accepts the text of a command line as well as a JSON or Python value, and raises ValueError with the reason.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping

from mockcontroller.options.api_names import api_keys
from mockcontroller.options.table import suggest_name

STALE_READ_S = 1.0
"""Long enough for a client to connect to another broker, and shorter than clients usually wait."""

_STRING_MAX_BYTES = 32_767
"""The longest string that the protocol can carry."""
_MAX_API_VERSION = 2**15 - 1


def parse_text(value: object) -> str:
    """Parse a string that is not empty."""
    if not isinstance(value, str) or not value:
        raise ValueError("expected a string")
    return value


def parse_client_id(value: object) -> str:
    """Parse a string that is not empty, and fits a request header."""
    client_id = parse_text(value)
    if len(client_id.encode(errors="replace")) > _STRING_MAX_BYTES:
        raise ValueError(f"expected a string of at most {_STRING_MAX_BYTES:,} bytes")
    return client_id


def parse_boolean(value: object) -> bool:
    """Parse true or false."""
    if value is True or value == "true":
        return True
    if value is False or value == "false":
        return False
    raise ValueError("expected true or false")


def parse_integer(value: object, *, minimum: int = 0) -> int:
    """Parse an integer of at least ``minimum``."""
    if isinstance(value, str) and re.fullmatch(r"-?\d{1,10}", value):
        value = int(value)
    if not isinstance(value, int) or isinstance(value, bool) or value < minimum:
        raise ValueError(f"expected an integer of at least {minimum}")
    return value


def parse_positive_integer(value: object) -> int:
    """Parse an integer of at least 1."""
    return parse_integer(value, minimum=1)


def parse_version(value: object) -> int:
    """Parse an API version that fits a request header."""
    version = parse_integer(value)
    if version > _MAX_API_VERSION:
        raise ValueError(f"expected at most {_MAX_API_VERSION}, since a version is an int16")
    return version


def parse_times(value: object) -> int | None:
    """Parse how often a fault triggers. ``None`` means without limit."""
    if value in (None, "always"):
        return None
    try:
        return parse_positive_integer(value)
    except ValueError as error:
        raise ValueError(f"{error}, or always") from None


def parse_seconds(value: object) -> float:
    """Parse a finite duration that is not negative."""
    reason = "expected a number of seconds"
    try:
        seconds = float(value)  # type: ignore[arg-type]
    except (TypeError, ValueError, OverflowError):
        raise ValueError(reason) from None
    if isinstance(value, bool) or not 0 <= seconds < math.inf:
        raise ValueError(reason)
    return seconds


def parse_lag_seconds(value: object) -> float:
    """Parse a positive duration. True stands for the default, and false for no lag, which is 0."""
    if isinstance(value, bool) or value in ("true", "false"):
        return STALE_READ_S if parse_boolean(value) else 0
    seconds = parse_seconds(value)
    if not seconds:
        raise ValueError("expected a number of seconds above 0")
    return seconds


def parse_node(value: object) -> int | bool:
    """Parse a node id, or true, which leaves the choice of the node to the action."""
    if value is True or value == "true":
        return True
    return parse_integer(value)


def build_choice_parser(*choices: str) -> Callable[[object], str]:
    """Return a parser that accepts these strings only."""

    def parse_choice(value: object) -> str:
        if value not in choices:
            raise ValueError(f"expected one of {', '.join(choices)}{suggest_name(value, choices)}")
        return str(value)

    return parse_choice


def parse_api(value: object) -> str:
    """Parse an API's name or key, and return its name."""
    keys = api_keys()
    name_or_key = value
    if isinstance(value, str) and value.isdecimal():
        name_or_key = int(value)
    name = _find_name(name_or_key, keys)
    if name is None:
        raise ValueError(f"unknown API{suggest_name(value, keys)}")
    return name


def parse_error(value: object) -> str:
    """Parse the name or code of an error other than NONE, and return its name."""
    from kafkaproto.protocol.error_codes import ErrorCode

    codes = {code.name: code.value for code in ErrorCode if code is not ErrorCode.NONE}
    name_or_code = value
    if isinstance(value, str) and re.fullmatch(r"-?\d{1,5}", value):
        name_or_code = int(value)
    name = _find_name(name_or_code, codes)
    if name is None:
        raise ValueError(f"unknown error code{suggest_name(value, codes)}")
    return name


def _find_name(name_or_number: object, numbers: Mapping[str, int]) -> str | None:
    """Return the name itself if it is in ``numbers``, or the first name that has this number."""
    if isinstance(name_or_number, str):
        return name_or_number if name_or_number in numbers else None
    # True and False would equal the numbers 1 and 0.
    if isinstance(name_or_number, bool):
        return None
    return next((name for name, number in numbers.items() if number == name_or_number), None)


def parse_request_pattern(value: object) -> object:
    """Parse the fields that a request must have, or a predicate."""
    if callable(value) or (isinstance(value, Mapping) and value):
        return value
    raise ValueError('expected fields of the request\'s JSON form, such as {"controllerId": 9990}')


def parse_item(value: object) -> object:
    """Parse the name or the fields of an item in a request."""
    if isinstance(value, str | Mapping) and value:
        return value
    raise ValueError('expected a name, or fields of the item\'s JSON form such as {"name": "orders"}')


def parse_edit(value: object) -> object:
    """Parse the fields to set in a response, or a function that edits it."""
    if callable(value) or (isinstance(value, Mapping) and value):
        return value
    raise ValueError('expected fields of the response\'s JSON form, such as {"controllerId": -1}')


def parse_error_message(value: object) -> str:
    """Parse a string that fits a response."""
    if not isinstance(value, str) or len(value.encode()) > _STRING_MAX_BYTES:
        raise ValueError(f"expected a string of at most {_STRING_MAX_BYTES:,} bytes")
    return value
