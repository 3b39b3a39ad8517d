"""Constraints, which restrict the values of a config from a given metadata.version on.

Each cluster defines its own constraints in a TOML or Python file. The constraints in `EXAMPLES` and Kafka's own limits
by release (`BUILTIN`) apply only on request. A TOML file looks like this::

    [[config]]                      # a config of your own
    resource = "broker"             # "broker" (the default) or "topic"
    name = "acme.tier"
    type = "STRING"                 # one of Kafka's config types
    default = "gold"                # without a default, the config is required
    one_of = ["gold", "silver"]     # the base rule, with the same keys as below

    [[constraint]]
    resource = "topic"
    config = "segment.bytes"
    from = "4.3-IV0"                # a level, its name, or a release; replaces any constraint at a lower level
    at_least = 16777216             # also at_most, one_of, each_of (for a list), pattern, not_empty = true,
                                    # empty = true and any = true; the value must satisfy every rule that is given
    source = "illustrative"

A rule judges a value as Kafka parses it. A pattern is a Python regular expression that must match the whole value.

A Python file may define ``CONSTRAINTS``, an iterable of `Constraint`. It may also define the functions ``broker`` and
``topic``, which receive a `ConfigDef` and add definitions and constraints to it. The file is executed, so it can run
arbitrary code.

A file that defines nothing is rejected, since it is usually truncated or has a misspelled name in it, and every check
would pass. A file without constraints says so, with ``constraint = []`` or ``CONSTRAINTS = []``.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from os import PathLike
from pathlib import Path
from typing import Literal, TypeAlias, cast, get_args

from kafkaproto.common.text_files import TextFileError, parse_toml, read_text_file
from kafkaproto.config import validators
from kafkaproto.config.constraint_tables import TableReader
from kafkaproto.config.definitions import NO_DEFAULT, ConfigDef
from kafkaproto.config.meaningless_rules import find_meaningless_rules
from kafkaproto.config.validators import Validator
from kafkaproto.config.values import ConfigError, ConfigType, text_of

_log = logging.getLogger("kafkaproto.config")

Resource: TypeAlias = Literal["broker", "topic"]

BUILTIN = "builtin"
"""The name that selects the constraints measured on Kafka's releases, when it is passed instead of a path."""

ILLUSTRATIVE = "illustrative"
"""The source of a constraint that is only an example and exists in no Kafka release."""

_Customizer: TypeAlias = Callable[[ConfigDef], object]
"""A function that modifies config definitions in place. Its result is ignored."""


@dataclass(frozen=True, slots=True)
class Constraint:
    """Requires ``validator`` to accept the value of ``config`` from metadata.version ``level`` on.

    ``source`` documents the constraint's origin. Raises ``ConfigError`` for an invalid level or validator, and for any
    resource other than broker and topic.
    """

    config: str
    level: int
    validator: Validator
    resource: Resource = "broker"
    source: str = ""

    def __post_init__(self) -> None:
        # The types are checked at run time, because a user's Python file may pass anything.
        level: object = self.level
        if type(level) is not int:
            raise ConfigError(str(self.config), f"level must be a number of metadata.version, not {level!r}")
        if not hasattr(self.validator, "accepts") or not hasattr(self.validator, "rule"):
            raise ConfigError(str(self.config), f"a {type(self.validator).__name__} is not a validator")
        if self.resource not in get_args(Resource):
            raise ConfigError(str(self.config), f"resource must be broker or topic, not {self.resource!r}")

    def apply(self, configs: ConfigDef) -> None:
        """Add this constraint to ``configs``.

        Raises ``ConfigError`` if the config is not defined there, or already has a constraint at this level.
        """
        key = configs.keys.get(self.config)
        if key is not None and self.level in key.mv_validators:
            raise ConfigError(self.config, f"is constrained twice at metadata.version {self.level}")
        configs.constrain(self.config, {self.level: self.validator})


@dataclass(frozen=True, slots=True, eq=False)
class Constraints:
    """A set of constraints, together with definitions of configs that Kafka does not have.

    Instances compare by identity, so they are hashable even if their validators are not.
    """

    constraints: tuple[Constraint, ...] = ()
    own: tuple[tuple[Resource, _Customizer], ...] = ()
    """Functions that add or change the definitions of a resource. They run before the constraints are added."""

    def broker(self, configs: ConfigDef) -> ConfigDef:
        """Return a copy of the broker definitions with the constraints added. Raises ``ConfigError``."""
        return self._apply_to_copy("broker", configs)

    def topic(self, configs: ConfigDef) -> ConfigDef:
        """Return a copy of the topic definitions with the constraints added. Raises ``ConfigError``."""
        return self._apply_to_copy("topic", configs)

    def _apply_to_copy(self, resource: Resource, configs: ConfigDef) -> ConfigDef:
        configs = configs.copy()
        for customized_resource, customize in self.own:
            if customized_resource == resource:
                customize(configs)
        for constraint in self.constraints:
            if constraint.resource == resource:
                constraint.apply(configs)
        return configs


_SIXTEEN_MIB = 16 << 20
_LEVEL_3_3_IV3 = 7
_LEVEL_4_1_IV0 = 26
_LEVEL_4_3_IV0 = 30

EXAMPLES = Constraints(
    (
        Constraint(
            "cordoned.log.dirs",
            level=_LEVEL_3_3_IV3,
            validator=validators.empty(),
            source="Kafka 4.4: the controller rejects it below 4.3-IV0 (ConfigurationControlManager)",
        ),
        Constraint(
            "cordoned.log.dirs",
            level=_LEVEL_4_3_IV0,
            validator=validators.anything(),
            source="Kafka 4.4: cordoned log directories require 4.3-IV0",
        ),
        Constraint(
            "log.segment.bytes", level=_LEVEL_4_3_IV0, validator=validators.at_least(_SIXTEEN_MIB), source=ILLUSTRATIVE
        ),
        Constraint(
            "segment.bytes",
            level=_LEVEL_4_3_IV0,
            validator=validators.at_least(_SIXTEEN_MIB),
            resource="topic",
            source=ILLUSTRATIVE,
        ),
        # Eligible leader replicas are enabled in clusters that are formatted at 4.1-IV0.
        Constraint(
            "min.insync.replicas", level=_LEVEL_4_1_IV0, validator=validators.range_of(1, 3), source=ILLUSTRATIVE
        ),
        Constraint(
            "min.insync.replicas",
            level=_LEVEL_4_1_IV0,
            validator=validators.range_of(1, 3),
            resource="topic",
            source=ILLUSTRATIVE,
        ),
    )
)
"""Example constraints, each with its source. The defaults of Kafka 4.4 satisfy all of them at every level."""


def selects_builtin(path: str | PathLike[str]) -> bool:
    """Return whether `load_constraints` returns the bundled constraints for this path, and reads no file."""
    return path == BUILTIN and not Path(path).is_file()


def load_constraints(path: str | PathLike[str], *, warn: Callable[[str], object] | None = None) -> Constraints:
    """Load constraints from a file: Python if its name ends in ``.py``, otherwise TOML.

    `BUILTIN` selects the bundled constraints, unless a file has that name. Raises ``OSError``, or ``ConfigError`` for
    an empty file, an invalid key, an undefined config, or two constraints on one config at the same level.

    ``warn`` receives a line for each rule that has no meaning for the type of its config. By default, that is logged.
    """
    if selects_builtin(path):
        from kafkaproto.config.release_constraints import build_release_constraints

        return build_release_constraints()

    path = Path(path)
    constraints = _load_python(path) if path.suffix == ".py" else _load_toml(path)

    from kafkaproto.config.builtin import broker_configs, topic_configs

    # Apply the constraints once, so that a mistake is reported when the file is loaded.
    configs_by_resource = {"broker": constraints.broker(broker_configs()), "topic": constraints.topic(topic_configs())}
    for resource, configs in configs_by_resource.items():
        for rule in find_meaningless_rules(resource, configs):
            (warn or _log.warning)(f"{path}: {rule.text}")
    return constraints


def describe_load_error(path: str | PathLike[str], error: Exception) -> str:
    """Describe an error of `load_constraints` in a line that names the file once."""
    if isinstance(error, OSError):
        return f"{path}: {error.strerror or error}"
    if isinstance(error, ConfigError) and error.config == Path(path).name:
        return f"{path}: {error.rule}"
    return f"{path}: {error}"


def _load_python(path: Path) -> Constraints:
    import runpy

    # An unreadable file must raise OSError, which the handler below would convert to ConfigError.
    path.read_bytes()
    try:
        namespace = runpy.run_path(str(path))
    except Exception as error:
        raise ConfigError(path.name, f"{type(error).__name__}: {error}") from error

    declared = namespace.get("CONSTRAINTS", ())
    if not isinstance(declared, Iterable):
        raise ConfigError(path.name, "CONSTRAINTS must be a list of Constraint objects")
    constraints = tuple(declared)
    for constraint in constraints:
        if not isinstance(constraint, Constraint):
            raise ConfigError(path.name, f"CONSTRAINTS has a {type(constraint).__name__}, which is not a Constraint")

    customizers = []
    for resource in get_args(Resource):
        function = namespace.get(resource)
        if callable(function):
            customizers.append((resource, _wrap_errors(path.name, resource, function)))
    if "CONSTRAINTS" not in namespace and not customizers:
        raise ConfigError(
            path.name, "expected CONSTRAINTS, or a function broker or topic; for no constraints, write CONSTRAINTS = []"
        )
    return Constraints(constraints, own=tuple(customizers))


def _wrap_errors(file_name: str, resource: Resource, function: _Customizer) -> _Customizer:
    """Wrap a function from a user's file, so that its exceptions become a ``ConfigError`` that names the file."""

    def customize(configs: ConfigDef) -> None:
        try:
            function(configs)
        except ConfigError:
            raise
        except Exception as error:
            raise ConfigError(file_name, f"{resource}: {type(error).__name__}: {error}") from error

    return customize


def _load_toml(path: Path) -> Constraints:
    try:
        document = parse_toml(read_text_file(path))
    except TextFileError as error:
        raise ConfigError(path.name, str(error)) from None
    if not document:
        raise ConfigError(path.name, "has no [[constraint]] or [[config]]; for no constraints, write constraint = []")

    for section, entries in document.items():
        if section not in ("config", "constraint") or not isinstance(entries, list):
            raise ConfigError(path.name, f"{section}: expected [[config]] or [[constraint]]")

    tables: dict[str, list[TableReader]] = {"config": [], "constraint": []}
    for section, entries in document.items():
        for number, entry in enumerate(entries, start=1):
            tables[section].append(TableReader(path.name, f"{section} {number}", entry))

    customizers = tuple(_read_definition(table) for table in tables["config"])
    constraints = tuple(_read_constraint(table) for table in tables["constraint"])
    return Constraints(constraints, own=customizers)


def _pop_resource(table: TableReader) -> Resource:
    resource = table.pop("resource", str, default="broker")
    if resource not in get_args(Resource):
        raise table.build_error("resource must be broker or topic")
    return cast("Resource", resource)


def _read_constraint(table: TableReader) -> Constraint:
    """Read a ``[[constraint]]`` table."""
    from kafkaproto.protocol.releases import RELEASES, release_facts

    resource = _pop_resource(table)
    config = table.pop("config", str)
    source = table.pop("source", str, default="")

    first_version = table.pop("from", (int, str))
    try:
        level = release_facts(RELEASES[-1]).metadata_version(str(first_version)).level
    except ValueError as error:
        raise table.build_error(f"from: {error}") from None

    validator = table.pop_validator()
    if validator is None:
        raise table.build_error("has no rule")
    table.reject_unknown_keys()
    return Constraint(config, level, validator, resource=resource, source=source)


def _read_definition(table: TableReader) -> tuple[Resource, _Customizer]:
    """Read a ``[[config]]`` table, and return its resource and a function that defines the config."""
    resource = _pop_resource(table)
    name = table.pop("name", str)
    type_name = table.pop("type", str)
    if type_name not in ConfigType.__members__:
        raise table.build_error(f"type must be one of {', '.join(ConfigType.__members__)}")

    default = table.pop("default", (str, int, float, bool), default=None)
    documentation = table.pop("documentation", str, default="")
    validator = table.pop_validator()
    table.reject_unknown_keys()

    def define(configs: ConfigDef) -> None:
        default_text = NO_DEFAULT if default is None else text_of(default)
        configs.define(name, ConfigType[type_name], default_text, validator, documentation=documentation)

    return resource, define


def describe(constraints: Iterable[Constraint]) -> list[str]:
    """Return one line of text per constraint, with its rule and its source."""
    lines = []
    for constraint in constraints:
        subject = f"{constraint.resource} {constraint.config}"
        line = f"{subject} from metadata.version {constraint.level}: {constraint.validator.rule}"
        if constraint.source:
            line += f" ({constraint.source})"
        lines.append(line)
    return lines
