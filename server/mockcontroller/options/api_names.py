"""The names by which options and faults refer to APIs."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache


@cache
def api_keys() -> Mapping[str, int]:
    """Return the key of each API by Kafka's name for it, with the fork's DecommissionController."""
    # Imported late, because most starts name no API.
    from kafkaproto.protocol.releases import RELEASES, release_facts
    from kafkaproto.schema.definitions import overlay_entries
    from kafkaproto.schema.model import MessageKind

    keys = {api.name: key for key, api in release_facts(RELEASES[-1]).apis.items()}
    for entry in overlay_entries("decommission"):
        if entry.kind is MessageKind.REQUEST and entry.api_key is not None:
            keys[entry.name.removesuffix("Request")] = entry.api_key
    return keys


def is_forwarded(api: str) -> bool:
    """Whether a broker leaves this API to the controller, so that its response is never stale."""
    from kafkaproto.protocol.releases import RELEASES, release_facts

    facts = release_facts(RELEASES[-1]).apis.get(api_keys().get(api, -1))
    return facts is not None and facts.forwardable


def is_metadata_write(api: str) -> bool:
    """Whether a client changes the metadata log with this API."""
    return is_forwarded(api) and api not in ("DescribeQuorum", "ListPartitionReassignments", "AllocateProducerIds")
