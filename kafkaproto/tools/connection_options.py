"""The options that say which cluster a command means and how to reach it, beside Kafka's bootstrap options."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from typing import Any

CONNECT_TO = "--connect-to"
EXPECT_CLUSTER_ID = "--expect-cluster-id"
FALLBACK = "--fallback"

CONNECT_TO_HELP = (
    "dial LOCAL instead of the address ADVERTISED, both as HOST:PORT; TLS still verifies the advertised name; may be "
    "repeated"
)
EXPECT_CLUSTER_ID_HELP = "fail unless the cluster has this id"

_BOOTSTRAP = ("bootstrap-server", "bootstrap-controller")
_FALLBACK_NAMES = (*_BOOTSTRAP, "command-config", "connect-to", "expect-cluster-id")


class _AppendMapping(argparse.Action):
    def __call__(self, _: Any, namespace: argparse.Namespace, value: Any, option: str | None = None) -> None:
        from kafkaproto.protocol.addresses import AddressMap

        entries = [*getattr(namespace, self.dest), value]
        try:
            AddressMap.parse(entries)
        except ValueError as error:
            raise argparse.ArgumentError(self, str(error)) from None
        setattr(namespace, self.dest, entries)


def add_connection_options(parser: argparse.ArgumentParser) -> None:
    """Add ``--connect-to`` and ``--expect-cluster-id``."""
    parser.add_argument(CONNECT_TO, metavar="ADVERTISED=LOCAL", action=_AppendMapping, default=[], help=CONNECT_TO_HELP)
    add_expect_cluster_id(parser)


def add_expect_cluster_id(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(EXPECT_CLUSTER_ID, metavar="ID", help=EXPECT_CLUSTER_ID_HELP)


def add_fallback(parser: argparse.ArgumentParser) -> None:
    """Add ``--fallback``. The parser's bootstrap options must be optional, and `apply_fallback` must follow."""
    parser.add_argument(
        FALLBACK,
        metavar="OPTION=VALUE",
        action="append",
        default=[],
        help="a connection option that applies unless a bootstrap option names other nodes; for generated commands",
    )


def format_option(name: str, value: str) -> tuple[str, ...]:
    """An option with its value. A separate argument that begins with a dash would be parsed as an option."""
    return (f"{name}={value}",) if value.startswith("-") else (name, value)


def format_as_fallback(arguments: Sequence[str]) -> tuple[str, ...]:
    """Rewrite connection options, each as `format_option` returns it, so that explicit ones override them."""
    fallback: list[str] = []
    remaining = iter(arguments)
    for option in remaining:
        assignment = option if "=" in option else f"{option}={next(remaining)}"
        fallback += [FALLBACK, assignment.removeprefix("--")]
    return tuple(fallback)


def apply_fallback(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    """Fill in the connection options that were not given. Exits on a usage error, or without a bootstrap option."""
    fallback: dict[str, list[str]] = {}
    for entry in arguments.fallback:
        name, equals, value = entry.partition("=")
        if not equals or name not in _FALLBACK_NAMES:
            parser.error(f"{FALLBACK}: expected OPTION=VALUE with one of {', '.join(_FALLBACK_NAMES)}")
        fallback.setdefault(name, []).append(value)
    explicit = {name: getattr(arguments, _to_dest(name)) for name in _FALLBACK_NAMES}
    if getattr(arguments, "config", None) is not None:
        explicit["command-config"] = arguments.config
    for name in _BOOTSTRAP:
        # The credentials, mappings and id of one cluster must not be applied to another, such as its rehearsal.
        if explicit[name] is not None and not _is_subset(explicit[name], fallback.get(name, [])):
            return
    for name, values in fallback.items():
        if explicit[name] in (None, []):
            setattr(arguments, _to_dest(name), values if name == "connect-to" else values[-1])
    if (arguments.bootstrap_server is None) == (arguments.bootstrap_controller is None):
        parser.error("one of the arguments --bootstrap-server --bootstrap-controller is required")


def _is_subset(addresses: str, lists: Sequence[str]) -> bool:
    return set(addresses.split(",")) <= set(",".join(lists).split(","))


def _to_dest(name: str) -> str:
    return name.replace("-", "_")
