"""Warns of the properties of ``--config`` with which Kafka would respond differently from the mock."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from kafkaproto.config.release_history import load_facts
from kafkaproto.schema.config_facts import listener_suffix

if TYPE_CHECKING:
    from mockcontroller.options.node import NodeConfig

_INTERNAL_PREFIXES = (
    # Files
    "config.providers",
    "log.dir",
    "metadata.",
    # How nodes find and reach one another. A mock's roles follow from --roles or its listeners.
    "controller.quorum.bootstrap.servers",
    "early.start.listeners",
    "inter.broker.listener.name",
    "process.roles",
    "replica.fetch.",
    "replica.socket.",
    "security.inter.broker.protocol",
    # Tuning and metrics
    "kafka.metrics.",
    "log.cleaner.io.",
    "metrics.",
    "num.recovery.threads.",
    "num.replica.",
    "queued.",
    "socket.connection.",
    "socket.listen.",
    "socket.receive.",
    "socket.send.",
)
_INTERNAL_SUFFIXES = (".threads", ".thread.pool.size", ".buffer.size", ".purge.interval.requests")
"""Internal properties show only in the description of the node's own configs. Any other may change a response."""

_log = logging.getLogger("mockcontroller.options")


def warn_of_unread_properties(properties: Mapping[str, str], nodes: Sequence[NodeConfig]) -> None:
    """Name those of the properties that would change a response, in one line. A value may be a secret."""
    names = [name for name, value in properties.items() if _changes_response(name, value.strip(), nodes)]
    if names:
        _log.warning("ignoring properties of --config that would change responses: %s", ", ".join(sorted(names)))


def _changes_response(name: str, value: str, nodes: Sequence[NodeConfig]) -> bool:
    name = listener_suffix(name) or name
    if name.startswith(_INTERNAL_PREFIXES) or name.endswith(_INTERNAL_SUFFIXES):
        return False
    if name in ("node.id", "broker.id"):
        return all(str(node.node_id) != value for node in nodes)
    if name == "controller.quorum.voters":
        voter_ids = {voter.partition("@")[0].strip() for voter in value.split(",") if voter}
        return voter_ids != set(map(str, nodes[0].static_voters))

    # Kafka ignores an unknown name too, which may even be part of a secret whose line continuation is missing.
    defaults = (_find_default(name, release) for release in {node.release for node in nodes})
    return any(default is not None and default.lower() != value.lower() for default in defaults)


def _find_default(name: str, release: str) -> str | None:
    """Return the text of a broker config's default, which may be empty, or ``None`` for an unknown config."""
    facts = load_facts("broker", release).get(name)
    return None if facts is None else facts["default"] or ""
