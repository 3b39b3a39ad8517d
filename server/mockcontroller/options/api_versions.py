"""The APIs and versions that a node advertises on its listeners."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from kafkaproto.protocol.releases import ReleaseFacts, is_since, release_facts
from kafkaproto.schema.definitions import overlay_entries
from kafkaproto.schema.model import MessageKind
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.listener_config import ListenerKind
from mockcontroller.options.table import OptionError, suggest_name

_WITH_TELEMETRY = frozenset({71, 72})
"""A broker advertises these APIs only with a client telemetry plugin."""


def list_api_versions(
    facts: ReleaseFacts, overlays: Iterable[str | Path] = (), listener: ListenerKind = "controller"
) -> Mapping[int, tuple[int, int]]:
    """The lowest and highest version by API key, in ascending order of the keys.

    It lists every API of the release for that kind of listener, whether or not a handler serves it, except for the
    versions that Kafka 4.0 removed. An API that an overlay defines has the overlay's versions.
    """
    served = facts.apis if is_since(facts.release, "4.0") else release_facts("4.0").apis
    gate = {
        key: (served[key].min, api.max)
        for key, api in facts.apis.items()
        if listener in api.listeners and min(api.max, served[key].max) >= 0 and key not in _WITH_TELEMETRY
    }
    for entry in (entry for overlay in overlays for entry in overlay_entries(overlay)):
        if entry.kind is MessageKind.REQUEST and entry.api_key is not None:
            definition = entry.load()
            if listener in definition.listeners:
                versions = definition.valid_versions
                gate[entry.api_key] = (versions.lowest, versions.highest)
    return dict(sorted(gate.items()))


_ENTRY = re.compile(r"(\w+)=(?:none|(\d{1,5})(?:-(\d{1,5}))?)", re.ASCII)


def parse_version_limits(
    entries: str | Iterable[str], supported: Mapping[int, tuple[int, int]]
) -> dict[int, tuple[int, int] | None]:
    """The remaining versions of each named API, or ``None`` if it is withheld. Raises `OptionError`."""
    limits: dict[int, tuple[int, int] | None] = {}
    for entry in entries.split(",") if isinstance(entries, str) else entries:
        option, match = f"--api-versions {entry}", _ENTRY.fullmatch(entry.strip())
        if match is None:
            raise OptionError(f"{option}: expected API=MIN-MAX, API=VERSION or API=none, for example Metadata=0-8")
        name, first, last = match.groups()
        key = int(name) if name.isdecimal() else api_keys().get(name)
        if key is None or (key not in supported and key not in api_keys().values()):
            raise OptionError(f"{option}: unknown API{suggest_name(name, api_keys())}")
        if key in limits:
            raise OptionError(f"{option}: duplicate API")
        limits[key] = None
        if first is not None and key in supported:
            lowest, highest = supported[key]
            limits[key] = narrowed = max(lowest, int(first)), min(highest, int(last or first))
            if narrowed[0] > narrowed[1]:
                raise OptionError(f"{option}: no version remains; this node supports {lowest}-{highest}")
    return limits
