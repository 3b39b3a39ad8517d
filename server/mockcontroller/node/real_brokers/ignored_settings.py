"""Warns of properties and options that have no effect on real brokers.

They are not rejected, so that one set of options can serve mock brokers and real ones.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from typing import TYPE_CHECKING

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, is_since
from kafkaproto.schema.config_facts import config_facts
from mockcontroller.broker_role.forwarding import FORWARDED
from mockcontroller.node.real_brokers.properties import OPTION
from mockcontroller.options.api_versions import list_api_versions
from mockcontroller.options.controller_properties import CONTROLLER_PROPERTIES, describe_remedy
from mockcontroller.options.listener_config import LOCAL_HOSTS
from mockcontroller.options.property_names import LIMIT_PROPERTIES, format_property_value
from mockcontroller.options.table import DEFAULT_RELEASE, default_of, flag

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig

_log = logging.getLogger("mockcontroller.options")

_CONTROLLER_PROPERTIES_WITH_OPTIONS = (
    "auto.leader.rebalance.enable",
    "broker.session.timeout.ms",
    "controller.quorum.auto.join.enable",
    "leader.imbalance.check.interval.seconds",
    "unclean.leader.election.interval.ms",
)
"""The properties that only a controller reads, and that the mock has as options of the same name.

A broker does read num.partitions and default.replication.factor, for the topics that it creates automatically.
"""
_MISSPELLING_SIMILARITY = 0.92
"""About one letter of a name. Any other unknown name may be that of a plugin."""


def warn_of_ignored_properties(node: NodeConfig, properties: Mapping[str, str], *, prefix: str) -> None:
    """Warn of each property that has no effect with this controller. ``prefix`` precedes its name, as its source."""
    for name, value in properties.items():
        reason = _explain_ignored_property(node, name, value.lower())
        if reason is not None:
            _log.warning("%s%s has no effect, since %s", prefix, name, reason)


def _explain_ignored_property(node: NodeConfig, name: str, value: str) -> str | None:
    """Return why the property is ignored, with the remedy, or ``None``. A value that holds anyway is not ignored."""
    if name in _CONTROLLER_PROPERTIES_WITH_OPTIONS:
        option = name.replace(".", "_")
        if value != format_property_value(node.values[option]):
            return f"only the controller reads it; use {flag(f'no_{option}' if value == 'false' else option)}"
    elif name in CONTROLLER_PROPERTIES:
        if value != (config_facts("broker")[name]["default"] or ""):
            return f"only the controller reads it; {describe_remedy(name)}"
    elif name == MIN_INSYNC_REPLICAS:
        # With eligible leader replicas, the controller writes its own value as the cluster default, as in Kafka.
        cluster_default = node.configs.min_insync_replicas
        has_elr = ELIGIBLE_LEADER_REPLICAS_VERSION in bootstrap_feature_levels(node.facts, node.metadata_version)
        if has_elr and value != cluster_default:
            return f"the cluster default of {cluster_default} takes precedence; use --override"
    elif name in config_facts("topic") and name not in config_facts("broker"):
        return "it is a topic config; set it on the topic, or use the broker's name for it"
    elif name not in config_facts("broker") and is_since(node.release, DEFAULT_RELEASE):
        # The names are those of the newest release. A release before the default one may have other names.
        for known_name in get_close_matches(name, config_facts("broker"), n=1, cutoff=_MISSPELLING_SIMILARITY):
            return f"Kafka has no such property; did you mean {known_name}?"
    return None


def warn_of_ignored_options(plan: Plan, *, proxied: bool) -> None:
    """Warn of each option of the mock brokers that the real brokers do not take over."""
    if len({node.values["broker_rack"] or None for node in plan.nodes}) > 1:
        _log.warning("the racks of --nodes have no effect on real brokers; use %s ID:broker.rack=RACK", OPTION)
    if not proxied:
        for subject, remedy in _list_listener_options(plan):
            _log.warning("%s applies only to the mock's own listeners, not to the real brokers; %s", subject, remedy)


def _list_listener_options(plan: Plan) -> Iterator[tuple[str, str]]:
    """Yield each option that changes the listeners of mock brokers, with the way to get that from real ones."""
    for listener in plan.listeners:
        advertised = listener.advertised
        is_remapped = advertised.host not in LOCAL_HOSTS or advertised.port != listener.listen.port
        if listener.kind == "broker" and is_remapped:
            yield f"the advertised address {advertised}", "they advertise loopback addresses without --proxy-brokers"

    limits = {
        "max_frame_bytes": plan.limits.max_frame_bytes,
        "max_connections": plan.limits.max_connections,
        "idle_timeout_ms": round(plan.limits.idle_timeout * 1000),
    }
    brokers = plan.real_brokers
    assert brokers is not None
    property_names = {name for node_id in brokers.node_ids for name in brokers.merge_properties(node_id)}
    for property_name, option in LIMIT_PROPERTIES.items():
        if limits[option] != default_of(option) and property_name not in property_names:
            yield flag(option), f"use {OPTION} {property_name}, or --proxy-brokers"

    limited_apis = sorted({api for node in plan.nodes for api in _list_limited_broker_apis(node)})
    if limited_apis:
        yield f"--api-versions of {', '.join(limited_apis)}", "they serve all versions of their release"


def _list_limited_broker_apis(node: NodeConfig) -> Iterator[str]:
    """Yield the APIs that ``--api-versions`` limits, except forwarded ones, whose limits a broker passes on."""
    if not node.values["api_versions"]:
        return
    served = node.list_api_versions()["broker"]
    unlimited = node._replace(values={**node.values, "api_versions": None}).list_api_versions()["broker"]
    for key in list_api_versions(node.facts, listener="broker"):
        if key not in FORWARDED and served.get(key) != unlimited.get(key):
            yield node.facts.apis[key].name
