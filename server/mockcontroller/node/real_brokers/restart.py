"""Validates what changes while a real broker is down: its port, disk, properties and release."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.protocol.releases import release_facts, release_of
from mockcontroller.node.real_brokers.config import BrokerSettings, RealBrokerConfig
from mockcontroller.node.real_brokers.ignored_settings import warn_of_ignored_properties
from mockcontroller.node.real_brokers.properties import check_settable
from mockcontroller.node.release_change import check_finalized_levels
from mockcontroller.options.node import parse_known_release
from mockcontroller.options.node_settings import Settings

if TYPE_CHECKING:
    from mockcontroller.node.real_brokers.host import BrokerHost


class BrokerChanges(NamedTuple):
    """The changes of one restart."""

    new_port: bool = False
    new_log_directory: bool = False
    properties: Mapping[str, str | None] = MappingProxyType({})
    """New values of the broker's own properties. ``None`` removes one."""
    version: str | None = None

    @classmethod
    def parse(
        cls, *, new_port: bool, new_log_directory: bool, properties: Mapping[str, str | None], release: str | None
    ) -> BrokerChanges:
        """Build the changes from the arguments of ``start``. Raises `OptionError`."""
        if type(new_port) is not bool:
            raise OptionError(f"new_port: expected a boolean, not {new_port!r}")
        check_settable(properties)
        return cls(
            new_port=new_port,
            new_log_directory=new_log_directory,
            properties=properties,
            version=None if release is None else choose_version(release),
        )


def choose_version(text: str) -> str:
    """Return a full version as it is, and for a release such as 4.2 the version that ``--release`` would run."""
    release = parse_known_release(text, "release")
    version = release_facts(release).full if text.strip() == release else text.strip()
    try:
        parse_version(version)
    except ValueError as error:
        raise OptionError(f"release: {error}") from None
    return version


def change_settings(
    cluster: BrokerHost, config: RealBrokerConfig, node_id: int, changes: BrokerChanges
) -> BrokerSettings:
    """Return the broker's settings after the changes. Raises `ClusterStateError` if they do not fit the cluster."""
    old = config.settings_by_id[node_id]
    if changes.version is not None:
        check_finalized_levels(node_id, release_of(changes.version), cluster.state.committed.features)
    merged = {**old.properties, **changes.properties}
    properties = Settings({name: value for name, value in merged.items() if value is not None})
    settings = BrokerSettings(changes.version or old.version, properties)

    if changes.properties:
        new_values = {name: value for name, value in properties.items() if name in changes.properties}
        warn_of_ignored_properties(cluster.plan.nodes[0], new_values, prefix="the property ")
    return settings
