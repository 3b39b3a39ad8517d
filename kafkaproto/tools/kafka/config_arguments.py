"""The options of ``kafka-configs``, and the entities that they select."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Sequence
from itertools import zip_longest
from typing import Any

from kafkaproto.common.constants import TOPIC_NAME_PATTERN
from kafkaproto.tools.arguments import ToolParser
from kafkaproto.tools.connection_options import add_bootstrap
from kafkaproto.tools.runner import print_error

TOOL = "kafka-configs"

TOPICS = "topics"
BROKERS = "brokers"
LOGGERS = "broker-loggers"
METRICS = "client-metrics"
GROUPS = "groups"
USERS = "users"
CLIENTS = "clients"
IPS = "ips"

ENTITY_TYPES = (TOPICS, BROKERS, LOGGERS, METRICS, GROUPS)
"""The entity types that have configs."""

WITHOUT_CONFIGS = (USERS, CLIENTS, IPS)
"""The entity types that have quotas and credentials instead of configs."""

NODES = (BROKERS, LOGGERS)
"""The entity types whose entities are named by a node id."""

_ALL_TYPES = (*ENTITY_TYPES, *WITHOUT_CONFIGS)

# The order is that of Kafka's tool. It decides which entity the confirmation after --alter names.
_NAME_OPTIONS = {
    "topic": TOPICS,
    "client": CLIENTS,
    "user": USERS,
    "broker": BROKERS,
    "broker-logger": LOGGERS,
    "ip": IPS,
    "client-metrics": METRICS,
    "group": GROUPS,
}
_DEFAULT_OPTIONS = {"client-defaults": CLIENTS, "user-defaults": USERS, "broker-defaults": BROKERS, "ip-defaults": IPS}

_MAX_NODE_ID = 2**31 - 1
_NODE_ID_PATTERN = "[0-9]{1,10}"
"""At most as many digits as the largest node id has."""


class _StoreOnce(argparse.Action):
    """Stores an option's value, and rejects a repetition of the option."""

    def __call__(
        self, parser: argparse.ArgumentParser, namespace: argparse.Namespace, value: object, option: str | None = None
    ) -> None:
        if getattr(namespace, self.dest) is not None:
            raise argparse.ArgumentError(self, "may be given only once")
        setattr(namespace, self.dest, value)


class _Parser(ToolParser):
    """A parser that accepts the option syntax of Kafka's ``kafka-configs``."""

    def version(self) -> str:
        """Return the Kafka release, as Kafka's tool prints it."""
        from kafkaproto.schema.directories import BUNDLED_RELEASE

        return BUNDLED_RELEASE

    def parse_known_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """Parse the arguments. As in Kafka's tool, a long option may have one dash, and a value may begin with one."""
        if args is None:
            args = sys.argv[1:]

        normalized: list[str] = []
        for argument in args:
            has_single_dash = re.match("-[^-]", argument) is not None
            if has_single_dash and normalized and self._takes_one_value(normalized[-1]):
                # argparse would take a separate value that begins with a dash for an option.
                normalized[-1] += f"={argument}"
            elif self._is_long_option_with_one_dash(argument):
                normalized.append(f"-{argument}")
            else:
                normalized.append(argument)
        return super().parse_known_args(normalized, namespace)

    def _takes_one_value(self, argument: str) -> bool:
        action = self._option_string_actions.get(argument)
        return action is not None and action.nargs is None

    def _is_long_option_with_one_dash(self, argument: str) -> bool:
        name, _, _ = argument.partition("=")
        return name.startswith("-") and f"-{name}" in self._option_string_actions


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = _Parser(prog=TOOL, description="Shows and changes configs, logger levels, quotas and SCRAM credentials.")
    # This becomes the action of every option that names no other.
    parser.register("action", None, _StoreOnce)
    add_bootstrap(parser, short_names=False)
    parser.add_argument("--command-config", metavar="FILE", help="client properties file")

    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--alter", action="store_true", help="change configs")
    action.add_argument("--describe", action="store_true", help="show configs")
    parser.add_argument("--all", action="store_true", help="show static configs and defaults too")

    _add_entity_options(parser)

    parser.add_argument(
        "--add-config",
        metavar="NAME=VALUE,...",
        help="configs to set; put values with commas in brackets: a=1,b=[x,y] or "
        "SCRAM-SHA-512=[iterations=8192,password=TEXT]",
    )
    parser.add_argument("--add-config-file", metavar="FILE", help="properties file with configs to set")
    parser.add_argument("--delete-config", metavar="NAME,...", action="append", help="configs to delete; repeatable")
    return parser


def _add_entity_options(parser: ToolParser) -> None:
    parser.add_argument(
        "--entity-type",
        choices=_ALL_TYPES,
        action="append",
        dest="types",
        help="type of the entity; users and clients may be combined",
    )
    parser.add_argument(
        "--entity-name",
        metavar="NAME",
        action="append",
        dest="names",
        help="name or id of the entity, in the order of the types",
    )
    parser.add_argument(
        "--entity-default",
        action="append_const",
        const="",
        dest="names",
        help="in place of a name: the default for brokers, users, clients or ips",
    )

    for option, entity_type in _NAME_OPTIONS.items():
        metavar = "ID" if entity_type in NODES else "NAME"
        help_text = f"short for --entity-type {entity_type} --entity-name {metavar}"
        parser.add_argument(f"--{option}", metavar=metavar, help=help_text)
    for option, entity_type in _DEFAULT_OPTIONS.items():
        help_text = f"short for --entity-type {entity_type} --entity-default"
        parser.add_argument(f"--{option}", action="store_const", const="", help=help_text)


def select_entities(parser: ToolParser, arguments: argparse.Namespace) -> dict[str, str | None]:
    """Return the selected entity name for each selected entity type. Exits on a usage error.

    An empty name selects the default entity, and ``None`` selects all entities of the type.
    """
    types, names = _collect_types_and_names(parser, arguments)
    if not types:
        parser.error(f"--entity-type is required: {', '.join(_ALL_TYPES)}")
    if len(types) > 1 and sorted(types) != [CLIENTS, USERS]:
        parser.error("give one entity, not several; only users and clients can be combined")
    if len(names) > len(types):
        if arguments.alter or types[0] in WITHOUT_CONFIGS:
            parser.error("give one --entity-name or --entity-default for each --entity-type")
        print_error(TOOL, "warning: only the first entity is described")

    entities = dict(zip_longest(types, names[: len(types)]))
    for entity_type, name in entities.items():
        _check_entity(parser, arguments, entity_type, name)
    _check_changes(parser, arguments)
    return entities


def _collect_types_and_names(parser: ToolParser, arguments: argparse.Namespace) -> tuple[list[str], list[str]]:
    """Return the entity types and the entity names, from the ``--entity`` options or from their short forms."""
    types = arguments.types or []
    names = arguments.names or []
    for option, entity_type in (_NAME_OPTIONS | _DEFAULT_OPTIONS).items():
        name = getattr(arguments, option.replace("-", "_"))
        if name is None:
            continue
        if arguments.types or arguments.names:
            parser.error(f"--{option} stands in place of the --entity options, and can't be combined with them")
        types.append(entity_type)
        names.append(name)
    return types, names


def _check_entity(parser: ToolParser, arguments: argparse.Namespace, entity_type: str, name: str | None) -> None:
    has_default_entity = entity_type in _DEFAULT_OPTIONS.values()
    if name is None:
        if arguments.alter or entity_type == LOGGERS:
            alternative = " or --entity-default" if has_default_entity else ""
            parser.error(f"{entity_type} need --entity-name{alternative}")
    elif not name:
        if not has_default_entity:
            parser.error(f"{entity_type} have no default entity")
    elif entity_type in NODES and not _is_node_id(name):
        parser.error(f"invalid node id {name!r}: expected an integer")
    elif entity_type == TOPICS and not _is_topic_name(name):
        parser.error(f"invalid topic name {name!r}: expected up to 249 ASCII letters, digits, '.', '_' or '-'")

    if entity_type in WITHOUT_CONFIGS and arguments.bootstrap_controller is not None:
        parser.error(f"{entity_type} require --bootstrap-server")


def _is_node_id(name: str) -> bool:
    return re.fullmatch(_NODE_ID_PATTERN, name) is not None and int(name) <= _MAX_NODE_ID


def _is_topic_name(name: str) -> bool:
    return name not in (".", "..") and re.fullmatch(TOPIC_NAME_PATTERN, name) is not None


def _check_changes(parser: ToolParser, arguments: argparse.Namespace) -> None:
    adds_inline = arguments.add_config is not None
    adds_from_file = arguments.add_config_file is not None
    has_changes = adds_inline or adds_from_file or bool(arguments.delete_config)
    if arguments.describe and has_changes:
        parser.error("--describe changes nothing; --add-config and --delete-config require --alter")
    if arguments.alter and not has_changes:
        parser.error("--alter needs --add-config, --add-config-file or --delete-config")
    if adds_inline and adds_from_file:
        parser.error("give --add-config or --add-config-file, not both")
