"""The options that identify a command's cluster and say how to reach it."""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence

from kafkaproto.common.command_options import CONNECT_TO, EXPECT_CLUSTER_ID, format_option

CONNECT_TO_HELP = (
    "dial LOCAL instead of the address ADVERTISED, both as HOST:PORT; TLS still verifies the advertised name; may be "
    "repeated"
)
EXPECT_CLUSTER_ID_HELP = "fail unless the cluster has this id"

_ADDRESSES = "HOST:PORT,..."

_DASHED_CLUSTER_ID = r"-\w[\w-]{20}"
"""A cluster id is 22 characters of URL-safe base64, so it may begin with a dash."""


class _AppendMapping(argparse.Action):
    """Appends a ``--connect-to`` mapping, after validating it together with the earlier ones."""

    def __call__(
        self, parser: argparse.ArgumentParser, namespace: argparse.Namespace, value: object, option: str | None = None
    ) -> None:
        from kafkaproto.protocol.addresses import AddressMap

        entries = [*getattr(namespace, self.dest), value]
        try:
            AddressMap.parse(entries)
        except ValueError as error:
            raise argparse.ArgumentError(self, str(error)) from None
        setattr(namespace, self.dest, entries)


def add_bootstrap(
    parser: argparse.ArgumentParser, *, short_names: bool = True, required: bool = True
) -> argparse._ActionsContainer:
    """Add ``--bootstrap-server/-b`` and ``--bootstrap-controller/-C``, and the other connection options.

    At most one of the two may be given, and with ``required`` exactly one.

    Returns their mutually exclusive group, to which the caller may add further alternatives.
    """
    add_connection_options(parser)
    return add_bootstrap_addresses(parser, short_names=short_names, required=required)


def add_bootstrap_addresses(
    parser: argparse._ActionsContainer, *, short_names: bool = True, required: bool = True
) -> argparse._ActionsContainer:
    """Add only the two bootstrap options, and return their mutually exclusive group."""
    server_names = ["--bootstrap-server"]
    controller_names = ["--bootstrap-controller"]
    if short_names:
        server_names.append("-b")
        controller_names.append("-C")

    group = parser.add_mutually_exclusive_group(required=required)
    group.add_argument(*server_names, metavar=_ADDRESSES, help="brokers to connect to first")
    group.add_argument(*controller_names, metavar=_ADDRESSES, help="controllers to connect to first")
    return group


def add_command_config(parser: argparse._ActionsContainer, *, deprecated: bool = False) -> None:
    """Add ``--command-config/-c``. With ``deprecated``, also add ``--config``, its name in older releases."""
    parser.add_argument("--command-config", "-c", metavar="FILE", help="client properties file")
    if deprecated:
        parser.add_argument("--config", metavar="FILE", help="deprecated name of --command-config")


def add_connection_options(parser: argparse._ActionsContainer) -> None:
    """Add ``--connect-to`` and ``--expect-cluster-id``."""
    add_connect_to(parser)
    add_expect_cluster_id(parser)


def add_connect_to(parser: argparse._ActionsContainer) -> None:
    """Add ``--connect-to``, which may be repeated."""
    parser.add_argument(CONNECT_TO, metavar="ADVERTISED=LOCAL", action=_AppendMapping, default=[], help=CONNECT_TO_HELP)


def add_expect_cluster_id(parser: argparse._ActionsContainer) -> None:
    """Add ``--expect-cluster-id``."""
    parser.add_argument(EXPECT_CLUSTER_ID, metavar="ID", help=EXPECT_CLUSTER_ID_HELP)


def format_connection_options(arguments: argparse.Namespace) -> list[str]:
    """Return the arguments by which another command reaches the same cluster as the one with these ``arguments``."""
    values = [
        ("--bootstrap-server", arguments.bootstrap_server),
        ("--bootstrap-controller", arguments.bootstrap_controller),
        ("--command-config", arguments.command_config),
        *((CONNECT_TO, mapping) for mapping in arguments.connect_to),
        (EXPECT_CLUSTER_ID, arguments.expect_cluster_id),
    ]
    return [argument for name, value in values if value is not None for argument in format_option(name, value)]


def attach_cluster_id(arguments: Sequence[str]) -> list[str]:
    """Join ``--expect-cluster-id`` by ``=`` to an id that begins with a dash, which argparse takes for an option."""
    attached: list[str] = []
    for argument in arguments:
        if attached[-1:] == [EXPECT_CLUSTER_ID] and re.fullmatch(_DASHED_CLUSTER_ID, argument):
            attached[-1] += f"={argument}"
        else:
            attached.append(argument)
    return attached
