"""Validates what changes while a real node is down: its release and its properties."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.node_listeners import split_list
from kafkaproto.protocol.addresses import Address
from mockcontroller.node.real_nodes.properties import BOOTSTRAP_SERVERS, is_passed_on
from mockcontroller.options.mock_only import MockOnly
from mockcontroller.options.node_settings import Settings, shapes_listeners
from mockcontroller.options.property_names import VOTERS

if TYPE_CHECKING:
    from mockcontroller.node.real_nodes.addresses import NodeAddresses


def split_changes(
    changes: Mapping[str, str | None], own_properties: Mapping[str, str], addresses: NodeAddresses
) -> tuple[dict[str, str | None], Settings]:
    """Return the changes that follow the mock's rules, and the node's own properties after the other changes.

    Raises `OptionError` or ``MockOnlyError``.
    """
    if any(map(shapes_listeners, changes)):
        raise MockOnly.CHANGED_LISTENERS.build_error()
    _check_addresses(BOOTSTRAP_SERVERS, split_list(changes.get(BOOTSTRAP_SERVERS) or ""), addresses)
    voters = split_list(changes.get(VOTERS) or "")
    _check_addresses(VOTERS, [voter.partition("@")[2] for voter in voters if "@" in voter], addresses)

    passed = {name: text for name, text in changes.items() if is_passed_on(name) or name == BOOTSTRAP_SERVERS}
    remaining = {name: text for name, text in changes.items() if name not in passed}
    merged = {**own_properties, **passed}
    return remaining, Settings({name: text for name, text in merged.items() if text is not None})


def _check_addresses(name: str, texts: list[str], addresses: NodeAddresses) -> None:
    for text in texts:
        try:
            address = Address.parse(text)
        except ValueError as error:
            raise OptionError(f"properties: {name}: {error}") from None
        if not addresses.is_own(address):
            raise MockOnly.OTHER_ADDRESS.build_error()
