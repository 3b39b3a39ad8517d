"""The `Validator` protocol for config values, and functions that build the standard validators.

A validator accepts or rejects a parsed value; raising counts as rejecting. Its rule, such as "must be at least 1",
never contains the value. Null and NaN are treated as in Kafka 4.4's ``ConfigDef``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from kafkaproto.config.values import ConfigValue, text_of

PATTERN_ERRORS = (re.error, OverflowError, RecursionError)
"""What ``re`` raises for an invalid pattern, an excessive count, and too many nested groups."""


class Validator(Protocol):
    """Decides whether a parsed config value is valid.

    ``rule`` describes the valid values. ``accepts`` receives the parsed value: the text of a PASSWORD, the tuple of a
    LIST, and ``None`` if the config has no value.
    """

    @property
    def rule(self) -> str: ...

    def accepts(self, value: ConfigValue, /) -> bool: ...


@dataclass(frozen=True, slots=True)
class Check:
    """A validator made of a rule and a function."""

    rule: str
    function: Callable[[ConfigValue], bool]

    def accepts(self, value: ConfigValue, /) -> bool:
        return self.function(value)


def _format_number(value: float) -> str:
    return text_of(value) or ""


def range_of(low: float | None = None, high: float | None = None) -> Validator:
    """Require a number from ``low`` to ``high``, both inclusive. Null is rejected.

    A bound of ``None`` leaves that side unbounded. Raises ``ValueError`` if the range is empty.
    """
    match low, high:
        case None, None:
            rule = "must be a number"
        case int() | float(), None:
            rule = f"must be at least {_format_number(low)}"
        case None, int() | float():
            rule = f"must be at most {_format_number(high)}"
        case _:
            assert low is not None
            assert high is not None
            if low > high:
                raise ValueError(f"a range from {low} to {high} is empty")
            rule = f"must be between {_format_number(low)} and {_format_number(high)}"

    def is_in_range(value: ConfigValue) -> bool:
        if not isinstance(value, int | float) or isinstance(value, bool):
            return False
        # NaN is neither below nor above any bound, so it is accepted, as in Kafka.
        is_too_low = low is not None and value < low
        is_too_high = high is not None and value > high
        return not is_too_low and not is_too_high

    return Check(rule, is_in_range)


def at_least(low: float) -> Validator:
    """Require a number that is not below ``low``."""
    return range_of(low=low)


def at_most(high: float) -> Validator:
    """Require a number that is not above ``high``."""
    return range_of(high=high)


def in_list(allowed: Sequence[str], *, ignore_case: bool = False) -> Validator:
    """Require one of the allowed strings. Null is rejected."""
    rule = f"must be one of {', '.join(allowed)}"
    if ignore_case:
        lowercase_choices = frozenset(choice.lower() for choice in allowed)
        return Check(
            f"{rule} (in any case)", lambda value: isinstance(value, str) and value.lower() in lowercase_choices
        )

    choices = frozenset(allowed)
    return Check(rule, lambda value: isinstance(value, str) and value in choices)


def non_null() -> Validator:
    """Require any value other than null."""
    return Check("must have a value", lambda value: value is not None)


def anything() -> Validator:
    """Accept every value, including null. Use this to lift a constraint of a lower metadata.version."""
    return Check("may be anything", lambda _: True)


def empty() -> Validator:
    """Require null, the empty string or the empty list."""
    return Check("must be empty", lambda value: value is None or value in ("", ()))


def non_empty() -> Validator:
    """Require a non-empty string or list. Null is accepted, as by Kafka's ``NonEmptyString``."""
    return Check("must not be empty", lambda value: value is None or value not in ("", ()))


def regex(pattern: str, rule: str = "") -> Validator:
    """Require a string that fully matches a pattern in Python's ``re`` syntax. Null is rejected.

    Raises ``ValueError`` if the pattern is invalid.
    """
    try:
        fullmatch = re.compile(pattern).fullmatch
    except PATTERN_ERRORS as error:
        raise ValueError(f"{pattern!r} is not a valid pattern: {error}") from None
    return Check(rule or f"must match {pattern}", lambda value: isinstance(value, str) and bool(fullmatch(value)))


class DistinctEntries(Check):
    """A validator for a list whose entries must be distinct.

    As in Kafka 4.4, ``ConfigDef.parse`` removes the duplicates from such a list before it is validated.
    """

    __slots__ = ()


def list_of(
    each: Validator | None = None, *, empty: bool = True, null: bool = False, duplicates: bool = False
) -> Validator:
    """Require a list that has no empty entry, and whose entries the validator ``each`` accepts.

    ``empty`` allows a list without entries, ``null`` allows a missing list, and ``duplicates`` allows repeated entries.
    """
    requirement = "must be a list" if empty else "must be a list of at least one entry"
    phrases = [requirement]
    if each is None:
        phrases.append("with no empty entry")
    if not duplicates:
        phrases.append("no entry twice")
    if each is not None:
        phrases.append(f"each {each.rule}")
    rule = ", ".join(phrases)

    def accepts(value: ConfigValue) -> bool:
        if value is None:
            return null
        if not isinstance(value, tuple) or "" in value:
            return False
        if not value:
            return empty
        if not duplicates and len(set(value)) < len(value):
            return False
        return each is None or all(each.accepts(entry) for entry in value)

    if duplicates:
        return Check(rule, accepts)
    return DistinctEntries(rule, accepts)


def either(*choices: Validator) -> Validator:
    """Require a value that at least one of the validators accepts."""
    rule = " or ".join(choice.rule for choice in choices)
    return Check(rule, lambda value: any(choice.accepts(value) for choice in choices))


def equal_to(expected: ConfigValue) -> Validator:
    """Require exactly the expected value. Null is rejected."""
    return Check(f"must be {text_of(expected)}", lambda value: value is not None and value == expected)


def both(*parts: Validator) -> Validator:
    """Require a value that all of the validators accept."""
    rule = " and ".join(part.rule for part in parts)
    return Check(rule, lambda value: all(part.accepts(value) for part in parts))


def rejects(validator: Validator, value: ConfigValue) -> bool:
    """Return whether the validator rejects the value or raises an exception.

    The exception is discarded, because it may contain the value.
    """
    try:
        return not validator.accepts(value)
    except Exception:
        return True
