"""Constraints: which values of a config are allowed from which metadata.version on.

Each cluster defines its own constraints in a TOML or Python file. Those in `EXAMPLES`, and Kafka's own limits by
release (`BUILTIN`), apply only on request. In TOML::

    [[config]]                      # a config of your own
    resource = "broker"             # or "topic"; broker where it is left out
    name = "acme.tier"
    type = "STRING"                 # Kafka's names of types
    default = "gold"                # none: must be given
    one_of = ["gold", "silver"]     # the base rule, with the same keys as below

    [[constraint]]
    resource = "topic"
    config = "segment.bytes"
    from = "4.3-IV0"                # a level, a name of it, or a release; replaces a constraint at a lower level
    at_least = 16777216             # also at_most, one_of, each_of (of a list), pattern, not_empty = true,
                                    # empty = true, any = true; all of those given apply
    source = "illustrative"

A pattern is one of Python's ``re``, and has to match the whole value. No value can make it slow. The price is that a
pattern can't refer to its own groups, and can look ahead (``(?!...)``) only at its beginning.

A file of Python may have ``CONSTRAINTS``, an iterable of `Constraint`. It may also have functions ``broker`` and
``topic``, which get a `ConfigDef` and add definitions and constraints to it. Such a file is executed, so it can do
anything.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from os import PathLike
from pathlib import Path
from typing import Any, Literal, TypeAlias, cast, get_args

from kafkaproto.config import validators
from kafkaproto.config.definitions import NO_DEFAULT, ConfigDef
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import ConfigError, ConfigType, text_of
from kafkaproto.text_files import TextFileError, parse_toml, read_text_file

Resource: TypeAlias = Literal["broker", "topic"]

BUILTIN = "builtin"
"""In place of a file, this selects the constraints that were measured on Kafka's releases."""

ILLUSTRATIVE = "illustrative"
"""The source of a constraint that is only an example, and that no release of Kafka has."""

_Step: TypeAlias = Callable[[ConfigDef], object]


@dataclass(frozen=True, slots=True)
class Constraint:
    """From ``level`` of metadata.version on, ``validator`` has to accept the value of ``config``.

    ``source`` documents the constraint's origin. Raises ``ConfigError`` for an invalid level or validator, and for any
    resource but broker and topic.
    """

    config: str
    level: int
    validator: Validator
    resource: Resource = "broker"
    source: str = ""

    def __post_init__(self) -> None:
        # Checked here, since a file of Python may pass anything.
        given: Any = self
        if type(given.level) is not int:
            raise ConfigError(str(self.config), f"level must be a number of metadata.version, not {self.level!r}")
        if not hasattr(given.validator, "accepts") or not hasattr(given.validator, "rule"):
            raise ConfigError(str(self.config), f"a {type(self.validator).__name__} is not a validator")
        if self.resource not in get_args(Resource):
            raise ConfigError(str(self.config), f"resource must be broker or topic, not {self.resource!r}")

    def apply(self, configs: ConfigDef) -> None:
        """Add it to definitions.

        Raises ``ConfigError`` if the config is not defined there, or has a constraint at that level already.
        """
        key = configs.keys.get(self.config)
        if key is not None and self.level in key.mv_validators:
            raise ConfigError(self.config, f"is constrained twice at metadata.version {self.level}")
        configs.constrain(self.config, {self.level: self.validator})


@dataclass(frozen=True, slots=True, eq=False)
class Constraints:
    """Constraints, and definitions of configs that Kafka does not have.

    Two of these are equal only if they are the same object. So they can be hashed, even if their validators can't.
    """

    constraints: tuple[Constraint, ...] = ()
    own: tuple[tuple[Resource, _Step], ...] = ()

    def broker(self, configs: ConfigDef) -> ConfigDef:
        """A copy of these definitions for brokers, with the constraints added. Raises ``ConfigError``."""
        return self._applied("broker", configs)

    def topic(self, configs: ConfigDef) -> ConfigDef:
        """A copy of these definitions for topics, with the constraints added. Raises ``ConfigError``."""
        return self._applied("topic", configs)

    def _applied(self, resource: Resource, configs: ConfigDef) -> ConfigDef:
        configs = configs.copy()
        for of, step in self.own:
            if of == resource:
                step(configs)
        for constraint in self.constraints:
            if constraint.resource == resource:
                constraint.apply(configs)
        return configs


EXAMPLES = Constraints(
    (
        Constraint(
            "cordoned.log.dirs",
            7,
            validators.empty(),
            source="Kafka 4.4: the controller rejects it below 4.3-IV0 (ConfigurationControlManager)",
        ),
        Constraint(
            "cordoned.log.dirs", 30, validators.anything(), source="Kafka 4.4: cordoned log directories require 4.3-IV0"
        ),
        Constraint("log.segment.bytes", 30, validators.at_least(16 << 20), source=ILLUSTRATIVE),
        Constraint("segment.bytes", 30, validators.at_least(16 << 20), "topic", source=ILLUSTRATIVE),
        # Eligible leader replicas are on in clusters that begin at 4.1-IV0.
        Constraint("min.insync.replicas", 26, validators.range_of(1, 3), source=ILLUSTRATIVE),
        Constraint("min.insync.replicas", 26, validators.range_of(1, 3), "topic", source=ILLUSTRATIVE),
    )
)
"""Examples, each with its source. The defaults of Kafka 4.4 satisfy all of them at every level."""


def load_constraints(path: str | PathLike[str]) -> Constraints:
    """The constraints in a file, which is Python if its name ends in ``.py``, and else TOML.

    `BUILTIN` selects the bundled constraints, unless a file has that name. Raises ``OSError``, or ``ConfigError`` for
    an invalid key, an undefined config, or two constraints on one config at the same level.
    """
    if path == BUILTIN and not Path(path).is_file():
        from kafkaproto.config.release_constraints import build_release_constraints

        return build_release_constraints()
    path = Path(path)
    loaded = _from_python(path) if path.suffix == ".py" else _from_toml(path)
    # Both are tried now, so that a mistake is found when the file is read.
    from kafkaproto.config.builtin import broker_configs, topic_configs

    loaded.broker(broker_configs())
    loaded.topic(topic_configs())
    return loaded


def _from_python(path: Path) -> Constraints:
    import runpy

    path.read_bytes()  # raises the OSError, if any
    try:
        names = runpy.run_path(str(path))
    except Exception as error:
        raise ConfigError(path.name, f"{type(error).__name__}: {error}") from error
    given = names.get("CONSTRAINTS", ())
    if not isinstance(given, Iterable):
        raise ConfigError(path.name, "CONSTRAINTS must be a list of them")
    constraints = tuple(given)
    for constraint in constraints:
        if not isinstance(constraint, Constraint):
            raise ConfigError(path.name, f"CONSTRAINTS has a {type(constraint).__name__}, which is not a Constraint")
    own = tuple((of, _step(path.name, of, names[of])) for of in get_args(Resource) if callable(names.get(of)))
    return Constraints(constraints, own)


def _step(file: str, resource: Resource, function: _Step) -> _Step:
    """The function of a file. Whatever it raises becomes a ``ConfigError``, since the mistake is in the file."""

    def define(configs: ConfigDef) -> None:
        try:
            function(configs)
        except ConfigError:
            raise
        except Exception as error:
            raise ConfigError(file, f"{resource}: {type(error).__name__}: {error}") from error

    return define


def _from_toml(path: Path) -> Constraints:
    try:
        parts = parse_toml(read_text_file(path))
    except TextFileError as error:
        raise ConfigError(path.name, str(error)) from None
    for part, entries in parts.items():
        if part not in ("config", "constraint") or not isinstance(entries, list):
            raise ConfigError(path.name, f"{part}: expected [[config]] or [[constraint]]")
    readers = [_Table(path.name, f"{part} {n}", entry) for part in parts for n, entry in enumerate(parts[part], 1)]
    own = tuple(_own(table) for table in readers if table.what.startswith("config "))
    return Constraints(tuple(_constraint(table) for table in readers if table.what.startswith("constraint ")), own)


class _Table:
    """One table of TOML. Its keys are taken out one by one, and none may be left at the end."""

    def __init__(self, file: str, what: str, entry: object) -> None:
        self.file, self.what = file, what
        if not isinstance(entry, dict):
            raise self.error("must be a table")
        self._left: dict[str, Any] = dict(entry)

    def error(self, rule: str) -> ConfigError:
        return ConfigError(self.file, f"{self.what}: {rule}")

    def take(self, key: str, kind: type | tuple[type, ...], default: Any = NO_DEFAULT) -> Any:
        value = self._left.pop(key, default)
        if value is NO_DEFAULT:
            raise self.error(f"{key} is missing")
        # To Python a bool is an int.
        if value is not default and (not isinstance(value, kind) or (isinstance(value, bool) and kind is not bool)):
            raise self.error(f"{key} is of the wrong type")
        return value

    def resource(self) -> Resource:
        found = self.take("resource", str, "broker")
        if found not in get_args(Resource):
            raise self.error("resource must be broker or topic")
        return cast("Resource", found)

    def validator(self) -> Validator | None:
        """One validator for all rules of the table."""
        rules = [make(self._left.pop(key)) for key, make in self._makers().items() if key in self._left]
        low, high = self.take("at_least", (int, float), None), self.take("at_most", (int, float), None)
        if low is not None or high is not None:
            try:
                rules.append(validators.range_of(low, high))
            except ValueError as error:
                raise self.error(str(error)) from None
        if not rules:
            return None
        return rules[0] if len(rules) == 1 else validators.both(*rules)

    def _makers(self) -> Mapping[str, Callable[[Any], Validator]]:
        def texts(value: Any) -> list[str]:
            if not isinstance(value, list) or not value or not all(isinstance(element, str) for element in value):
                raise self.error("one_of and each_of must be lists of strings")
            return value

        def flag(validator: Validator) -> Callable[[Any], Validator]:
            def make(value: Any) -> Validator:
                if value is not True:
                    raise self.error("empty, not_empty and any can only be true")
                return validator

            return make

        def pattern(value: Any) -> Validator:
            try:
                return validators.regex(value)
            except (TypeError, ValueError) as error:
                raise self.error(f"pattern: {error}") from None

        return {
            "one_of": lambda value: validators.in_list(texts(value)),
            "each_of": lambda value: validators.list_of(validators.in_list(texts(value))),
            "pattern": pattern,
            "not_empty": flag(validators.non_empty()),
            "empty": flag(validators.empty()),
            "any": flag(validators.anything()),
        }

    def finish(self) -> None:
        if self._left:
            raise self.error(f"unknown: {', '.join(sorted(self._left))}")


def _constraint(table: _Table) -> Constraint:
    from kafkaproto.protocol.releases import RELEASES, release_facts

    resource, config, source = table.resource(), table.take("config", str), table.take("source", str, "")
    requested = table.take("from", (int, str))
    try:
        level = release_facts(RELEASES[-1]).metadata_version(str(requested)).level
    except ValueError as error:
        raise table.error(f"from: {error}") from None
    validator = table.validator()
    if validator is None:
        raise table.error("has no rule")
    table.finish()
    return Constraint(config, level, validator, resource, source)


def _own(table: _Table) -> tuple[Resource, _Step]:
    resource, name, kind = table.resource(), table.take("name", str), table.take("type", str)
    if kind not in ConfigType.__members__:
        raise table.error(f"type must be one of {', '.join(ConfigType.__members__)}")
    default = table.take("default", (str, int, float, bool), None)
    documentation = table.take("documentation", str, "")
    validator = table.validator()
    table.finish()

    def define(configs: ConfigDef) -> None:
        text = NO_DEFAULT if default is None else text_of(default)
        configs.define(name, ConfigType[kind], text, validator, documentation=documentation)

    return resource, define


def describe(constraints: Iterable[Constraint]) -> list[str]:
    """One line per constraint, with its rule and source."""
    return [
        f"{rule.resource} {rule.config} from metadata.version {rule.level}: {rule.validator.rule}"
        + (f" ({rule.source})" if rule.source else "")
        for rule in constraints
    ]
