"""Which requests a node takes on its listeners."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from kafkaproto.protocol.releases import ReleaseFacts
from kafkaproto.schema.definitions import overlay_entries
from kafkaproto.schema.model import MessageKind
from mockcontroller.options.listeners import ListenerKind

_WITH_TELEMETRY = frozenset({71, 72})
"""A broker has these apis only with a plug-in that takes what clients measure."""


def list_api_versions(
    facts: ReleaseFacts, overlays: Iterable[str | Path] = (), listener: ListenerKind = "controller"
) -> Mapping[int, tuple[int, int]]:
    """Lowest and highest version by api key, in ascending order of the keys.

    It has every api of the release that a listener of that kind has, whether a handler serves it or not. A real node
    tells clients of them all, and clients choose by that. An api that an overlay defines has the versions given there
    (D14).
    """
    gate = {
        key: (api.min, api.max)
        for key, api in facts.apis.items()
        if listener in api.listeners and api.max >= 0 and key not in _WITH_TELEMETRY
    }
    for entry in (entry for overlay in overlays for entry in overlay_entries(overlay)):
        if entry.kind is MessageKind.REQUEST and entry.api_key is not None:
            definition = entry.load()
            if listener in definition.listeners:
                versions = definition.valid_versions
                gate[entry.api_key] = (versions.lowest, versions.highest)
    return dict(sorted(gate.items()))
