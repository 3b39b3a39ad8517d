"""Definitions of configs, like Kafka's ``ConfigDef`` and ``ConfigKey``, with validators by metadata.version.

No violation or error holds the value of a sensitive config, or of one that has no definition. Configs are not
checked against each other.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from types import MappingProxyType
from typing import Final, TypeAlias

from kafkaproto.config.validators import DistinctEntries, Validator, rejects
from kafkaproto.config.values import ConfigError, ConfigType, ConfigValue, Password, parse_value, text_of
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.secrets import HIDDEN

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
"""The default of a config that must be given. If a config may go without a value, its default is ``None``."""


class Importance(Enum):
    """How much a config matters, in Kafka's terms."""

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
"""Gets the name of a config and the values parsed so far. Returns the values to offer."""

_NO_VALIDATORS: Final[Mapping[int, Validator]] = MappingProxyType({})


@dataclass(frozen=True, slots=True)
class Violation:
    """A value and the rules that it breaks. There is at least one, and the base rule is the first.

    ``value`` is the text to show. It is ``[hidden]`` for a sensitive or unknown config, and ``null`` if there is no
    value.
    """

    config: str
    value: str
    rules: tuple[str, ...]

    @property
    def rule(self) -> str:
        """All rules as one text."""
        return " and ".join(self.rules)

    def __str__(self) -> str:
        return f"{self.config}={self.value}: {self.rule}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigKey:
    """One config, with the fields of Kafka's ``ConfigKey``.

    * ``default_value`` is parsed.
    * ``alternative_string`` is what the documentation shows instead of the default.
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
        ordered = MappingProxyType(dict(sorted(self.mv_validators.items())))
        object.__setattr__(self, "mv_validators", ordered)
        object.__setattr__(self, "display_name", self.display_name or self.name)

    @property
    def has_default(self) -> bool:
        """False for a config that must be given."""
        return self.default_value is not NO_DEFAULT

    @property
    def default_text(self) -> str | None:
        """The default in Kafka's text form. ``None`` if there is none."""
        return None if isinstance(self.default_value, NoDefault) else text_of(self.default_value)

    @property
    def is_sensitive(self) -> bool:
        """Whether its values are not to be shown."""
        return self.type.is_sensitive

    def mv_validator_at(self, metadata_version: int | None) -> Validator | None:
        """The validator of the highest level that is not above ``metadata_version``.

        ``None`` if all levels are above it.
        """
        if metadata_version is None:
            return None
        levels = list(self.mv_validators)
        place = bisect_right(levels, metadata_version)
        return self.mv_validators[levels[place - 1]] if place else None

    def with_mv_validators(self, more: Mapping[int, Validator]) -> ConfigKey:
        """The same config with more validators. They replace its own at the same levels."""
        return replace(self, mv_validators={**self.mv_validators, **more})


class ConfigDef:
    """Configs by name, in the order of their definition.

    With ``listener_overrides``, a name such as ``listener.name.<listener>.ssl.key.password`` means the config that is
    named at its end. Brokers have such names.
    """

    def __init__(self, keys: Mapping[str, ConfigKey] | None = None, *, listener_overrides: bool = False) -> None:
        self._keys = dict(keys or {})
        self._listener_overrides = listener_overrides

    @property
    def keys(self) -> Mapping[str, ConfigKey]:
        """All configs, read-only."""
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
        """Add a config. Returns this object, as Kafka's ``define`` does.

        A string or numeric default is parsed. Raises ``ConfigError`` for a duplicate name or an invalid default.
        ``mv_validators`` do not check the default.
        """
        if name in self._keys:
            raise ConfigError(name, "is defined twice")
        if not isinstance(default_value, NoDefault):
            default_value = _default(name, type, default_value)
        if validator is not None and default_value is not NO_DEFAULT and rejects(validator, _plain(default_value)):
            raise ConfigError(name, f"the default value breaks the rule: {validator.rule}")
        self._keys[name] = ConfigKey(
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
        return self

    def copy(self) -> ConfigDef:
        """A copy, which can be added to without changing this one."""
        return ConfigDef(self._keys, listener_overrides=self._listener_overrides)

    def constrain(self, name: str, mv_validators: Mapping[int, Validator]) -> ConfigDef:
        """Add validators by metadata.version to a config. Raises ``ConfigError`` if no config has that name."""
        if name not in self._keys:
            raise ConfigError(name, "no definition has this name")
        self._keys[name] = self._keys[name].with_mv_validators(mv_validators)
        return self

    def drop_base_rule(self, name: str) -> None:
        """Leave a config to its type and its validators by metadata.version. It is parsed as before."""
        key = self._keys[name]
        unlimited = DistinctEntries("may be anything", lambda _: True)
        self._keys[name] = replace(key, validator=unlimited if isinstance(key.validator, DistinctEntries) else None)

    def key_of(self, name: str) -> ConfigKey | None:
        """Look up a config, ignoring any listener prefix."""
        found = self._keys.get(name)
        if found is None and self._listener_overrides:
            suffix = listener_suffix(name)
            found = self._keys.get(suffix) if suffix else None
        return found

    def is_open(self, name: str) -> bool:
        """Whether the value may be shown: only if the config is known and not sensitive."""
        key = self.key_of(name)
        return key is not None and not key.is_sensitive

    def parse(self, name: str, text: str) -> ConfigValue:
        """Parse a config's value.

        Raises ``ConfigError``, which names the config and the rule, but never the value.

        If the entries of a list must differ, each is kept only once. Kafka's ``ConfigDef.parse`` does this too, before
        it validates.
        """
        key = self.key_of(name)
        if key is None:
            raise ConfigError(name, "no definition has this name")
        return _each_once(key, parse_value(name, key.type, text))

    def violations(self, name: str, text: str | None, metadata_version: int | None) -> list[Violation]:
        """The violations of a value: of its type, or else of the base and metadata.version validators.

        There is at most one violation, which names every broken rule. If ``text`` is ``None``, the config has no value.
        If ``metadata_version`` is ``None``, only the base validator counts. A name without a definition breaks nothing
        here.
        """
        key = self.key_of(name)
        if key is None:
            return []
        shown = HIDDEN if key.is_sensitive else "null" if text is None else text
        if text is None:
            if not key.has_default:
                return [Violation(name, shown, ("must be given: it has no default",))]
            value: ConfigValue = None
        else:
            try:
                value = self.parse(name, text)
            except ConfigError as error:
                return [Violation(name, shown, (error.rule,))]
        plain = _plain(value)
        requested = (key.validator, key.mv_validator_at(metadata_version))
        rules = tuple(check.rule for check in requested if check is not None and rejects(check, plain))
        return [Violation(name, shown, rules)] if rules else []


def _default(name: str, kind: ConfigType, value: ConfigValue) -> ConfigValue:
    """The default as a value of the type."""
    match value:
        case None:
            return None
        case tuple() | Password():
            expected = ConfigType.LIST if isinstance(value, tuple) else ConfigType.PASSWORD
            if kind is not expected:
                raise ConfigError(name, f"the default value is not of the type {kind.name}")
            return value
        case _:
            return parse_value(name, kind, text_of(value) or "")


def _each_once(key: ConfigKey, value: ConfigValue) -> ConfigValue:
    if isinstance(value, tuple) and isinstance(key.validator, DistinctEntries):
        return tuple(dict.fromkeys(value))
    return value


def _plain(value: ConfigValue) -> ConfigValue:
    return value.value if isinstance(value, Password) else value
