"""Definitions of configs, like Kafka's ``ConfigDef`` and ``ConfigKey``, with validators by metadata.version.

Violations and errors never contain the value of a sensitive or undefined config. Each config is validated on its own,
not against other configs.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from types import MappingProxyType
from typing import Final, TypeAlias

from kafkaproto.config.validators import (
    DistinctEntries,
    PatternTimeoutError,
    Validator,
    join_rules,
    rejects,
    split_by_meaning,
)
from kafkaproto.config.values import ConfigError, ConfigType, ConfigValue, Password, parse_value, text_of
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.schema.secrets import HIDDEN

__all__ = [
    "NO_DEFAULT",
    "ConfigDef",
    "ConfigError",
    "ConfigKey",
    "ConfigType",
    "ConfigValue",
    "Importance",
    "Password",
    "Violation",
    "Width",
    "text_of",
]


class NoDefault(Enum):
    """The type of `NO_DEFAULT`."""

    NO_DEFAULT = "no default"

    def __repr__(self) -> str:
        return "NO_DEFAULT"


NO_DEFAULT: Final = NoDefault.NO_DEFAULT
"""The default of a required config. An optional config without a value has the default ``None`` instead."""


class Importance(Enum):
    """The importance of a config, as in Kafka's ``ConfigDef.Importance``."""

    HIGH = "HIGH"
    MEDIUM = "MEDIUM"
    LOW = "LOW"


class Width(Enum):
    """The display width of a config."""

    NONE = "NONE"
    SHORT = "SHORT"
    MEDIUM = "MEDIUM"
    LONG = "LONG"


Recommender: TypeAlias = Callable[[str, Mapping[str, ConfigValue]], Sequence[ConfigValue]]
"""A function that recommends values for a config, given its name and the values parsed so far."""

_NO_VALIDATORS: Final[Mapping[int, Validator]] = MappingProxyType({})


@dataclass(frozen=True, slots=True)
class Violation:
    """A config value and the rules that it violates.

    ``rules`` has at least one entry, and a violated base rule comes first. ``value`` is the text to display: it is
    ``[hidden]`` for a sensitive or unknown config, and ``null`` if the config has no value.
    """

    config: str
    value: str
    rules: tuple[str, ...]

    @property
    def rule(self) -> str:
        """All violated rules, joined into one phrase."""
        return " and ".join(self.rules)

    def __str__(self) -> str:
        return f"{self.config}={self.value}: {self.rule}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigKey:
    """The definition of one config, with the fields of Kafka's ``ConfigKey``.

    * ``default_value`` is the parsed default, not its text.
    * ``alternative_string`` is the text that documentation shows instead of the default.
    * ``mv_validators`` are validators by level of metadata.version, in ascending order.
    """

    name: str
    type: ConfigType
    documentation: str = ""
    default_value: ConfigValue | NoDefault = NO_DEFAULT
    validator: Validator | None = None
    importance: Importance = Importance.MEDIUM
    group: str | None = None
    order_in_group: int = -1
    width: Width = Width.NONE
    display_name: str = ""
    dependents: tuple[str, ...] = ()
    recommender: Recommender | None = None
    internal_config: bool = False
    alternative_string: str | None = None
    mv_validators: Mapping[int, Validator] = field(default_factory=lambda: _NO_VALIDATORS)

    def __post_init__(self) -> None:
        # `mv_validator_at` bisects the levels, so they must be sorted.
        ordered = MappingProxyType(dict(sorted(self.mv_validators.items())))
        object.__setattr__(self, "mv_validators", ordered)
        object.__setattr__(self, "display_name", self.display_name or self.name)

    @property
    def has_default(self) -> bool:
        """Whether the config has a default. A config without one is required."""
        return self.default_value is not NO_DEFAULT

    @property
    def default_text(self) -> str | None:
        """The default in Kafka's text form, or ``None`` if there is no default."""
        if isinstance(self.default_value, NoDefault):
            return None
        return text_of(self.default_value)

    @property
    def is_sensitive(self) -> bool:
        """Whether the config's values must be hidden."""
        return self.type.is_sensitive

    def mv_validator_at(self, metadata_version: int | None) -> Validator | None:
        """Return the validator with the highest level that does not exceed ``metadata_version``.

        Returns ``None`` if there is no such level, or if ``metadata_version`` is ``None``.
        """
        if metadata_version is None:
            return None
        levels = list(self.mv_validators)
        index = bisect_right(levels, metadata_version) - 1
        if index < 0:
            return None
        return self.mv_validators[levels[index]]

    def with_mv_validators(self, more: Mapping[int, Validator]) -> ConfigKey:
        """Return a copy with additional validators, which replace existing validators at the same levels."""
        return replace(self, mv_validators={**self.mv_validators, **more})


class ConfigDef:
    """A collection of config definitions by name, in the order in which they were defined.

    With ``listener_overrides``, a name such as ``listener.name.<listener>.ssl.key.password`` refers to the config that
    follows the listener prefix. Broker configs allow such names.
    """

    def __init__(self, keys: Mapping[str, ConfigKey] | None = None, *, listener_overrides: bool = False) -> None:
        self._keys = dict(keys or {})
        self._listener_overrides = listener_overrides

    @property
    def keys(self) -> Mapping[str, ConfigKey]:
        """A read-only view of all definitions by name."""
        return MappingProxyType(self._keys)

    def define(
        self,
        name: str,
        type: ConfigType,  # noqa: A002 (Kafka's name)
        default_value: ConfigValue | NoDefault = NO_DEFAULT,
        validator: Validator | None = None,
        mv_validators: Mapping[int, Validator] | None = None,
        importance: Importance = Importance.MEDIUM,
        documentation: str = "",
        *,
        group: str | None = None,
        order_in_group: int = -1,
        width: Width = Width.NONE,
        display_name: str = "",
        dependents: Sequence[str] = (),
        recommender: Recommender | None = None,
        internal_config: bool = False,
        alternative_string: str | None = None,
    ) -> ConfigDef:
        """Add a config and return ``self`` for chaining, as Kafka's ``define`` does.

        A string or numeric default is parsed. Raises ``ConfigError`` for a duplicate name or an invalid default.
        ``mv_validators`` do not check the default.
        """
        if name in self._keys:
            raise ConfigError(name, "is defined twice")

        if not isinstance(default_value, NoDefault):
            default_value = _parse_default(name, type, default_value)

        key = ConfigKey(
            name=name,
            type=type,
            documentation=documentation,
            default_value=default_value,
            validator=validator,
            importance=importance,
            group=group,
            order_in_group=order_in_group,
            width=width,
            display_name=display_name,
            dependents=tuple(dependents),
            recommender=recommender,
            internal_config=internal_config,
            alternative_string=alternative_string,
            mv_validators=mv_validators or {},
        )
        if not isinstance(default_value, NoDefault) and (rule := find_broken_rule(key, validator, default_value)):
            raise ConfigError(name, f"the default value breaks the rule: {rule}")
        self._keys[name] = key
        return self

    def copy(self) -> ConfigDef:
        """Return a copy that can be modified without affecting these definitions."""
        return ConfigDef(self._keys, listener_overrides=self._listener_overrides)

    def constrain(self, name: str, mv_validators: Mapping[int, Validator]) -> ConfigDef:
        """Add validators by metadata.version to a config. Raises ``ConfigError`` if no config has that name."""
        if name not in self._keys:
            raise ConfigError(name, "no definition has this name")
        self._keys[name] = self._keys[name].with_mv_validators(mv_validators)
        return self

    def drop_base_rule(self, name: str) -> None:
        """Remove a config's base validator, so that only its type and its metadata.version validators apply.

        Parsing is unchanged: a list whose duplicates were removed still has them removed.
        """
        key = self._keys[name]
        validator = None
        if isinstance(key.validator, DistinctEntries):
            validator = DistinctEntries("may be anything", lambda _: True)
        self._keys[name] = replace(key, validator=validator)

    def key_of(self, name: str) -> ConfigKey | None:
        """Look up the definition of a config. With ``listener_overrides``, a listener prefix is ignored."""
        key = self._keys.get(name)
        if key is None and self._listener_overrides:
            suffix = listener_suffix(name)
            if suffix:
                return self._keys.get(suffix)
        return key

    def is_open(self, name: str) -> bool:
        """Return whether a config's value may be shown, which requires that it is defined and not sensitive."""
        key = self.key_of(name)
        return key is not None and not key.is_sensitive

    def parse(self, name: str, text: str) -> ConfigValue:
        """Parse a config's value.

        Raises ``ConfigError``, which names the config and the rule, but never the value.

        If the entries of a list must be distinct, duplicates are removed. Kafka's ``ConfigDef.parse`` also does this
        before it validates.
        """
        key = self.key_of(name)
        if key is None:
            raise ConfigError(name, "no definition has this name")
        value = parse_value(name, key.type, text)
        if isinstance(value, tuple) and isinstance(key.validator, DistinctEntries):
            return tuple(dict.fromkeys(value))
        return value

    def violations(self, name: str, text: str | None, metadata_version: int | None) -> list[Violation]:
        """Check a value against the config's type, and then against its base and metadata.version validators.

        The result has at most one violation, which names every violated rule. A ``text`` of ``None`` means that the
        config has no value. If ``metadata_version`` is ``None``, only the base validator applies. An undefined config
        has no violations, and neither has a rule without a meaning for the config's type. Raises ``ConfigError`` if a
        pattern takes too long.
        """
        key = self.key_of(name)
        if key is None:
            return []

        if key.is_sensitive:
            display_text = HIDDEN
        elif text is None:
            display_text = "null"
        else:
            display_text = text

        value: ConfigValue = None
        if text is not None:
            try:
                value = self.parse(name, text)
            except ConfigError as error:
                return [Violation(name, display_text, (error.rule,))]
        elif not key.has_default:
            return [Violation(name, display_text, ("must be given: it has no default",))]

        candidates = (key.validator, key.mv_validator_at(metadata_version))
        rules = (find_broken_rule(key, validator, value) for validator in candidates)
        violated_rules = tuple(rule for rule in rules if rule is not None)
        if not violated_rules:
            return []
        return [Violation(name, display_text, violated_rules)]


def find_broken_rule(key: ConfigKey, validator: Validator | None, value: ConfigValue) -> str | None:
    """Return the validator's rule if a parsed value of the config violates it. Raises `PatternTimeoutError`.

    The parts of the rule that have no meaning for the config's type are left out.
    """
    if validator is None:
        return None
    parts, _ = split_by_meaning(validator, key.type)
    # A validator receives the text of a password.
    plain_value = value.value if isinstance(value, Password) else value
    try:
        is_broken = any(rejects(part, plain_value) for part in parts)
    except PatternTimeoutError as error:
        raise PatternTimeoutError(key.name, error.rule) from None
    return join_rules(parts) if is_broken else None


def _parse_default(name: str, config_type: ConfigType, value: ConfigValue) -> ConfigValue:
    """Convert a default to the config's type. Raises ``ConfigError`` if that is not possible."""
    match value:
        case None:
            return None
        case tuple() | Password():
            value_type = ConfigType.LIST if isinstance(value, tuple) else ConfigType.PASSWORD
            if config_type is not value_type:
                raise ConfigError(name, f"the default value is not of the type {config_type.name}")
            return value
        case _:
            return parse_value(name, config_type, text_of(value) or "")
