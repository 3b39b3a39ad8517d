"""Reads the keys and rules of one table in a constraints file."""

from __future__ import annotations

from typing import Any

from kafkaproto.config import validators
from kafkaproto.config.definitions import NO_DEFAULT
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import ConfigError

_TYPE_NAMES: dict[type, str] = {
    str: "a string in quotes",
    int: "an integer",
    float: "a number without quotes",
    bool: "a boolean",
}
# Without quotes, 4.10 would be read as 4.1.
_EXPECTED_VALUES = {"from": 'a string such as "4.4", or a level such as 33'}


class TableReader:
    """Consumes the keys of one TOML table, so that any key that remains at the end can be reported as unknown.

    ``label`` identifies the table in error messages, as in ``constraint 2``.
    """

    def __init__(self, file_name: str, label: str, table: object) -> None:
        self._file_name = file_name
        self._label = label
        if not isinstance(table, dict):
            raise self.build_error("must be a table")
        self._remaining: dict[str, Any] = dict(table)

    def build_error(self, reason: str) -> ConfigError:
        return ConfigError(self._file_name, f"{self._label}: {reason}")

    def pop(self, key: str, expected_type: type | tuple[type, ...], default: object = NO_DEFAULT) -> Any:
        """Consume a key and return its value. Without a default, the key is required."""
        if key not in self._remaining:
            if default is NO_DEFAULT:
                raise self.build_error(f"{key} is missing")
            return default

        value = self._remaining.pop(key)
        # bool is a subclass of int, so isinstance alone would accept true as a number.
        expected_types = expected_type if isinstance(expected_type, tuple) else (expected_type,)
        is_unexpected_bool = isinstance(value, bool) and bool not in expected_types
        if is_unexpected_bool or not isinstance(value, expected_type):
            # Each integer is a number too.
            kinds = [kind for kind in expected_types if kind is not int or float not in expected_types]
            expected = " or ".join(_TYPE_NAMES[kind] for kind in kinds)
            raise self.build_error(f"{key}: expected {_EXPECTED_VALUES.get(key, expected)}")
        return value

    def pop_validator(self) -> Validator | None:
        """Consume all rules of the table and combine them into one validator. Return ``None`` if there are none."""
        rules = []
        if "one_of" in self._remaining:
            rules.append(self._pop_choices("one_of"))
        if "each_of" in self._remaining:
            rules.append(validators.list_of(self._pop_choices("each_of"), duplicates=True))
        if "pattern" in self._remaining:
            rules.append(self._pop_pattern())
        if self._pop_flag("not_empty"):
            rules.append(validators.non_empty())
        if self._pop_flag("empty"):
            rules.append(validators.empty())
        if self._pop_flag("any"):
            rules.append(validators.anything())
        if "at_least" in self._remaining or "at_most" in self._remaining:
            rules.append(self._pop_range())

        if not rules:
            return None
        if len(rules) == 1:
            return rules[0]
        return validators.both(*rules)

    def reject_unknown_keys(self) -> None:
        if self._remaining:
            raise self.build_error(f"unknown: {', '.join(sorted(self._remaining))}")

    def _pop_choices(self, key: str) -> Validator:
        choices = self._remaining.pop(key)
        is_string_list = isinstance(choices, list) and all(isinstance(choice, str) for choice in choices)
        if not is_string_list or not choices:
            raise self.build_error('one_of and each_of must be lists of strings, such as ["1", "2"]')
        return validators.in_list(choices)

    def _pop_pattern(self) -> Validator:
        pattern = self._remaining.pop("pattern")
        try:
            return validators.regex(pattern)
        except (TypeError, ValueError) as error:
            raise self.build_error(f"pattern: {error}") from None

    def _pop_flag(self, key: str) -> bool:
        """Consume a key whose only valid value is ``true``, and return whether it was present."""
        if key not in self._remaining:
            return False
        value = self._remaining.pop(key)
        if value is not True:
            raise self.build_error("empty, not_empty and any can only be true")
        return True

    def _pop_range(self) -> Validator:
        low = self.pop("at_least", (int, float), default=None)
        high = self.pop("at_most", (int, float), default=None)
        try:
            return validators.range_of(low, high)
        except ValueError as error:
            raise self.build_error(str(error)) from None
