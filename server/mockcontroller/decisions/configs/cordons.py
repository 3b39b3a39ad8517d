"""The controller's checks of ``cordoned.log.dirs`` (KIP-1066).

Only a broker knows its log directories. So a controller accepts a new entry only in a request that a broker has
forwarded. A client of the controller may remove entries, which lets it uncordon a broker that is down.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.common.constants import CORDONED_LOG_DIRS
from kafkaproto.config.node_listeners import split_list
from kafkaproto.kraft.controller_rules.release_changes import CORDONING
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import ConfigRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from kafkaproto.protocol.releases import is_since
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.state.node import NodeState


def check_cordon_change(
    node: NodeState, resource: Resource, records: Iterable[ConfigRecord], *, is_forwarded: bool
) -> None:
    """Raise ``ApiError`` if the records of a broker resource change the cordons in a way that a controller rejects."""
    record = next((record for record in records if record.name == CORDONED_LOG_DIRS), None)
    if record is None or not is_since(node.config.release, CORDONING):
        return
    if not node.pending.features.at_least(CORDONED_LOG_DIRS_LEVEL):
        message = f"{CORDONED_LOG_DIRS} can't be set or deleted until metadata.version 4.3-IV0 is finalized"
        raise ApiError(ErrorCode.INVALID_CONFIG, message)

    current_value = node.pending.configs.get(resource, {}).get(CORDONED_LOG_DIRS, "")
    adds_entries = not set(split_list(record.value or "")) <= set(split_list(current_value))
    if adds_entries and not is_forwarded:
        message = f"{CORDONED_LOG_DIRS}: a controller only removes entries; send the request to the broker to add one"
        raise ApiError(ErrorCode.INVALID_CONFIG, message)
