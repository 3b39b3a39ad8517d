"""Validators of config values: the standard ones, and what any other must have.

A validator accepts or rejects a parsed value; raising counts as rejecting. Its rule, such as "must be at least 1",
never contains the value. Null and NaN are treated as in Kafka 4.4's ``ConfigDef``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from kafkaproto.config.values import ConfigValue, text_of


class Validator(Protocol):
    """``rule`` is the description, and ``accepts`` receives the parsed value.

    That is the text of a PASSWORD, the tuple of a LIST, and ``None`` if the config has no value.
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


def _number(value: float) -> str:
    return text_of(value) or ""


def range_of(low: float | None = None, high: float | None = None) -> Validator:
    """A number from ``low`` to ``high``, both inclusive. A limit of ``None`` is no limit.

    Rejects null.
    """
    match low, high:
        case None, None:
            rule = "must be a number"
        case int() | float(), None:
            rule = f"must be at least {_number(low)}"
        case None, int() | float():
            rule = f"must be at most {_number(high)}"
        case _:
            assert low is not None
            assert high is not None
            if low > high:
                raise ValueError(f"a range from {low} to {high} is empty")
            rule = f"must be between {_number(low)} and {_number(high)}"

    def within(value: ConfigValue) -> bool:
        if not isinstance(value, int | float) or isinstance(value, bool):
            return False
        # NaN is neither below nor above anything, and Kafka accepts it.
        return not (low is not None and value < low) and not (high is not None and value > high)

    return Check(rule, within)


def at_least(low: float) -> Validator:
    """A number that is not below ``low``."""
    return range_of(low)


def at_most(high: float) -> Validator:
    """A number that is not above ``high``."""
    return range_of(None, high)


def in_list(allowed: Sequence[str], *, ignore_case: bool = False) -> Validator:
    """One of the allowed strings. Rejects null."""
    names = frozenset(choice.lower() if ignore_case else choice for choice in allowed)
    rule = f"must be one of {', '.join(allowed)}" + (" (in any case)" if ignore_case else "")
    return Check(rule, lambda value: isinstance(value, str) and (value.lower() if ignore_case else value) in names)


def non_null() -> Validator:
    """Any value, but not a missing one."""
    return Check("must have a value", lambda value: value is not None)


def anything() -> Validator:
    """Any value, or none. This ends a constraint of a lower level."""
    return Check("may be anything", lambda _: True)


def empty() -> Validator:
    """No value, or the empty text or list."""
    return Check("must be empty", lambda value: value is None or value in ("", ()))


def non_empty() -> Validator:
    """A non-empty string or list. Accepts null, like Kafka's ``NonEmptyString``."""
    return Check("must not be empty", lambda value: value is None or value not in ("", ()))


def regex(pattern: str, rule: str = "") -> Validator:
    """A string that fully matches a pattern in Python's ``re`` syntax. Rejects null.

    Raises ``ValueError`` if `Pattern` rejects the pattern.
    """
    # Imported here, since few need patterns.
    from kafkaproto.config.patterns import Pattern

    matches = Pattern(pattern).matches
    return Check(rule or f"must match {pattern}", lambda value: isinstance(value, str) and matches(value))


class DistinctEntries(Check):
    """Rejects a list with duplicates.

    As in Kafka 4.4, ``ConfigDef.parse`` removes duplicates first.
    """

    __slots__ = ()


def list_of(
    each: Validator | None = None, *, empty: bool = True, null: bool = False, duplicates: bool = False
) -> Validator:
    """A list. ``each`` has to accept every entry, and no entry may be the empty text.

    ``empty`` accepts a list without entries, ``null`` accepts a missing list, and ``duplicates`` accepts entries that
    are there twice.
    """
    parts = ["must be a list" if empty else "must be a list of at least one entry"]
    if each is None:
        parts.append("with no empty entry")
    if not duplicates:
        parts.append("no entry twice")
    if each is not None:
        parts.append(f"each {each.rule}")

    def accepts(value: ConfigValue) -> bool:
        if value is None:
            return null
        if not isinstance(value, tuple) or (not value and not empty) or "" in value:
            return False
        return (duplicates or len(set(value)) == len(value)) and (
            each is None or all(each.accepts(element) for element in value)
        )

    return (Check if duplicates else DistinctEntries)(", ".join(parts), accepts)


def either(*choices: Validator) -> Validator:
    """A value that any of the choices accepts."""
    return Check(
        " or ".join(choice.rule for choice in choices), lambda value: any(choice.accepts(value) for choice in choices)
    )


def equal_to(expected: ConfigValue) -> Validator:
    """Exactly that value."""
    return Check(f"must be {text_of(expected)}", lambda value: value is not None and value == expected)


def both(*parts: Validator) -> Validator:
    """A value that all of the parts accept."""
    return Check(" and ".join(part.rule for part in parts), lambda value: all(part.accepts(value) for part in parts))


def rejects(validator: Validator, value: ConfigValue) -> bool:
    """Whether the validator rejects the value or raises.

    The error is dropped, since it may hold the value.
    """
    try:
        return not validator.accepts(value)
    except Exception:
        return True
