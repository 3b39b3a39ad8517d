"""The check of ``kafka-features`` that enabling eligible leader replicas lowers no topic's min.insync.replicas."""

from __future__ import annotations

import argparse
import shlex

from kafkaproto.client.errors import GuardError
from kafkaproto.client.min_isr_reader import MinIsrAdmin, MinIsrReading
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.kraft.controller_rules.min_isr import UNKNOWN, MinIsrChange
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaproto.tools.connection_options import format_connection_options
from kafkaproto.tools.output_format import format_ids
from kafkaproto.tools.runner import print_error

_ENABLING = f"enabling {ELIGIBLE_LEADER_REPLICAS_VERSION}"
_PLACEHOLDER = "VALUE"


async def check_min_isr(admin: MinIsrAdmin, arguments: argparse.Namespace, tool: str) -> None:
    """Raise ``GuardError`` if enabling the feature lowers a topic's value, or may without a cluster-wide value."""
    features = await admin.describe_features()
    is_enabled = features.finalized_features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
    # The cluster itself rejects a feature that one of its nodes lacks.
    if is_enabled or ELIGIBLE_LEADER_REPLICAS_VERSION not in features.supported_features:
        return
    reading = await admin.find_min_isr_fall()
    if reading is None:
        return

    if reading.change is not None and reading.change.lowers:
        raise GuardError(_describe_fall(reading.change, arguments))
    if not reading.is_cluster_wide:
        raise GuardError(_describe_doubt(reading, arguments))
    # With a cluster-wide value, only a higher dynamic value of a single broker could be lost.
    print_error(tool, f"warning: cannot check whether {_ENABLING} lowers {MIN_INSYNC_REPLICAS}: {reading.failure}")


def _describe_fall(change: MinIsrChange, arguments: argparse.Namespace) -> str:
    (result,) = change.results
    lower_way = f"set {result} cluster-wide instead"
    if change.overriding_ids:
        lower_way = f"delete the dynamic value of {format_ids('broker', change.overriding_ids)}"
        if not change.is_cluster_wide:
            lower_way += f", and set {result} cluster-wide"
    return (
        f"Nothing was sent, since {_ENABLING} would lower {MIN_INSYNC_REPLICAS} ({_describe_values(change)}) to "
        f"{result} for the topics that do not set it. If you want {result}, {lower_way}. "
        f"To give every broker the highest value instead, first run: {_format_command(change, arguments)}"
    )


def _describe_doubt(reading: MinIsrReading, arguments: argparse.Namespace) -> str:
    values = "" if reading.change is None else f" ({_describe_values(reading.change)})"
    placeholder = (
        "" if _find_highest_value(reading.change) is not None else f" with that value in place of {_PLACEHOLDER}"
    )
    return (
        f"Nothing was sent, since {_ENABLING} may lower {MIN_INSYNC_REPLICAS}{values} to the active controller's "
        f"static value, and a value cannot be read: {str(reading.failure).rstrip('. ')}. "
        "The update goes on once it can read a cluster-wide value, which needs DESCRIBE_CONFIGS permission on the "
        f"cluster. To set the value that the brokers use, run this{placeholder}: "
        f"{_format_command(reading.change, arguments)}"
    )


def _describe_values(change: MinIsrChange) -> str:
    return "; ".join(f"{value} on {format_ids('broker', ids)}" for value, ids in change.brokers_by_value.items())


def _find_highest_value(change: MinIsrChange | None) -> str | None:
    if change is None or UNKNOWN in change.brokers_by_value:
        return None
    return str(max(change.brokers_by_value))


def _format_command(change: MinIsrChange | None, arguments: argparse.Namespace) -> str:
    """Return the command that sets the brokers' highest value cluster-wide, with a placeholder if that is unknown."""
    value = _find_highest_value(change) or _PLACEHOLDER
    entity = ["--entity-type", "brokers", "--entity-default"]
    alteration = ["--alter", *entity, "--add-config", f"{MIN_INSYNC_REPLICAS}={value}"]
    return shlex.join(["kafka-configs", *format_connection_options(arguments), *alteration])
