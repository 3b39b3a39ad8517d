"""The options that say which cluster a command means and how to reach it, beside Kafka's bootstrap options."""

from __future__ import annotations

import argparse
import re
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

_FALLBACK_OPTIONS = ("--bootstrap-server", "--bootstrap-controller", "--command-config", CONNECT_TO, EXPECT_CLUSTER_ID)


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
    add_connect_to(parser)
    add_expect_cluster_id(parser)


def add_connect_to(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(CONNECT_TO, metavar="ADVERTISED=LOCAL", action=_AppendMapping, default=[], help=CONNECT_TO_HELP)


def add_expect_cluster_id(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(EXPECT_CLUSTER_ID, metavar="ID", help=EXPECT_CLUSTER_ID_HELP)


def add_fallback(parser: argparse.ArgumentParser) -> None:
    """Add ``--fallback``. The parser's bootstrap options must be optional, and `apply_fallback` must follow."""
    parser.add_argument(
        FALLBACK,
        metavar="OPTION",
        action="append",
        default=[],
        help="makes the following connection option a default that explicit ones override; for generated commands",
    )


def format_option(name: str, value: str) -> tuple[str, ...]:
    """An option with its value. A separate argument that begins with a dash would be parsed as an option."""
    return (f"{name}={value}",) if value.startswith("-") else (name, value)


def format_as_fallback(arguments: Sequence[str]) -> tuple[str, ...]:
    """Mark connection options, each as `format_option` returns it, so that explicit ones override them.

    The options themselves stay as they are, since scripts also replace an address together with its option's name.
    """
    marked: list[str] = []
    for argument in arguments:
        if argument.startswith("-"):
            marked.append(FALLBACK)
        marked.append(argument)
    return tuple(marked)


def attach_values(arguments: Sequence[str]) -> list[str]:
    """Join our options with the values that argparse would take for options: a fallback, or an id with a dash."""
    attached: list[str] = []
    for argument in arguments:
        previous = attached[-1] if attached else ""
        is_in_fallback = re.fullmatch(f"{FALLBACK}(=--[a-z-]+)?", previous)
        is_cluster_id = previous == EXPECT_CLUSTER_ID and re.fullmatch(r"-\w[\w-]{20}", argument)
        if is_in_fallback or is_cluster_id:
            attached[-1] += f"={argument}"
        else:
            attached.append(argument)
    return attached


def apply_fallback(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    """Fill in the connection options that were not given. Exits on a usage error, or without a bootstrap option."""
    defaults: dict[str, str] = {}
    mappings: list[str] = []
    for entry in arguments.fallback:
        option, equals, value = entry.partition("=")
        if not equals or option not in _FALLBACK_OPTIONS:
            parser.error(f"{FALLBACK} must be followed by one of {', '.join(_FALLBACK_OPTIONS)}, and its value")
        if option == CONNECT_TO:
            mappings.append(value)
        else:
            defaults[option.removeprefix("--").replace("-", "_")] = value
    explicit_addresses: set[str] = set()
    for name in ("bootstrap_server", "bootstrap_controller"):
        if getattr(arguments, name) is not None:
            explicit_addresses = _split_addresses(getattr(arguments, name))
            # The credentials, mappings and id of one cluster must not be applied to another, such as its rehearsal.
            if explicit_addresses.isdisjoint(_split_addresses(defaults.get(name, ""))):
                return
    if getattr(arguments, "config", None) is not None:
        defaults.pop("command_config", None)
    for name, value in defaults.items():
        if getattr(arguments, name) is None:
            setattr(arguments, name, value)
    # A fallback never redirects an address that was given or mapped explicitly.
    settled = explicit_addresses.union(map(_get_advertised, arguments.connect_to))
    remaining = [mapping for mapping in mappings if _get_advertised(mapping) not in settled]
    arguments.connect_to = [*arguments.connect_to, *remaining]
    if (arguments.bootstrap_server is None) == (arguments.bootstrap_controller is None):
        parser.error("one of the arguments --bootstrap-server --bootstrap-controller is required")


def _split_addresses(text: str) -> set[str]:
    return {address.strip() for address in text.lower().split(",")}


def _get_advertised(mapping: str) -> str:
    return mapping.partition("=")[0].strip().lower()
