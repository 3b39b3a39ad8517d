"""Applies the server properties with which a mock node restarts. No message has a value that may be a secret."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.values import ConfigError
from mockcontroller.options.cluster import select_shared_options
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.node import ids_of
from mockcontroller.options.node_settings import NodeSettings, Settings, read, shapes_listeners
from mockcontroller.options.property_names import APPLIED_OPTIONS, VOTERS
from mockcontroller.options.property_options import parse_property
from mockcontroller.options.static_configs import canonicalize
from mockcontroller.options.table import get_or_default

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig

_IDENTITY = ("node.id", "broker.id", "process.roles")


def change_properties(plan: Plan, config: NodeConfig, changes: Mapping[str, str | None], image: Image) -> Plan:
    """Return the plan in which the node has this config and these changes. ``None`` removes the node's own value.

    Raises `OptionError` for properties with which the node would not start, and warns of those without an effect.
    """
    other_changes = {}
    try:
        for name, text in changes.items():
            if name == VOTERS:
                config = _change_voters(config, text, image)
                check_voter_list(config, plan, image)
            elif name in _IDENTITY:
                _check_identity(config, name, text)
            elif name in APPLIED_OPTIONS:
                config = _change_option(config, name, text, plan)
            elif name in APPLIED_CONFIGS:
                config = _change_config(config, name, text, plan)
            else:
                other_changes[name] = text
        plan = plan.with_node(config)
        return _change_listeners(plan, config, other_changes) if other_changes else plan
    except ConfigError as error:
        raise OptionError(f"properties: {error}") from None


def check_voter_list(config: NodeConfig, plan: Plan, image: Image) -> None:
    """Raise `OptionError` if the node's ``controller.quorum.voters`` is impossible, or a list has a broker."""
    if config.is_controller and config.static_voters and config.node_id not in config.static_voters:
        raise OptionError(f"node {config.node_id} is a controller, so its {VOTERS} must have its own id")
    if not config.static_voters and image.quorum.kraft_version == 0 and not config.dynamic:
        raise OptionError(f"node {config.node_id} needs {VOTERS}, since the quorum is static")
    for other in plan.nodes:
        if other.node_id != config.node_id:
            other.check_against_voters(config.static_voters)
            config.check_against_voters(other.static_voters)
    config.check_against_voters(config.static_voters)


def _check_identity(config: NodeConfig, name: str, text: str | None) -> None:
    """Raise `ConfigError` if the property gives the node another id or other roles than it has."""
    own_values = config.roles if name == "process.roles" else {str(config.node_id)}
    if text is not None and set(split_list(text)) != own_values:
        raise ConfigError(name, f"node {config.node_id} cannot change it; delete the node, and add another")


def _change_voters(config: NodeConfig, text: str | None, image: Image) -> NodeConfig:
    """Return the config with this list, which is the node's voter set unless the log has one."""
    voter_ids = ids_of(text or "", VOTERS)
    if image.quorum.kraft_version > 0 or config.dynamic:
        return config._replace(static_voters=voter_ids, quorum=config.quorum if voter_ids else "dynamic")
    return config._replace(static_voters=voter_ids, voters=voter_ids)


def _change_option(config: NodeConfig, name: str, text: str | None, plan: Plan) -> NodeConfig:
    option = APPLIED_OPTIONS[name]
    shared_options = select_shared_options(plan.options, is_controller=config.is_controller)
    value = get_or_default(shared_options, option) if text is None else parse_property(name, text)
    config = config._replace(values={**config.values, option: value})
    config.check_auto_join()
    return config


def _change_config(config: NodeConfig, name: str, text: str | None, plan: Plan) -> NodeConfig:
    value = dict(plan.applied_configs).get(name) if text is None else canonicalize(name, text)
    values = {**dict(config.configs.properties), name: value}
    properties = tuple((name, value) for name, value in values.items() if value is not None)
    return config._replace(configs=config.configs._replace(properties=properties))


def _change_listeners(plan: Plan, config: NodeConfig, changes: Mapping[str, str | None]) -> Plan:
    """Apply the changes to the node's listeners as further ``--override`` options, and warn of all others."""
    own_listeners = plan.own_listeners.get(config.node_id)
    former_properties = {} if own_listeners is None else own_listeners.properties
    merged = {**former_properties, **changes}
    properties = Settings({name: text for name, text in merged.items() if text is not None})
    overrides = read(config=None, override=plan.options.get("override", ())) | properties
    # Without --nodes, the node may advertise a port of its own.
    options: dict[str, Any] = {name: value for name, value in plan.options.items() if name != "nodes"}
    options["override"] = [f"{name}={text}" for name, text in overrides.items()]

    if any(map(shapes_listeners, changes)):
        from mockcontroller.node.own_listeners import build_own_listeners

        plan = plan.with_node(config, build_own_listeners(plan, config, properties, options))
    new_names = [name for name in changes if name in properties]
    NodeSettings(options).warn_of_ignored(new_names, plan.listeners_of(config), subject="the property")
    return plan
