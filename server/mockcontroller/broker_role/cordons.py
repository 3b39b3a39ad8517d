"""Applies the dynamic ``cordoned.log.dirs`` of a mock broker to its only log directory (KIP-1066).

A real broker reports its cordoned directories in its heartbeats, and the controller adds them to its registration. The
controller places replicas by that registration, and not by the config.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import CORDONED_LOG_DIRS, ConfigResourceType
from kafkaproto.config.node_listeners import split_list
from kafkaproto.kraft.controller_rules.release_changes import CORDONING
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import BrokerRegistrationChangeRecord
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from kafkaproto.protocol.releases import is_since
from mockcontroller.broker_role.replicas import LOG_DIR
from mockcontroller.state.node import NodeState

_CORDONING_VALUES = ({"*"}, {LOG_DIR})
"""The entries of each valid value that is not empty."""


def check_cordon_value(node: NodeState, value: str) -> str | None:
    """Return why this broker rejects a value of ``cordoned.log.dirs``, or ``None`` if it accepts the value."""
    entries = set(split_list(value))
    if entries and entries not in _CORDONING_VALUES and is_since(node.config.release, CORDONING):
        return f"expected * alone, or {LOG_DIR}, which is the only entry of this broker's log.dirs"
    return None


def is_cordoned(image: Image, broker_id: int) -> bool:
    """Return whether the configs in the image cordon the log directory of a mock broker."""
    configs = image.configs.get(Resource(ConfigResourceType.BROKER, str(broker_id)), {})
    value = configs.get(CORDONED_LOG_DIRS)
    if not value or not image.features.at_least(CORDONED_LOG_DIRS_LEVEL):
        return False
    return set(split_list(value)) in _CORDONING_VALUES


def iter_cordon_changes(node: NodeState) -> Iterator[BrokerRegistrationChangeRecord]:
    """Yield a record for each running mock broker whose registration differs from its ``cordoned.log.dirs``."""
    image = node.pending
    for broker_id in node.raft.broker_state.endpoints:
        broker = image.brokers.get(broker_id)
        if broker is None:
            continue
        cordoned = broker.log_dirs if is_cordoned(image, broker_id) else ()
        if cordoned != (broker.cordoned_log_dirs or ()) and node.is_own(broker):
            yield BrokerRegistrationChangeRecord(
                broker_id=broker_id, broker_epoch=broker.epoch, cordoned_log_dirs=list(cordoned)
            )
