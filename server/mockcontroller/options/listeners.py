"""Derives the listeners of a node, and their addresses, from the mock's options.

``--listen`` and ``--broker-listen`` change only the address of the first listener of their kind, or of the one named in
``NAME://HOST:PORT``. A listener that ``--config`` lacks is secured like the file's first secured listener. One that
binds all interfaces and has no advertised host advertises loopback. An address that ``--config`` advertises counts
only if it is the listener's own.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import Address
from mockcontroller.options.listener_config import LISTENER_KINDS, ListenerAddresses, ListenerConfig, ListenerKind
from mockcontroller.options.table import default_of, flag

if TYPE_CHECKING:
    from mockcontroller.options.node_settings import NodeSettings

_ADDRESS_OPTIONS: Mapping[ListenerKind, tuple[str, str]] = {
    "controller": ("listen", "advertise"),
    "broker": ("broker_listen", "broker_advertise"),
}
"""The options for the bound and advertised addresses of the first listener of each kind."""

_DEFAULT_NAMES: Mapping[ListenerKind, str] = {"controller": "CONTROLLER", "broker": "PLAINTEXT"}

OF_SECURITY = ("config", "override", "tls", "tls_dir", "sasl_user")
"""The security options. Without any of them, all listeners are in plain text."""


def listeners_of(options: Mapping[str, Any]) -> tuple[ListenerConfig, ...]:
    """Build the listeners of a node from the mock's options, controller listeners first.

    Raises ValueError with a one-line message.
    """
    settings = _read_settings(options)
    listeners: list[ListenerConfig] = []
    for kind in LISTENER_KINDS:
        listeners += _build_plaintext_listeners(options, settings, kind)
    if settings is not None:
        listeners = list(settings.secured(listeners))

    for kind in LISTENER_KINDS:
        _check_security_prefix(options, listeners, kind)
    return tuple(listeners)


def build_default_broker_listener(options: Mapping[str, Any], listeners: Sequence[ListenerConfig]) -> ListenerConfig:
    """Build the listener of a node with the broker role, for options that give only these controller listeners.

    It has any free port on the hosts of the first one, and the security that ``--broker-listen`` would get. Raises
    ValueError with a one-line message.
    """
    settings = _read_settings(options)
    controller = listeners[0].anywhere()
    name = _choose_new_listener_name(settings, "broker")
    listener = ListenerConfig(name, "broker", controller.listen, controller.advertise)
    return listener if settings is None else settings.secure(listener, listeners)


def _read_settings(options: Mapping[str, Any]) -> NodeSettings | None:
    if options.keys().isdisjoint(OF_SECURITY):
        return None
    # Imported lazily, since most mocks have no security.
    from mockcontroller.options.node_settings import NodeSettings

    return NodeSettings(options)


def _build_plaintext_listeners(
    options: Mapping[str, Any], settings: NodeSettings | None, kind: ListenerKind
) -> list[ListenerConfig]:
    """Build the listeners of one kind, without their security."""
    all_addresses = _list_addresses(options, settings, kind)
    if kind == "broker" and options.get("proxy_brokers"):
        several_nodes = options["real_brokers"] > 1
        nodes_option = "--real-brokers"
    else:
        several_nodes = "nodes" in options
        nodes_option = "--nodes"
    return [
        addresses.config(kind, several_nodes=several_nodes, nodes_option=nodes_option) for addresses in all_addresses
    ]


def _list_addresses(
    options: Mapping[str, Any], settings: NodeSettings | None, kind: ListenerKind
) -> list[ListenerAddresses]:
    """Return the addresses of the listeners of one kind. The listener that the address options set comes first."""
    listen_option, advertise_option = _ADDRESS_OPTIONS[kind]
    listeners = [] if settings is None else settings.list_addresses(kind)
    lacks_broker_listener = kind == "broker" and not listeners
    if lacks_broker_listener and options.get("real_brokers"):
        # Real brokers copy this listener, and take over the partitions of --topic from the mock's own broker.
        options = {listen_option: "127.0.0.1:0", **options}

    uses_default_address = not listeners and default_of(listen_option) is not None
    if listen_option in options or uses_default_address:
        if listeners:
            # The option replaces the addresses of a listener from the settings, and keeps its name.
            replaced_listener = _pop_selected_listener(listeners, _parse_prefix(options, listen_option))
            name = replaced_listener.name
        else:
            name = _choose_new_listener_name(settings, kind)
        listen = _parse_address(options, listen_option)
        sources = (flag(listen_option), flag(advertise_option))
        listeners.insert(0, ListenerAddresses(name, listen, advertise=None, said_by=sources))

    if advertise_option in options:
        if not listeners:
            raise OptionError(f"{flag(advertise_option)} requires {flag(listen_option)} HOST:PORT")
        listeners[0] = _apply_advertise_option(listeners[0], options, advertise_option)
    return listeners


def _choose_new_listener_name(settings: NodeSettings | None, kind: ListenerKind) -> str:
    return _DEFAULT_NAMES[kind] if settings is None else settings.name(kind)


def _apply_advertise_option(listener: ListenerAddresses, options: Mapping[str, Any], option: str) -> ListenerAddresses:
    """Return the listener with the advertised address of ``option``, which errors then name as its source."""
    listen_source, _ = listener.said_by
    return listener._replace(advertise=_parse_address(options, option), said_by=(listen_source, flag(option)))


def _pop_selected_listener(listeners: list[ListenerAddresses], name: str) -> ListenerAddresses:
    """Remove and return the listener with this name, or else the first listener."""
    for index, listener in enumerate(listeners):
        if listener.name == name:
            return listeners.pop(index)
    return listeners.pop(0)


def _check_security_prefix(options: Mapping[str, Any], listeners: Sequence[ListenerConfig], kind: ListenerKind) -> None:
    """Raise `OptionError` if an address such as ``SSL://HOST:PORT`` names a protocol that its listener does not use."""
    listen_option, _ = _ADDRESS_OPTIONS[kind]
    prefix = _parse_prefix(options, listen_option)
    if prefix not in ("SSL", "SASL_SSL", "SASL_PLAINTEXT"):
        return
    listener = next(listener for listener in listeners if listener.kind == kind)
    if prefix not in (listener.name, listener.protocol):
        raise OptionError(
            f"{flag(listen_option)}: the prefix is {prefix}://, but it uses {listener.protocol}; "
            "set its security with --tls, --sasl-user or --config"
        )


def _parse_prefix(options: Mapping[str, Any], option: str) -> str:
    """Return the NAME of ``NAME://HOST:PORT``, which selects among the configured listeners. It may be empty."""
    prefix, _, _ = str(options.get(option, "")).rpartition("://")
    return prefix.upper()


def _parse_address(options: Mapping[str, Any], option: str) -> Address:
    text = options.get(option, default_of(option))
    _, _, host_and_port = text.rpartition("://")
    try:
        return Address.parse(host_and_port)
    except ValueError as error:
        raise OptionError(f"{flag(option)}: {error}") from None
