"""Builds the listeners of a mock node that restarts with its own properties, as if those were ``--override`` options.

A listener keeps the address that it binds, since the test's clients know that address.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, addresses
from mockcontroller.node.listener_security import build_security
from mockcontroller.node.node import OPEN_TO_ALL
from mockcontroller.node.plan import OwnListeners
from mockcontroller.options.listener_config import ListenerAddresses
from mockcontroller.options.listeners import build_default_broker_listener, listeners_of
from mockcontroller.options.node_settings import choose_advertised_address

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import NodeConfig

_log = logging.getLogger("mockcontroller.options")


def build_own_listeners(
    plan: Plan, config: NodeConfig, properties: Mapping[str, str], options: Mapping[str, Any]
) -> OwnListeners:
    """Build the node's listeners from ``options``, whose overrides include its ``properties``. Raises ValueError."""
    all_listeners = listeners_of(options)
    if all_listeners[0].name != config.listener_name:
        raise OptionError(f"properties: the first controller listener must remain {config.listener_name}")
    if config.is_broker and all(listener.kind != "broker" for listener in all_listeners):
        all_listeners += (build_default_broker_listener(options, all_listeners),)
    listeners = tuple(
        _set_addresses(listener, plan, config, properties)
        for listener in all_listeners
        if listener.kind in config.roles
    )

    if plan.security is OPEN_TO_ALL:
        security = build_security(listeners, options)
    else:
        # Clients must still trust the generated key.
        security = plan.security._replace(access=plan.security.build_access(listeners))
    if plan.must_authenticate and not security.authenticates(listeners):
        raise OptionError("properties: every listener must authenticate, since the log has SCRAM keys")
    return OwnListeners(properties, listeners, security)


def _set_addresses(
    listener: ListenerConfig, plan: Plan, config: NodeConfig, properties: Mapping[str, str]
) -> ListenerConfig:
    """Return the listener with the address that it binds already, and the one that the node advertises for it."""
    name = listener.name
    shared_listeners = plan._replace(own_listeners={}).listeners_of(config)
    former = next((other for other in (*shared_listeners, *plan.listeners_of(config)) if other.name == name), None)
    if former is not None:
        requested = addresses(properties, LISTENERS).get(name)
        if requested is not None and requested.port not in (0, former.listen.port):
            _log.warning(
                "node %d keeps the address of its listener %s, whatever %s says", config.node_id, name, LISTENERS
            )
        advertise = former.advertise if former in shared_listeners else listener.advertise
        listener = listener._replace(listen=former.listen, advertise=advertise)
    elif plan.beginning is not None:
        # The configured port may be that of the fork's original.
        listener = listener.anywhere()

    advertised = addresses(properties, ADVERTISED).get(name)
    if advertised is None:
        return listener
    advertise = choose_advertised_address(listener.listen, advertised)
    checked = ListenerAddresses(name, listener.listen, advertise, said_by=(LISTENERS, ADVERTISED))
    return listener._replace(advertise=checked.config(listener.kind, several_nodes=False).advertise)
