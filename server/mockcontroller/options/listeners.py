"""The listeners of a node: which ones it has by the options, and where they are."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kafkaproto.protocol.addresses import Address
from mockcontroller.options.listener_config import ListenerAddresses, ListenerConfig, ListenerKind
from mockcontroller.options.table import OptionError, default_of, flag

_SHORT_FORMS: tuple[tuple[ListenerKind, str, str], ...] = (
    ("controller", "listen", "advertise"),
    ("broker", "broker_listen", "broker_advertise"),
)
"""The options for the bound and advertised addresses of the first listener of each kind."""

_NAMES: Mapping[ListenerKind, str] = {"controller": "CONTROLLER", "broker": "PLAINTEXT"}

OF_SECURITY = ("config", "override", "tls", "tls_dir", "sasl_user")
"""Without any of these options, all listeners are in plain text."""


def listeners_of(said: Mapping[str, Any]) -> tuple[ListenerConfig, ...]:
    """The listeners that every node has by these options. Raises ValueError with one line of text."""
    settings = None
    if not said.keys().isdisjoint(OF_SECURITY):
        # Imported lazily, since most mocks have no security.
        from mockcontroller.options.node_settings import NodeSettings

        settings = NodeSettings(said)
    found: list[ListenerConfig] = []
    for kind, listen, advertise in _SHORT_FORMS:
        places = [] if settings is None else settings.places(kind)
        if kind == "broker" and not places and said.get("real_brokers"):
            # Real brokers copy this listener, and take over the partitions of --topic from the mock's own broker.
            said = {listen: "127.0.0.1:0", **said}
        options = flag(listen), flag(advertise)
        if listen in said or (not places and default_of(listen) is not None):
            names = [place.name for place in places] or [_NAMES[kind] if settings is None else settings.name(kind)]
            index = names.index(_prefix(said, listen)) if _prefix(said, listen) in names else 0
            del places[index : index + 1]
            places.insert(0, ListenerAddresses(names[index], _address(said, listen), None, options))
        if advertise in said:
            if not places:
                raise OptionError(f"{flag(advertise)} requires {flag(listen)} HOST:PORT")
            by = places[0].said_by[0], flag(advertise)
            places[0] = places[0]._replace(advertise=_address(said, advertise), said_by=by)
        if kind == "broker" and said.get("proxy_brokers"):
            several_nodes, nodes_option = said["real_brokers"] > 1, "--real-brokers"
        else:
            several_nodes, nodes_option = "nodes" in said, "--nodes"
        found += [place.config(kind, several_nodes=several_nodes, nodes_option=nodes_option) for place in places]
    listeners = tuple(found if settings is None else settings.secured(found))
    for kind, listen, _ in _SHORT_FORMS:
        wanted = _prefix(said, listen)
        if wanted in ("SSL", "SASL_SSL", "SASL_PLAINTEXT"):
            first = next(listener for listener in listeners if listener.kind == kind)
            if wanted not in (first.name, first.protocol):
                advice = "set its security with --tls, --sasl-user or --config"
                raise OptionError(f"{flag(listen)}: the prefix is {wanted}://, but it uses {first.protocol}; {advice}")
    return listeners


def _prefix(given: Mapping[str, Any], option: str) -> str:
    """The NAME of ``NAME://HOST:PORT``, which selects among the configured listeners."""
    return str(given.get(option, "")).rpartition("://")[0].upper()


def _address(given: Mapping[str, Any], option: str) -> Address:
    try:
        return Address.parse(given.get(option, default_of(option)).rpartition("://")[2])
    except ValueError as error:
        raise OptionError(f"{flag(option)}: {error}") from None
