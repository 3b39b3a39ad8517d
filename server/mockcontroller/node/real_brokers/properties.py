"""Parses the server properties that a user gives real brokers. A value may be a secret, so no error contains one."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kafkaproto.common.command_options import OptionError
from mockcontroller.options.node_settings import Settings
from mockcontroller.real_kafka.quorum_member import MANAGED_PROPERTIES

OPTION = "--real-broker-property"
BROKER_ID_PREFIX = re.compile(r"^([0-9]{1,10})\s*:\s*")


class UserProperties(NamedTuple):
    """The values of ``--real-broker-property``."""

    shared: Settings
    by_broker: Mapping[int, Settings]


def parse_property_option(entries: str | Iterable[str]) -> UserProperties:
    """Parse entries of the form ``[ID:]NAME=VALUE``. Raises `OptionError`."""
    if isinstance(entries, str):
        entries = [entries]
    shared = Settings()
    by_broker: dict[int, Settings] = {}
    for entry in entries:
        key, equals, value = (part.strip() for part in entry.partition("="))
        # Only a number is an id, since the name of a plugin's property may have a colon too.
        prefix = BROKER_ID_PREFIX.match(key)
        name = key if prefix is None else key[prefix.end() :]
        if not name or not equals:
            raise OptionError(f"{OPTION}: expected NAME=VALUE or ID:NAME=VALUE")
        is_lowest_id = name == "node.id" and prefix is None
        if not is_lowest_id:
            _check_is_settable(name, subject=f"{OPTION} {key}")
        properties = shared if prefix is None else by_broker.setdefault(int(prefix[1]), Settings())
        properties[name] = value
    return UserProperties(shared, by_broker)


def check_settable(names: Iterable[str]) -> None:
    """Raise `OptionError` if a restart cannot change one of these properties of a real broker."""
    for name in names:
        _check_is_settable(name, subject=f"properties: {name}")


def _check_is_settable(name: str, *, subject: str) -> None:
    if MANAGED_PROPERTIES.fullmatch(name):
        raise OptionError(f"{subject}: the mock sets ids, roles, listeners, quorum and directories")
