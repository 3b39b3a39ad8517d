"""Derives the configuration of ``--real-brokers`` from that of the mock.

A broker has the mock's broker listeners, under the same names, and an inter-broker listener.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import count, islice
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.protocol.addresses import Address
from mockcontroller.node.real_brokers.ignored_settings import warn_of_ignored_options, warn_of_ignored_properties
from mockcontroller.node.real_brokers.properties import OPTION, parse_property_option
from mockcontroller.node.real_brokers.security import (
    INTER_BROKER,
    authorize_brokers,
    build_authorizer_properties,
    build_client_properties,
    collect_scram_passwords,
    configure_client_security,
    configure_internal_security,
)
from mockcontroller.options.listener_config import LOCAL_HOSTS
from mockcontroller.options.node import ids_of
from mockcontroller.options.node_settings import Settings
from mockcontroller.real_kafka.quorum_member import choose_heartbeat_interval_ms, size_internal_topics

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import NodeConfig

FETCH_SESSION_SLOTS = "max.incremental.fetch.session.cache.slots"
_REGISTRATION_TIMEOUT_MS = 60_000
"""Kafka's default."""
_INT32_MAX = 2**31 - 1
CLEANER_BUFFER_BYTES = 16 * 2**20
"""The size of the log cleaner's buffer, for which Kafka's default is 128 MiB."""


class BrokerAddresses(NamedTuple):
    """The addresses of one listener of a broker."""

    bound: Address
    advertised: Address


class BrokerSettings(NamedTuple):
    """The settings in which one broker can differ from the others, and which a restart can change."""

    version: str
    properties: Settings
    """Its own server properties, which take precedence over the shared ones."""


class RealBrokerConfig(NamedTuple):
    """The configuration of the real brokers of a cluster."""

    version: str
    """The Kafka version on which the brokers first start."""
    node_ids: tuple[int, ...]
    properties: Settings
    """The shared server properties, without the addresses of the listeners."""
    scram_passwords: Mapping[int, Settings]
    """The SCRAM passwords, by mechanism and then by user."""
    client_properties: Mapping[str, str] = MappingProxyType({})
    """The client settings that connect to the inter-broker listener as a broker does."""
    hosts: Mapping[str, str] = MappingProxyType({})
    """The host that each listener binds, by listener name."""
    proxies: tuple[ListenerConfig, ...] = ()
    """The listeners of ``--proxy-brokers``, which clients use instead of the brokers' own."""
    settings_by_id: Mapping[int, BrokerSettings] = MappingProxyType({})
    """The settings with which each broker last started."""

    def replace_settings(self, node_id: int, settings: BrokerSettings) -> RealBrokerConfig:
        """Return the configuration with these settings for that broker."""
        return self._replace(settings_by_id={**self.settings_by_id, node_id: settings})

    def merge_properties(self, node_id: int) -> Settings:
        """Return the shared properties together with that broker's own."""
        return Settings(self.properties | self.settings_by_id[node_id].properties)

    def build_properties(self, node_id: int, fixed: Mapping[str, BrokerAddresses]) -> Settings:
        """Build the properties of one broker, given the addresses of some of its listeners by name.

        Each other listener binds any free port, and registers that port.
        """
        bound_listeners = []
        advertised_listeners = []
        for name, host in self.hosts.items():
            any_port = Address(host, port=0)
            addresses = fixed.get(name, BrokerAddresses(bound=any_port, advertised=any_port))
            bound_listeners.append(f"{name}://{addresses.bound}")
            advertised_listeners.append(f"{name}://{addresses.advertised}")

        properties = self.merge_properties(node_id)
        properties["listeners"] = ",".join(bound_listeners)
        properties["advertised.listeners"] = ",".join(advertised_listeners)
        return properties


def add_real_brokers(plan: Plan, number: int, entries: str | Iterable[str], *, proxied: bool = False) -> Plan:
    """Return the plan with ``number`` real brokers.

    ``entries`` are the values of ``--real-broker-property``, and ``proxied`` is ``--proxy-brokers``. Raises
    `OptionError` if the brokers could not join the cluster.

    With SASL, this also adds the brokers' user to the security settings that both plans share.
    """
    controller_listener = plan.listeners[0]
    node = plan.nodes[0]
    _check_is_local(controller_listener)
    # These keep the configured addresses, which the plan gives up below if proxies bind them.
    client_listeners = [listener for listener in plan.listeners if listener.kind == "broker"]
    listeners = [*client_listeners, controller_listener._replace(name=INTER_BROKER)]

    properties = configure_internal_security(plan)
    if proxied:
        plan = _free_addresses_for_proxies(plan)
        # An incremental Fetch omits partitions, which a test may look for in the history. The user can override this.
        properties[FETCH_SESSION_SLOTS] = "0"
    for listener in client_listeners:
        properties |= configure_client_security(plan, listener)
    scram_passwords = collect_scram_passwords(plan, client_listeners)

    if node.authorizer is not None:
        authorizer = authorize_brokers(
            node.authorizer, controller_listener, plan.security.access.get(controller_listener.name)
        )
        plan = plan._replace(nodes=tuple(member._replace(authorizer=authorizer) for member in plan.nodes))
        properties |= build_authorizer_properties(authorizer)

    properties |= _build_general_properties(node, [controller_listener, *listeners], broker_count=number)
    racks = {member.values["broker_rack"] for member in plan.nodes}
    if len(racks) == 1 and node.values["broker_rack"]:
        properties["broker.rack"] = node.values["broker_rack"]
    user_properties = parse_property_option(entries)
    properties |= user_properties.shared

    # The user's node.id is the lowest id of the brokers, and not a property that they share.
    lowest_id_text = properties.pop("node.id", "") or "1"
    lowest_id = ids_of(lowest_id_text, f"{OPTION} node.id")[0]
    node_ids = _choose_node_ids(plan, lowest_id, broker_count=number)
    for node_id in user_properties.by_broker:
        if node_id not in node_ids:
            raise OptionError(f"{OPTION}: there is no broker {node_id}; the ids are {', '.join(map(str, node_ids))}")

    # Brokers of the oldest release support every metadata.version that the controllers can finalize.
    version = min((member.facts.full for member in plan.nodes), key=parse_version)
    config = RealBrokerConfig(
        version=version,
        node_ids=node_ids,
        properties=properties,
        scram_passwords=scram_passwords,
        client_properties=build_client_properties(controller_listener.protocol, properties),
        hosts={listener.name: _choose_host(listener) for listener in listeners},
        proxies=tuple(client_listeners) if proxied else (),
        settings_by_id={
            node_id: BrokerSettings(version, user_properties.by_broker.get(node_id, Settings())) for node_id in node_ids
        },
    )
    plan = plan._replace(real_brokers=config)

    warn_of_ignored_options(plan, proxied=proxied)
    warn_of_ignored_properties(node, user_properties.shared, prefix=f"{OPTION} ")
    for node_id, own_properties in user_properties.by_broker.items():
        warn_of_ignored_properties(node, own_properties, prefix=f"{OPTION} {node_id}:")
    return plan


def _check_is_local(controller_listener: ListenerConfig) -> None:
    """Raise `OptionError` if the controller listener may advertise another machine."""
    if controller_listener.advertised.host not in (controller_listener.listen.host, *LOCAL_HOSTS):
        raise OptionError(
            f"--real-brokers: the brokers would connect to {controller_listener.advertised.host}, which may be another "
            "machine; add --advertise 127.0.0.1:0"
        )


def _build_general_properties(
    node: NodeConfig, listeners: Iterable[ListenerConfig], *, broker_count: int
) -> dict[str, str]:
    """Build the properties for internal topics, listener protocols, heartbeats and topic defaults."""
    session_ms = node.values["broker_session_timeout_ms"]
    heartbeat_ms = choose_heartbeat_interval_ms(session_ms)
    return {
        **size_internal_topics(broker_count),
        "inter.broker.listener.name": INTER_BROKER,
        "listener.security.protocol.map": ",".join(f"{listener.name}:{listener.protocol}" for listener in listeners),
        # This is also the timeout of a heartbeat, so a shorter interval would let a slow controller fence the broker.
        "broker.heartbeat.interval.ms": str(heartbeat_ms),
        # A restarted broker can register only once its old session has expired.
        "initial.broker.registration.timeout.ms": str(min(_REGISTRATION_TIMEOUT_MS + session_ms, _INT32_MAX)),
        "num.partitions": str(node.values["num_partitions"]),
        "default.replication.factor": str(node.values["default_replication_factor"]),
        "log.cleaner.dedupe.buffer.size": str(CLEANER_BUFFER_BYTES),
        **dict(node.configs.properties),
    }


def _choose_node_ids(plan: Plan, lowest_id: int, *, broker_count: int) -> tuple[int, ...]:
    """Return the first ids from ``lowest_id`` on that no controller, voter or stale registration uses."""
    used_ids = {registration.node_id for registration in plan.nodes[0].registrations}
    for node in plan.nodes:
        used_ids |= {node.node_id, *node.voters, *node.static_voters}
    free_ids = (node_id for node_id in count(lowest_id) if node_id not in used_ids)
    return tuple(islice(free_ids, broker_count))


def _choose_host(listener: ListenerConfig) -> str:
    # The name localhost is kept, because the listener's certificate may not cover the IP address.
    return "localhost" if listener.advertised.host == "localhost" else "127.0.0.1"


def _free_addresses_for_proxies(plan: Plan) -> Plan:
    """Move the mock's own broker listeners to free ports, so that the proxies can bind the configured addresses.

    The mock needs its listeners only until the real brokers take over the partitions of ``--topic``. Raises
    `OptionError` for a TLS listener.
    """
    listeners = []
    for listener in plan.listeners:
        if listener.kind == "broker":
            if listener.protocol.endswith("SSL"):
                raise OptionError(
                    f"--proxy-brokers: listener {listener.name} uses {listener.protocol}, and the proxy cannot read "
                    "TLS; use PLAINTEXT or SASL_PLAINTEXT"
                )
            listener = listener._replace(listen=Address("127.0.0.1", port=0), advertise=None)
        listeners.append(listener)
    return plan._replace(listeners=tuple(listeners))
