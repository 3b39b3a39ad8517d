"""The check of ``kafka-features`` that enabling eligible leader replicas lowers no topic's min.insync.replicas."""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Mapping

from kafkaproto.client.errors import GuardError
from kafkaproto.client.features import describe_features
from kafkaproto.client.image_reader import ImageReader
from kafkaproto.client.min_isr_reader import MinIsrReading, find_min_isr_fall
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.kraft.controller_rules.min_isr import UNKNOWN, MinIsrChange
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaproto.tools.connection_options import format_connection_options
from kafkaproto.tools.output_format import format_ids

_ENABLING = f"enabling {ELIGIBLE_LEADER_REPLICAS_VERSION}"
_PLACEHOLDER = "VALUE"


class MinIsrError(GuardError):
    """The update may lower min.insync.replicas. ``other_command`` finalizes the other features, if any would change."""

    def __init__(self, reason: str, other_command: str | None) -> None:
        super().__init__(reason)
        self.other_command = other_command


async def check_min_isr(
    router: RequestRouter, images: ImageReader, arguments: argparse.Namespace, levels: Mapping[str, int]
) -> None:
    """Raise `MinIsrError` unless enabling the feature is known to lower no topic's value.

    ``levels`` are those that the request would have.
    """
    features = await describe_features(router)
    is_enabled = features.finalized_features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
    # The cluster itself rejects a feature that one of its nodes lacks.
    if is_enabled or ELIGIBLE_LEADER_REPLICAS_VERSION not in features.supported_features:
        return
    reading = await find_min_isr_fall(router, images)
    if reading is None:
        return

    if reading.change is not None and reading.change.lowers:
        reason = _describe_fall(reading.change, arguments)
    else:
        reason = _describe_doubt(reading, arguments)
    raise MinIsrError(reason, _format_other_command(levels, features.finalized_features, arguments))


def _format_other_command(
    levels: Mapping[str, int], finalized: Mapping[str, int], arguments: argparse.Namespace
) -> str | None:
    options = []
    for name, level in levels.items():
        if name != ELIGIBLE_LEADER_REPLICAS_VERSION and level > finalized.get(name, 0):
            options += ["--feature", f"{name}={level}"]
    if not options:
        return None
    return shlex.join(["kafka-features", *format_connection_options(arguments), "upgrade", *options])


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
    return (
        f"Nothing was sent, since {_ENABLING} may lower {MIN_INSYNC_REPLICAS}{values}, and a value cannot be read: "
        f"{str(reading.failure).rstrip('. ')}. {_advise_on_doubt(reading, arguments)}"
    )


def _advise_on_doubt(reading: MinIsrReading, arguments: argparse.Namespace) -> str:
    if reading.has_dynamic_values:
        is_known = _find_highest_value(reading.change) is not None
        placeholder = "" if is_known else f" with that value in place of {_PLACEHOLDER}"
        return (
            "Without a cluster-wide value, Kafka takes the active controller's static value. "
            f"To set the value that the brokers use, run this{placeholder}: "
            f"{_format_command(reading.change, arguments)}"
        )
    if arguments.bootstrap_server is None:
        return (
            "Repeat the command with --bootstrap-server, which needs DESCRIBE_CONFIGS permission on the cluster, but "
            "not CLUSTER_ACTION."
        )
    return (
        "With --bootstrap-server, each registered broker must respond, and the command needs DESCRIBE_CONFIGS "
        "permission on the cluster. For a broker that stays down, use --bootstrap-controller, which needs "
        "CLUSTER_ACTION."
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
