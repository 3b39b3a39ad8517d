"""The APIs and versions that a node advertises on its listeners."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.releases import ReleaseFacts, is_since, release_facts
from kafkaproto.schema.definitions import overlay_entries
from kafkaproto.schema.model import MessageKind
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.listener_config import ListenerKind
from mockcontroller.options.table import suggest_name

_TELEMETRY_API_KEYS = frozenset({71, 72})
"""GetTelemetrySubscriptions and PushTelemetry, which a broker advertises only with a client telemetry plugin."""

_LIMIT_PATTERN = re.compile(r"(\w+)=(?:none|(\d{1,5})(?:-(\d{1,5}))?)", re.ASCII)
"""An entry of ``--api-versions``. The groups are the API, the first version and the last version."""


def list_api_versions(
    facts: ReleaseFacts, overlays: Iterable[str | Path] = (), listener: ListenerKind = "controller"
) -> Mapping[int, tuple[int, int]]:
    """Return the lowest and highest version by API key, in ascending order of the keys.

    The result has every API of the release for that kind of listener, whether or not a handler serves it, except for
    the versions that Kafka 4.0 removed. An API that an overlay defines has the overlay's versions and listeners.
    """
    apis_since_4_0 = facts.apis if is_since(facts.release, "4.0") else release_facts("4.0").apis
    version_ranges = {}
    for key, api in facts.apis.items():
        if listener not in api.listeners or key in _TELEMETRY_API_KEYS:
            continue
        # The highest version of a removed API is -1.
        has_versions = api.max >= 0 and apis_since_4_0[key].max >= 0
        if has_versions:
            version_ranges[key] = (apis_since_4_0[key].min, api.max)

    for overlay in overlays:
        for entry in overlay_entries(overlay):
            if entry.kind is not MessageKind.REQUEST or entry.api_key is None:
                continue
            request = entry.load()
            if request.valid_versions and listener in request.listeners:
                version_ranges[entry.api_key] = (request.valid_versions.lowest, request.valid_versions.highest)
            else:
                version_ranges.pop(entry.api_key, None)
    return dict(sorted(version_ranges.items()))


def explain_missing_version(facts: ReleaseFacts, listener: ListenerKind, api_key: int, version: int) -> str | None:
    """Return why the mock lacks an API version that the real release serves, or ``None`` for any other version."""
    api = facts.apis.get(api_key)
    if is_since(facts.release, "4.0") or api is None or listener not in api.listeners:
        return None
    kept = release_facts("4.0").apis[api_key]
    if api.min <= version <= api.max and not kept.min <= version <= kept.max:
        return f"Kafka {facts.release} serves it, but the mock lacks the versions that 4.0 removed"
    return None


def parse_version_limits(
    entries: str | Iterable[str], supported: Mapping[int, tuple[int, int]]
) -> dict[int, tuple[int, int] | None]:
    """Parse ``--api-versions`` into the remaining version range of each API key that it names.

    The range is ``None`` if the API is withheld, or is not among the ``supported`` ones. Raises `OptionError`.
    """
    if isinstance(entries, str):
        entries = entries.split(",")
    limits: dict[int, tuple[int, int] | None] = {}
    for entry in entries:
        option = f"--api-versions {entry}"
        match = _LIMIT_PATTERN.fullmatch(entry.strip())
        if match is None:
            raise OptionError(f"{option}: expected API=MIN-MAX, API=VERSION or API=none, for example Metadata=0-8")
        name, first, last = match.groups()

        key = int(name) if name.isdecimal() else api_keys().get(name)
        # An overlay may add a supported API that Kafka does not have.
        if key is None or not _is_known_api(key, supported):
            raise OptionError(f"{option}: unknown API{suggest_name(name, api_keys())}")
        if key in limits:
            raise OptionError(f"{option}: duplicate API")
        is_withheld = first is None
        if is_withheld or key not in supported:
            limits[key] = None
            continue

        supported_min, supported_max = supported[key]
        min_version = max(supported_min, int(first))
        max_version = min(supported_max, int(last or first))
        if min_version > max_version:
            raise OptionError(f"{option}: no version remains; this node supports {supported_min}-{supported_max}")
        limits[key] = (min_version, max_version)
    return limits


def _is_known_api(key: int, supported: Mapping[int, tuple[int, int]]) -> bool:
    return key in supported or key in api_keys().values()
