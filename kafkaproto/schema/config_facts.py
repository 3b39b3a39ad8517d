"""Facts about Kafka's own configs, which ``make schemas`` writes to ``schemas/releases``.

``kafkaproto.config`` uses them to parse values.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from typing import Any

from kafkaproto.common.constants import LISTENER_PREFIX, ConfigResourceType
from kafkaproto.schema.directories import BUNDLED_RELEASE, data_directory

RELEASE = BUNDLED_RELEASE
"""The Kafka release that the facts describe."""

FILE = f"releases/configs-{RELEASE}.json"

PARTS: Mapping[int, str] = {
    ConfigResourceType.TOPIC: "topic",
    ConfigResourceType.BROKER: "broker",
    ConfigResourceType.CLIENT_METRICS: "client_metrics",
    ConfigResourceType.GROUP: "group",
}
"""The section of the file that describes the configs of each resource type."""


@cache
def _load_document() -> Any:
    return json.loads(data_directory().joinpath(FILE).read_text("utf-8"))


@cache
def config_facts(part: str) -> Mapping[str, Mapping[str, Any]]:
    """Return the facts of each config by name, for the part ``broker``, ``topic``, ``group`` or ``client_metrics``."""
    return {config["name"]: config for config in _load_document()[part]}


_MECHANISM_CONFIGS = (
    "sasl.jaas.config",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.server.callback.handler.class",
    "connections.max.reauth.ms",
)
"""Configs of a listener's SASL mechanism (Kafka's ``DynamicBrokerConfig.LISTENER_MECHANISM_CONFIGS``)."""


def listener_suffix(name: str) -> str:
    """Return the config that a listener override sets, or an empty string if ``name`` is not a listener override.

    An override begins with ``listener.name.<listener>.`` or ``listener.name.<listener>.<mechanism>.``.
    """
    if not name.startswith(LISTENER_PREFIX):
        return ""
    _, _, after_listener = name.removeprefix(LISTENER_PREFIX).partition(".")
    for config in _MECHANISM_CONFIGS:
        if after_listener.endswith(f".{config}"):
            return config
    return after_listener
