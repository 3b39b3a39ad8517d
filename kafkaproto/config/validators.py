"""The `Validator` protocol for config values, and functions that build the standard validators.

A validator accepts or rejects a parsed value; raising counts as rejecting. Its rule, such as "must be at least 1",
never contains the value. Null and NaN are treated as in Kafka 4.4's ``ConfigDef``.

A standard validator has a meaning only for some types of configs. For another type it would reject every value, or
none. So `split_by_meaning` sets it apart, and the caller reports it instead of applying it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from kafkaproto.config.values import ConfigError, ConfigType, ConfigValue, parse_value, text_of

PATTERN_TIMEOUT_S = 1.0
"""The processor time that a pattern may take on one value."""

_ALL_TYPES = frozenset(ConfigType)
_NUMBER_TYPES = frozenset({ConfigType.SHORT, ConfigType.INT, ConfigType.LONG, ConfigType.DOUBLE})
_TYPES_WITH_EMPTY_VALUE = frozenset({ConfigType.STRING, ConfigType.CLASS, ConfigType.PASSWORD, ConfigType.LIST})
_TYPES_BY_CLASS = {
    bool: ConfigType.BOOLEAN,
    int: ConfigType.LONG,
    float: ConfigType.DOUBLE,
    str: ConfigType.STRING,
    tuple: ConfigType.LIST,
}
"""The widest config type whose parsed values have each class."""


class PatternTimeoutError(ConfigError):
    """A pattern has not decided on a value within `PATTERN_TIMEOUT_S`.

    The error ends the whole request or audit, since each further value could take as long.
    """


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
    """A validator made of a rule and a function. ``types`` are the config types for which it has a meaning."""

    rule: str
    function: Callable[[ConfigValue], bool]
    types: frozenset[ConfigType] = _ALL_TYPES

    def accepts(self, value: ConfigValue, /) -> bool:
        return self.function(value)


@dataclass(frozen=True, slots=True)
class _Conjunction(Check):
    """The result of `both`, whose parts apply independently of each other."""

    parts: tuple[Validator, ...] = ()


def _get_types(validator: Validator) -> frozenset[ConfigType]:
    return validator.types if isinstance(validator, Check) else _ALL_TYPES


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

    return Check(rule, is_in_range, _NUMBER_TYPES)


def at_least(low: float) -> Validator:
    """Require a number that is not below ``low``."""
    return range_of(low=low)


def at_most(high: float) -> Validator:
    """Require a number that is not above ``high``."""
    return range_of(high=high)


def in_list(allowed: Sequence[str], *, ignore_case: bool = False) -> Validator:
    """Require one of the allowed values, each of which is parsed like the config's value. Null is rejected.

    A list must equal one of them as a whole. The rule has no meaning for a type that none of them is a value of.
    """
    # A choice may be a whole list, so its own commas must stand out from those between the choices.
    shown_choices = [f'"{choice}"' if "," in choice else choice for choice in allowed]
    rule = f"must be one of {', '.join(shown_choices)}"
    if ignore_case:
        rule += " (in any case)"
    return _require_choice(rule, allowed, ignore_case=ignore_case)


def equal_to(expected: ConfigValue) -> Validator:
    """Require the expected value, as `in_list` does. Null is rejected."""
    text = text_of(expected) or ""
    return _require_choice(f"must be {text}", [text], ignore_case=False)


def _require_choice(rule: str, choices: Sequence[str], *, ignore_case: bool) -> Validator:
    def normalize(value: ConfigValue) -> str:
        text = text_of(value) or ""
        return text.lower() if ignore_case else text

    texts_by_type: dict[ConfigType, set[str]] = {}
    for config_type in ConfigType:
        for choice in choices:
            with suppress(ConfigError):
                text = normalize(parse_value("", config_type, choice))
                texts_by_type.setdefault(config_type, set()).add(text)

    def is_choice(value: ConfigValue) -> bool:
        return value is not None and normalize(value) in texts_by_type.get(_TYPES_BY_CLASS[type(value)], ())

    return Check(rule, is_choice, frozenset(texts_by_type))


def non_null() -> Validator:
    """Require any value other than null."""
    return Check("must have a value", lambda value: value is not None)


def anything() -> Validator:
    """Accept every value, including null. Use this to lift a constraint of a lower metadata.version."""
    return Check("may be anything", lambda _: True)


def empty() -> Validator:
    """Require null, the empty string or the empty list."""
    return Check("must be empty", lambda value: value is None or value in ("", ()), _TYPES_WITH_EMPTY_VALUE)


def non_empty() -> Validator:
    """Require a non-empty string or list. Null is accepted, as by Kafka's ``NonEmptyString``."""
    return Check("must not be empty", lambda value: value is None or value not in ("", ()), _TYPES_WITH_EMPTY_VALUE)


def regex(pattern: str, rule: str = "") -> Validator:
    """Require a value whose whole text matches a Python regular expression. Null is rejected.

    The text is that of `text_of`, such as ``true`` or ``a,b``. Raises ``ValueError`` if the pattern is invalid. The
    validator raises `PatternTimeoutError`.
    """
    # Unlike re, this library can interrupt a match. It is imported only here, since Kafka's own rules need none.
    import regex as regex_library

    try:
        compiled = regex_library.compile(pattern)
    except (regex_library.error, RecursionError) as error:
        raise ValueError(f"{pattern!r} is not a valid pattern: {error}") from None

    def matches(value: ConfigValue) -> bool:
        text = text_of(value)
        try:
            return text is not None and compiled.fullmatch(text, timeout=PATTERN_TIMEOUT_S) is not None
        except TimeoutError:
            problem = f"the pattern {pattern} took more than {PATTERN_TIMEOUT_S:g} s on a value"
            raise PatternTimeoutError("", f"{problem}; rewrite it without nested repetitions") from None

    return Check(rule or f"must match {pattern}", matches)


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

    # The entries of a list are strings.
    judges_strings = each is None or ConfigType.STRING in _get_types(each)
    types = frozenset([ConfigType.LIST] if judges_strings else [])
    if duplicates:
        return Check(rule, accepts, types)
    return DistinctEntries(rule, accepts, types)


def either(*choices: Validator) -> Validator:
    """Require a value that at least one of the validators accepts."""
    rule = " or ".join(choice.rule for choice in choices)
    types = frozenset[ConfigType]().union(*map(_get_types, choices))
    return Check(rule, lambda value: any(choice.accepts(value) for choice in choices), types)


def both(*parts: Validator) -> Validator:
    """Require a value that all of the validators accept."""
    types = _ALL_TYPES.intersection(*map(_get_types, parts))
    return _Conjunction(join_rules(parts), lambda value: all(part.accepts(value) for part in parts), types, parts)


def join_rules(parts: Sequence[Validator]) -> str:
    """Return the rule of a value that must satisfy all of the validators."""
    return " and ".join(part.rule for part in parts)


def split_by_meaning(validator: Validator, config_type: ConfigType) -> tuple[list[Validator], list[Validator]]:
    """Return the parts of a validator that have a meaning for a type of config, and the parts that have none."""
    if config_type in _get_types(validator):
        return [validator], []
    if not isinstance(validator, _Conjunction):
        return [], [validator]

    meaningful: list[Validator] = []
    meaningless: list[Validator] = []
    for part in validator.parts:
        meaningful_parts, meaningless_parts = split_by_meaning(part, config_type)
        meaningful += meaningful_parts
        meaningless += meaningless_parts
    return meaningful, meaningless


def rejects(validator: Validator, value: ConfigValue) -> bool:
    """Return whether the validator rejects the value or raises an exception. Raises `PatternTimeoutError`.

    Any other exception is discarded, because it may contain the value.
    """
    try:
        return not validator.accepts(value)
    except PatternTimeoutError:
        raise
    except Exception:
        return True
