"""Sends the updates of ``kafka-features``, and reports which levels actually changed."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping

import trio

from kafkaproto.client.errors import AdminError, ClientError, OutcomeUnknownError
from kafkaproto.client.features import FeatureUpdate, describe_features, has_dynamic_quorum, update_features
from kafkaproto.client.image_reader import ImageReader
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import UpgradeType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, KRAFT_VERSION
from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.kafka.conversion_check import KEEP_VOTERS_ADVICE, ConversionDecision, check_conversion
from kafkaproto.tools.kafka.min_isr_check import MinIsrError, check_min_isr
from kafkaproto.tools.output_format import one_line
from kafkaproto.tools.runner import SUCCESS, print_error

_RECHECK_TIMEOUT_S = 10.0
"""The time allowed for reading the levels after a failure, when the cluster may be unreachable."""


async def run_update(router: RequestRouter, arguments: argparse.Namespace, tool: str) -> int:
    """Apply ``arguments.levels``, print a line per feature, and return the exit code."""
    levels: dict[str, int] = dict(sorted(arguments.levels.items()))
    try:
        levels = await _select_safe_levels(router, arguments, levels, tool)
    except ClientError as error:
        _print_results(arguments, levels, dict.fromkeys(levels, error), quorum_error=None)
        if isinstance(error, MinIsrError) and error.other_command is not None:
            print(f"To finalize only the other features, run: {error.other_command}", file=sys.stderr)
        return FAILURE
    errors = await _send_updates(router, arguments, levels, tool)

    # A cluster may accept a kraft.version without making its quorum dynamic.
    quorum_error = None
    is_kraft_version_raised = levels.get(KRAFT_VERSION, 0) > 0 and KRAFT_VERSION not in errors
    if is_kraft_version_raised and not arguments.dry_run:
        quorum_error = await _check_quorum_is_dynamic(router, tool)
    # --release-version always includes kraft.version, and is the normal way to upgrade a static quorum too.
    if quorum_error is not None and arguments.release_version is None:
        errors[KRAFT_VERSION] = quorum_error

    _print_results(arguments, levels, errors, quorum_error)
    return FAILURE if errors else SUCCESS


async def _select_safe_levels(
    router: RequestRouter, arguments: argparse.Namespace, requested: Mapping[str, int], tool: str
) -> dict[str, int]:
    """Return the levels to send, and print any warnings about them. Raises ``GuardError`` for a harmful update."""
    levels = dict(requested)
    if _select_upgrade_type(arguments) is not UpgradeType.UPGRADE:
        return levels

    images = ImageReader(router)
    conversion = ConversionDecision()
    if levels.get(KRAFT_VERSION):
        conversion = await check_conversion(router, images, arguments)
    if conversion.is_left_out:
        del levels[KRAFT_VERSION]
    if levels.get(ELIGIBLE_LEADER_REPLICAS_VERSION):
        await check_min_isr(router, images, arguments, levels)
    for warning in conversion.warnings:
        print_error(tool, f"warning: {warning}")
    return levels


async def _send_updates(
    router: RequestRouter, arguments: argparse.Namespace, levels: Mapping[str, int], tool: str
) -> dict[str, ClientError]:
    """Send the updates, and return the error of each feature that was not updated."""
    upgrade_type = _select_upgrade_type(arguments)
    levels_before = None
    try:
        if not arguments.dry_run:
            levels_before = (await describe_features(router)).finalized_features
        updates = [FeatureUpdate(name, level, upgrade_type) for name, level in levels.items()]
        results = await update_features(router, updates, validate_only=arguments.dry_run)
    except ClientError as request_error:
        errors = dict.fromkeys(levels, request_error)
    else:
        return {name: error for name, error in results.items() if error is not None}

    # The failed request may still have changed some levels, unless it was a dry run or was never sent.
    if levels_before is None:
        return errors
    changed_features = await _find_changed_features(router, levels_before, levels)
    if changed_features is None:
        print_error(tool, "warning: cannot read which levels changed; check with describe")
        return errors
    for name in sorted(changed_features):
        print_error(tool, f"warning: {name} changed to {levels[name]} although the request failed")
        del errors[name]
    return errors


def _select_upgrade_type(arguments: argparse.Namespace) -> UpgradeType:
    if arguments.verb == "upgrade":
        return UpgradeType.UPGRADE
    return UpgradeType.UNSAFE_DOWNGRADE if arguments.unsafe else UpgradeType.SAFE_DOWNGRADE


async def _find_changed_features(
    router: RequestRouter, levels_before: Mapping[str, int], requested_levels: Mapping[str, int]
) -> set[str] | None:
    """Return the features that have moved to their requested level, or ``None`` if the levels cannot be read."""
    with trio.move_on_after(_RECHECK_TIMEOUT_S):
        try:
            levels_after = dict((await describe_features(router)).finalized_features)
            # A broker's ApiVersions may lag behind the leader, so kraft.version is confirmed with the quorum.
            if requested_levels.get(KRAFT_VERSION) and not levels_after.get(KRAFT_VERSION):
                is_dynamic = await has_dynamic_quorum(router)
                levels_after[KRAFT_VERSION] = 1 if is_dynamic else 0
        except ClientError:
            return None
        return {
            name
            for name, level in requested_levels.items()
            if levels_before.get(name, 0) != level and levels_after.get(name, 0) == level
        }
    return None


async def _check_quorum_is_dynamic(router: RequestRouter, tool: str) -> ClientError | None:
    """Return ``None`` if the quorum is verifiably dynamic. Otherwise print a warning, and return the reason."""
    try:
        if await has_dynamic_quorum(router):
            return None
    except ClientError as error:
        print_error(tool, f"warning: until the quorum is known to be dynamic, {KEEP_VOTERS_ADVICE}")
        return OutcomeUnknownError(f"The level was accepted, but the quorum cannot be read: {error}")
    print_error(tool, f"warning: the quorum is still static; {KEEP_VOTERS_ADVICE}")
    return ClientError("The level was accepted but had no effect: making a quorum dynamic needs Kafka 4.1 or later.")


def _print_results(
    arguments: argparse.Namespace,
    levels: Mapping[str, int],
    errors: Mapping[str, ClientError],
    quorum_error: ClientError | None,
) -> None:
    """Print a line per feature. If several features all failed for the same reason, that is printed only once."""
    reasons = {_describe_error(error) for error in errors.values()}
    has_shared_reason = len(levels) > 1 and len(errors) == len(levels) and len(reasons) == 1

    for name, level in levels.items():
        if name in errors:
            line = _describe_failure(arguments, name, level, errors[name])
            if not has_shared_reason:
                line += f" {_describe_error(errors[name])}"
        elif name == KRAFT_VERSION and quorum_error is not None:
            line = f"{name}: {_describe_error(quorum_error)}"
        else:
            line = _describe_success(arguments, name, level)
        print(line)

    if has_shared_reason:
        print(f"The reason for each: {reasons.pop()}")
    if errors:
        print(f"{len(errors)} out of {len(levels)} operation(s) failed.", file=sys.stderr)


def _describe_success(arguments: argparse.Namespace, feature: str, level: int) -> str:
    auxiliary = "can be" if arguments.dry_run else "was"
    participle = f"{arguments.verb}d"
    return f"{one_line(feature)} {auxiliary} {participle}{_format_target(arguments.verb, level)}."


def _describe_failure(arguments: argparse.Namespace, feature: str, level: int, error: ClientError) -> str:
    verb = arguments.verb
    opening = "Can not" if arguments.dry_run else "Could not"
    action = f"confirm the {verb} of" if error.outcome_unknown else verb
    return f"{opening} {action} {one_line(feature)}{_format_target(verb, level)}."


def _format_target(verb: str, level: int) -> str:
    return "" if verb == "disable" else f" to {level}"


def _describe_error(error: ClientError) -> str:
    if not isinstance(error, AdminError) or not error.server_message or error.note or error.outcome_unknown:
        return one_line(str(error))
    # The controller's message for a rejected level is self-explanatory.
    if error.code == ErrorCode.INVALID_UPDATE_VERSION:
        return one_line(error.server_message)
    return one_line(f"{error.name} ({error.code}): {error.server_message}")
