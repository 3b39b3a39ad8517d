"""Facts about Kafka's own configs, from ``schemas/releases/configs-4.4.0.json``.

``kafkaproto.config`` uses them to parse values.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from typing import Any

from kafkaproto.constants import LISTENER_PREFIX, ConfigResourceType
from kafkaproto.schema.directories import data_directory

RELEASE = "4.4.0"
"""The release whose configs these are."""

FILE = f"releases/configs-{RELEASE}.json"

PARTS: Mapping[int, str] = {
    ConfigResourceType.TOPIC: "topic",
    ConfigResourceType.BROKER: "broker",
    ConfigResourceType.CLIENT_METRICS: "client_metrics",
    ConfigResourceType.GROUP: "group",
}
"""The name of the facts' part for each type of resource."""


@cache
def _facts() -> Any:
    return json.loads(data_directory().joinpath(FILE).read_text("utf-8"))


@cache
def config_facts(part: str) -> Mapping[str, Mapping[str, Any]]:
    """The facts of each config of ``broker``, ``topic``, ``group`` or ``client_metrics``, by name."""
    return {config["name"]: config for config in _facts()[part]}


_MECHANISM_CONFIGS = (
    "sasl.jaas.config",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.server.callback.handler.class",
    "connections.max.reauth.ms",
)
"""Configs of a listener's SASL mechanism (Kafka's ``DynamicBrokerConfig.LISTENER_MECHANISM_CONFIGS``)."""


def listener_suffix(name: str) -> str:
    """The config that is set for a single listener by this name. Empty if the name isn't of that kind.

    Such names begin with ``listener.name.<listener>.`` or ``listener.name.<listener>.<mechanism>.``.
    """
    if not name.startswith(LISTENER_PREFIX):
        return ""
    rest = name.removeprefix(LISTENER_PREFIX).partition(".")[2]
    return next((suffix for suffix in _MECHANISM_CONFIGS if rest.endswith("." + suffix)), rest)
