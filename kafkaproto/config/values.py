"""The types of config values, and functions that parse and format them.

Parsing and formatting follow Kafka 4.4 (``ConfigDef.parseType`` and ``convertToString``), except that a CLASS is only a
name and is not loaded. Errors never contain the value, either in their message or in their cause.
"""

from __future__ import annotations

import math
import re
from decimal import Decimal
from enum import Enum
from typing import TypeAlias

from kafkaproto.errors import KafkaProtoError
from kafkaproto.schema.secrets import HIDDEN

STRICT_LISTS = "4.2"
"""The first release that checks a list for empty and repeated entries while it parses the configs (KIP-1161)."""


class ConfigError(KafkaProtoError, ValueError):
    """An invalid config. ``config`` is its name, and ``rule`` says what was expected.

    The error never contains the config's value.
    """

    def __init__(self, config: str, rule: str) -> None:
        self.config = config
        self.rule = rule
        super().__init__(config, rule)

    def __str__(self) -> str:
        return f"{self.config}: {self.rule}" if self.config else self.rule


class ConfigType(Enum):
    """The type of a config, named as in Kafka's ``ConfigDef.Type``."""

    BOOLEAN = "BOOLEAN"
    STRING = "STRING"
    INT = "INT"
    SHORT = "SHORT"
    LONG = "LONG"
    DOUBLE = "DOUBLE"
    LIST = "LIST"
    CLASS = "CLASS"
    PASSWORD = "PASSWORD"

    @property
    def is_sensitive(self) -> bool:
        """Whether values of this type must be hidden, which is true only for passwords."""
        return self is ConfigType.PASSWORD


class Password:
    """A sensitive value. It prints as ``[hidden]``, and only the attribute ``value`` reveals it."""

    __slots__ = ("value",)

    def __init__(self, value: str) -> None:
        self.value = value

    def __repr__(self) -> str:
        return HIDDEN

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Password) and other.value == self.value

    def __hash__(self) -> int:
        return hash((Password, self.value))


ConfigValue: TypeAlias = bool | int | float | str | tuple[str, ...] | Password | None
"""A parsed value. A LIST is a tuple, and ``None`` means that there is no value."""

_INTEGER_BITS = {ConfigType.SHORT: 16, ConfigType.INT: 32, ConfigType.LONG: 64}

_TYPE_RULES = {
    ConfigType.BOOLEAN: "must be true or false",
    ConfigType.SHORT: "must be a whole number of 16 bits",
    ConfigType.INT: "must be a whole number of 32 bits",
    ConfigType.LONG: "must be a whole number of 64 bits",
    ConfigType.DOUBLE: "must be a number",
}

TRIMMED = "".join(map(chr, range(0x21)))
"""The characters that Java's ``String.trim`` removes."""

_JAVA_WHITESPACE = " \t\n\x0b\f\r"
"""Java's whitespace class, which may surround the commas of a list."""

_INTEGER = re.compile(r"[+-]?\d+")
_MAX_DIGITS = 19
"""The maximum number of digits of a 64-bit integer, without leading zeros."""

# Java's floating-point literals, such as 1.5e3d and 0x1.8p1f. The group omits the type suffix.
_DECIMAL = re.compile(r"([+-]?(?:\d++\.?\d*+|\.\d++)(?:[eE][+-]?\d{1,9})?)[fFdD]?", re.ASCII)
_HEXADECIMAL = re.compile(
    r"([+-]?0[xX](?:[\da-fA-F]++\.?[\da-fA-F]*+|\.[\da-fA-F]++)[pP][+-]?\d{1,9})[fFdD]?", re.ASCII
)
_NON_FINITE = {"NaN": math.nan, "Infinity": math.inf}


def parse_value(config: str, kind: ConfigType, text: str) -> ConfigValue:
    """Parse the text of a config value. Raises ``ConfigError`` if it is not valid for the type ``kind``."""
    text = text.strip(TRIMMED)
    value: ConfigValue
    match kind:
        case ConfigType.BOOLEAN:
            value = {"true": True, "false": False}.get(text.lower())
        case ConfigType.SHORT | ConfigType.INT | ConfigType.LONG:
            value = whole_number(text, _INTEGER_BITS[kind])
        case ConfigType.DOUBLE:
            value = _parse_double(text)
        case ConfigType.LIST:
            if not text:
                return ()
            return tuple(entry.strip(_JAVA_WHITESPACE) for entry in text.split(","))
        case ConfigType.PASSWORD:
            return Password(text)
        case ConfigType.STRING | ConfigType.CLASS:
            return text
    if value is None:
        raise ConfigError(config, _TYPE_RULES[kind])
    return value


def whole_number(text: str, bits: int) -> int | None:
    """Parse a signed integer as Java does. Return ``None`` if the text is invalid or does not fit in ``bits`` bits."""
    if not _INTEGER.fullmatch(text):
        return None

    # Leading zeros are removed first, because Python's int() limits the number of digits and counts them.
    digits = text.lstrip("+-").lstrip("0")
    if len(digits) > _MAX_DIGITS:
        return None
    number = int(digits or "0")
    if text.startswith("-"):
        number = -number

    limit = 1 << (bits - 1)
    return number if -limit <= number < limit else None


def _parse_double(text: str) -> float | None:
    """Parse a number as Java's ``Double.parseDouble`` does, or return ``None`` if the text is invalid."""
    sign = -1 if text.startswith("-") else 1
    unsigned = text[1:] if text.startswith(("+", "-")) else text
    if unsigned in _NON_FINITE:
        return math.copysign(_NON_FINITE[unsigned], sign)

    if match := _DECIMAL.fullmatch(text):
        return float(match[1])
    if match := _HEXADECIMAL.fullmatch(text):
        try:
            return float.fromhex(match[1])
        except OverflowError:
            # Java rounds an overflow to infinity, where Python raises.
            return math.copysign(math.inf, sign)
    return None


def text_of(value: ConfigValue) -> str | None:
    """Format a value as Kafka does, such as ``true``, ``a,b`` or ``1.0E10``.

    A password is formatted as ``[hidden]``, and ``None`` is returned unchanged.
    """
    match value:
        case None:
            return None
        case bool():
            return "true" if value else "false"
        case float():
            return _format_double(value)
        case tuple():
            return ",".join(value)
        case _:
            return str(value)


def _format_double(value: float) -> str:
    """Format a number as ``Double.toString`` does since Java 19. Older versions may print one more digit.

    The text has the fewest digits that identify the number, with at least one after the point. It has an exponent if
    the magnitude is below 1E-3 or at least 1E7.
    """
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "Infinity" if value > 0 else "-Infinity"
    if value == 0 or 1e-3 <= abs(value) < 1e7:
        # Python writes no exponent in this range either.
        return repr(value)

    # repr() yields the same digits as Java, and only the notation of the exponent differs.
    number = Decimal(repr(value))
    digits = "".join(map(str, number.as_tuple().digits)).rstrip("0")
    sign = "-" if value < 0 else ""
    fraction = digits[1:] or "0"
    return f"{sign}{digits[0]}.{fraction}E{number.adjusted()}"
