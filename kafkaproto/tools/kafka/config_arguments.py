"""The options of ``kafka-configs``, and the entities that they select."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Sequence
from itertools import zip_longest
from typing import Any

from kafkaproto.tools.arguments import ToolParser, add_bootstrap
from kafkaproto.tools.runner import print_error

TOOL = "kafka-configs"
TOPICS, BROKERS, LOGGERS, METRICS, GROUPS = "topics", "brokers", "broker-loggers", "client-metrics", "groups"
USERS, CLIENTS, IPS = "users", "clients", "ips"
ENTITY_TYPES = (TOPICS, BROKERS, LOGGERS, METRICS, GROUPS)
WITHOUT_CONFIGS = (USERS, CLIENTS, IPS)
"""The types that have quotas and credentials instead."""
NODES = (BROKERS, LOGGERS)
"""The types whose entities are named by a node id."""

# In Kafka's order, which decides the entity that the line after --alter names.
_NAME_OPTIONS = {
    "topic": TOPICS, "client": CLIENTS, "user": USERS, "broker": BROKERS, "broker-logger": LOGGERS, "ip": IPS,
    "client-metrics": METRICS, "group": GROUPS,
}  # fmt: skip
_DEFAULT_OPTIONS = {"client-defaults": CLIENTS, "user-defaults": USERS, "broker-defaults": BROKERS, "ip-defaults": IPS}


class _StoreOnce(argparse.Action):
    def __call__(self, _: Any, namespace: argparse.Namespace, value: Any, option: str | None = None) -> None:
        if getattr(namespace, self.dest) is not None:
            raise argparse.ArgumentError(self, "may be given only once")
        setattr(namespace, self.dest, value)


class _Parser(ToolParser):
    def version(self) -> str:
        """The Kafka release, as Kafka's tool prints it."""
        from kafkaproto.schema.directories import BUNDLED_RELEASE

        return BUNDLED_RELEASE

    def parse_known_args(self, args: Sequence[str] | None = None, namespace: Any = None) -> Any:  # type: ignore[override]
        """As in Kafka's tool, a long option may have one dash, and a value may begin with one."""
        actions = self._option_string_actions
        normalized: list[str] = []
        for argument in sys.argv[1:] if args is None else args:
            previous = actions.get(normalized[-1]) if normalized else None
            if previous is not None and previous.nargs is None and re.match("-[^-]", argument):
                normalized[-1] += f"={argument}"
            else:
                single_dash = argument.startswith("-") and f"-{argument.partition('=')[0]}" in actions
                normalized.append(f"-{argument}" if single_dash else argument)
        return super().parse_known_args(normalized, namespace)


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = _Parser(prog=TOOL, description="Shows and changes configs, logger levels, quotas and SCRAM credentials.")
    parser.register("action", None, _StoreOnce)
    add_bootstrap(parser, short_names=False, fallback=True)
    parser.add_argument("--command-config", metavar="FILE", help="client properties file")
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--alter", action="store_true", help="change configs")
    action.add_argument("--describe", action="store_true", help="show configs")
    parser.add_argument("--all", action="store_true", help="show static configs and defaults too")
    parser.add_argument("--entity-type", choices=(*ENTITY_TYPES, *WITHOUT_CONFIGS), action="append", dest="types",
                        help="type of the entity; users and clients may be combined")  # fmt: skip
    parser.add_argument("--entity-name", metavar="NAME", action="append", dest="names",
                        help="name or id of the entity, in the order of the types")  # fmt: skip
    parser.add_argument("--entity-default", action="append_const", const="", dest="names",
                        help="in place of a name: the default for brokers, users, clients or ips")  # fmt: skip
    for option, kind in _NAME_OPTIONS.items():
        name = "ID" if kind in NODES else "NAME"
        parser.add_argument(f"--{option}", metavar=name, help=f"short for --entity-type {kind} --entity-name {name}")
    for option, kind in _DEFAULT_OPTIONS.items():
        text = f"short for --entity-type {kind} --entity-default"
        parser.add_argument(f"--{option}", action="store_const", const="", help=text)
    parser.add_argument("--add-config", metavar="NAME=VALUE,...",
                        help="configs to set; put values with commas in brackets: a=1,b=[x,y] or "
                        "SCRAM-SHA-512=[iterations=8192,password=TEXT]")  # fmt: skip
    parser.add_argument("--add-config-file", metavar="FILE", help="properties file with configs to set")
    parser.add_argument("--delete-config", metavar="NAME,...", action="append", help="configs to delete; repeatable")
    return parser


def select_entities(parser: ToolParser, arguments: argparse.Namespace) -> dict[str, str | None]:
    """The selected name of each entity type: empty for the default, ``None`` for all. Exits on a usage error."""
    types, names = arguments.types or [], arguments.names or []
    for option, kind in (_NAME_OPTIONS | _DEFAULT_OPTIONS).items():
        if (name := getattr(arguments, option.replace("-", "_"))) is not None:
            if arguments.types or arguments.names:
                parser.error(f"--{option} stands in place of the --entity options, and can't be combined with them")
            types.append(kind)
            names.append(name)
    if not types:
        parser.error(f"--entity-type is required: {', '.join((*ENTITY_TYPES, *WITHOUT_CONFIGS))}")
    if len(types) > 1 and sorted(types) != [CLIENTS, USERS]:
        parser.error("give one entity, not several; only users and clients can be combined")
    if len(names) > len(types):
        if arguments.alter or types[0] in WITHOUT_CONFIGS:
            parser.error("give one --entity-name or --entity-default for each --entity-type")
        print_error(TOOL, "warning: only the first entity is described")
    entities = dict(zip_longest(types, names[: len(types)]))
    for kind, name in entities.items():
        if name is None and (arguments.alter or kind == LOGGERS):
            parser.error(f"{kind} need --entity-name" + (" or --entity-default" * (kind in _DEFAULT_OPTIONS.values())))
        if name == "" and kind not in _DEFAULT_OPTIONS.values():
            parser.error(f"{kind} have no default entity")
        if name and kind in NODES and not (re.fullmatch("[0-9]{1,10}", name) and int(name) < 2**31):
            parser.error(f"invalid node id {name!r}: expected an integer")
        if name and kind == TOPICS and (name in (".", "..") or not re.fullmatch(r"[A-Za-z0-9._-]{1,249}", name)):
            parser.error(f"invalid topic name {name!r}: expected up to 249 ASCII letters, digits, '.', '_' or '-'")
        if kind in WITHOUT_CONFIGS and arguments.bootstrap_controller is not None:
            parser.error(f"{kind} require --bootstrap-server")
    _check_changes(parser, arguments)
    return entities


def _check_changes(parser: ToolParser, arguments: argparse.Namespace) -> None:
    additions = sum(option is not None for option in (arguments.add_config, arguments.add_config_file))
    changes = additions or arguments.delete_config
    if arguments.describe and changes:
        parser.error("--describe changes nothing; --add-config and --delete-config require --alter")
    if arguments.alter and not changes:
        parser.error("--alter needs --add-config, --add-config-file or --delete-config")
    if additions > 1:
        parser.error("give --add-config or --add-config-file, not both")
