"""The options that identify a command's cluster and say how to reach it.

``--fallback OPTION VALUE`` makes a connection option a default. Generated commands use it, so that a user can override
their connection options by adding explicit ones.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence

CONNECT_TO = "--connect-to"
EXPECT_CLUSTER_ID = "--expect-cluster-id"
FALLBACK = "--fallback"

CONNECT_TO_HELP = (
    "dial LOCAL instead of the address ADVERTISED, both as HOST:PORT; TLS still verifies the advertised name; may be "
    "repeated"
)
EXPECT_CLUSTER_ID_HELP = "fail unless the cluster has this id"

_ADDRESSES = "HOST:PORT,..."

_FALLBACK_OPTIONS = ("--bootstrap-server", "--bootstrap-controller", "--command-config", CONNECT_TO, EXPECT_CLUSTER_ID)

_DASHED_CLUSTER_ID = r"-\w[\w-]{20}"
"""A cluster id is 22 characters of URL-safe base64, so it may begin with a dash."""

_INCOMPLETE_FALLBACK = f"{FALLBACK}(=--[a-z-]+)?"
"""``--fallback`` alone, or joined to an option whose value has yet to follow."""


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
    parser: argparse.ArgumentParser, *, short_names: bool = True, fallback: bool = False
) -> argparse._ActionsContainer:
    """Add ``--bootstrap-server/-b`` and ``--bootstrap-controller/-C``, and the other connection options.

    Exactly one of the two must be given. With ``fallback``, ``apply_fallback`` checks that instead of argparse.

    Returns their mutually exclusive group, to which the caller may add further alternatives.
    """
    add_connection_options(parser)
    if fallback:
        add_fallback(parser)
    return add_bootstrap_addresses(parser, short_names=short_names, required=not fallback)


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
    """Return the command-line arguments for an option with its value."""
    # A separate argument that begins with a dash would be parsed as an option.
    if value.startswith("-"):
        return (f"{name}={value}",)
    return (name, value)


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


def format_as_fallback(arguments: Sequence[str]) -> tuple[str, ...]:
    """Put ``--fallback`` before each connection option, so that an explicit option overrides it.

    Each option must be in the form that `format_option` returns. The options themselves are not changed, since scripts
    search for an option's name together with its address in order to replace both.
    """
    marked: list[str] = []
    for argument in arguments:
        if argument.startswith("-"):
            marked.append(FALLBACK)
        marked.append(argument)
    return tuple(marked)


def attach_values(arguments: Sequence[str]) -> list[str]:
    """Join options to the values that argparse would mistake for options, using ``=``.

    These values are the option after ``--fallback`` with its own value, and a cluster id that begins with a dash.
    """
    attached: list[str] = []
    for argument in arguments:
        previous = attached[-1] if attached else ""
        is_in_fallback = re.fullmatch(_INCOMPLETE_FALLBACK, previous)
        is_cluster_id = previous == EXPECT_CLUSTER_ID and re.fullmatch(_DASHED_CLUSTER_ID, argument)
        if is_in_fallback or is_cluster_id:
            attached[-1] += f"={argument}"
        else:
            attached.append(argument)
    return attached


def apply_fallback(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    """Fill in the connection options that were not given from their ``--fallback`` values.

    All fallbacks are ignored if an explicit bootstrap option shares no address with its fallback. Exits with a usage
    error for an invalid fallback, or unless exactly one bootstrap option results.
    """
    defaults, fallback_mappings = _parse_fallback(parser, arguments.fallback)

    explicit_addresses: set[str] = set()
    for name in ("bootstrap_server", "bootstrap_controller"):
        if getattr(arguments, name) is not None:
            explicit_addresses = _split_addresses(getattr(arguments, name))
            fallback_addresses = _split_addresses(defaults.get(name, ""))
            # The credentials, mappings and id of one cluster must not be applied to another.
            if explicit_addresses.isdisjoint(fallback_addresses):
                return

    _apply_defaults(arguments, defaults)
    _add_fallback_mappings(arguments, fallback_mappings, explicit_addresses)
    _require_one_bootstrap_option(parser, arguments)


def _apply_defaults(arguments: argparse.Namespace, defaults: dict[str, str]) -> None:
    has_deprecated_config = getattr(arguments, "config", None) is not None
    for name, value in defaults.items():
        # --config is the deprecated name of --command-config, and giving both is an error.
        if name == "command_config" and has_deprecated_config:
            continue
        if getattr(arguments, name) is None:
            setattr(arguments, name, value)


def _add_fallback_mappings(
    arguments: argparse.Namespace, fallback_mappings: Sequence[str], explicit_bootstrap_addresses: set[str]
) -> None:
    """Add the fallback ``--connect-to`` mappings, except for addresses that were given or mapped explicitly."""
    mapped_addresses = {_get_advertised_address(mapping) for mapping in arguments.connect_to}
    explicit_addresses = explicit_bootstrap_addresses | mapped_addresses
    mappings = [mapping for mapping in fallback_mappings if _get_advertised_address(mapping) not in explicit_addresses]
    arguments.connect_to = [*arguments.connect_to, *mappings]


def _require_one_bootstrap_option(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> None:
    has_server = arguments.bootstrap_server is not None
    has_controller = arguments.bootstrap_controller is not None
    if has_server == has_controller:
        parser.error("one of the arguments --bootstrap-server --bootstrap-controller is required")


def _parse_fallback(parser: argparse.ArgumentParser, entries: Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Return the fallback values by attribute name, and separately the ``--connect-to`` mappings, which may repeat."""
    defaults: dict[str, str] = {}
    mappings: list[str] = []
    for entry in entries:
        option, equals, value = entry.partition("=")
        if not equals or option not in _FALLBACK_OPTIONS:
            parser.error(f"{FALLBACK} must be followed by one of {', '.join(_FALLBACK_OPTIONS)}, and its value")
        if option == CONNECT_TO:
            mappings.append(value)
        else:
            attribute = option.removeprefix("--").replace("-", "_")
            defaults[attribute] = value
    return defaults, mappings


def _split_addresses(text: str) -> set[str]:
    return {address.strip() for address in text.lower().split(",")}


def _get_advertised_address(mapping: str) -> str:
    advertised, _, _ = mapping.partition("=")
    return advertised.strip().lower()
