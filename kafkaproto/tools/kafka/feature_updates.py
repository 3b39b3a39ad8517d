"""Sends the updates of ``kafka-features``, and reports what really changed."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping

import trio

from kafkaproto.client.errors import AdminError, ClientError, OutcomeUnknownError
from kafkaproto.client.features import FeaturesAdmin, FeatureUpdate
from kafkaproto.constants import UpgradeType
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaproto.tools.arguments import FAILURE, one_line
from kafkaproto.tools.runner import SUCCESS, print_error

_CHECK_S = 10.0
"""The time for reading the state after a failure, when the cluster may be unreachable."""
_KEEP_VOTERS = "do not remove controller.quorum.voters: a static quorum can't elect a leader without it"


async def update_features(admin: FeaturesAdmin, arguments: argparse.Namespace, tool: str) -> int:
    """Apply ``arguments.levels``, print a line per feature, and return the exit code."""
    levels: dict[str, int] = dict(sorted(arguments.levels.items()))
    verb, dry_run = arguments.verb, arguments.dry_run
    kind = UpgradeType.UPGRADE
    if verb != "upgrade":
        kind = UpgradeType.UNSAFE_DOWNGRADE if arguments.unsafe else UpgradeType.SAFE_DOWNGRADE
    before: Mapping[str, int] | None = None
    changed: set[str] | None = set()
    try:
        if not dry_run:
            before = (await admin.describe_features()).finalized_features
        updates = [FeatureUpdate(name, level, kind) for name, level in levels.items()]
        results = await admin.update_features(updates, validate_only=dry_run)
        errors: dict[str, ClientError] = {name: error for name, error in results.items() if error is not None}
    except ClientError as error:
        errors = dict.fromkeys(levels, error)
        if before is not None:
            changed = await _changed(admin, before, levels)
    if changed is None:
        print_error(tool, "warning: cannot read which levels changed; check with describe")
    for name in sorted(changed or ()):
        print_error(tool, f"warning: {name} changed to {levels[name]} although the request failed")
        del errors[name]
    raised_kraft = not dry_run and levels.get(KRAFT_VERSION, 0) > 0 and KRAFT_VERSION not in errors
    ineffective = await _check_quorum(admin, tool) if raised_kraft else None
    # --release-version always includes kraft.version, and is the normal way to upgrade a static quorum too.
    if ineffective is not None and arguments.release_version is None:
        errors[KRAFT_VERSION] = ineffective
    reasons = {_reason(error) for error in errors.values()}
    shared = len(errors) == len(levels) > 1 and len(reasons) == 1
    for name, level in levels.items():
        to = "" if verb == "disable" else f" to {level}"
        if name in errors:
            failure = "Can not" if dry_run else "Could not"
            action = f"confirm the {verb} of" if errors[name].outcome_unknown else verb
            print(f"{failure} {action} {one_line(name)}{to}." + ("" if shared else f" {_reason(errors[name])}"))
        elif name == KRAFT_VERSION and ineffective is not None:
            print(f"{name}: {_reason(ineffective)}")
        else:
            print(f"{one_line(name)} {'can be' if dry_run else 'was'} {verb}d{to}.")
    if shared:
        print(f"The reason for each: {reasons.pop()}")
    if errors:
        print(f"{len(errors)} out of {len(levels)} operation(s) failed.", file=sys.stderr)
    return FAILURE if errors else SUCCESS


async def _changed(admin: FeaturesAdmin, before: Mapping[str, int], wanted: Mapping[str, int]) -> set[str] | None:
    """The features that have moved to their wanted level, or ``None`` if that can't be read."""
    with trio.move_on_after(_CHECK_S):
        try:
            after = dict((await admin.describe_features()).finalized_features)
            # A broker's ApiVersions may lag behind the leader.
            if wanted.get(KRAFT_VERSION) and not after.get(KRAFT_VERSION):
                after[KRAFT_VERSION] = int(await admin.has_dynamic_quorum())
        except ClientError:
            return None
        return {name for name, level in wanted.items() if before.get(name, 0) != level == after.get(name, 0)}
    return None


async def _check_quorum(admin: FeaturesAdmin, tool: str) -> ClientError | None:
    """Warn and return the reason, unless the quorum is verifiably dynamic."""
    try:
        if await admin.has_dynamic_quorum():
            return None
    except ClientError as error:
        print_error(tool, f"warning: until the quorum is known to be dynamic, {_KEEP_VOTERS}")
        return OutcomeUnknownError(f"The level was accepted, but the quorum cannot be read: {error}")
    print_error(tool, f"warning: the quorum is still static; {_KEEP_VOTERS}")
    return ClientError("The level was accepted but had no effect: making a quorum dynamic needs Kafka 4.1 or later.")


def _reason(error: ClientError) -> str:
    if isinstance(error, AdminError) and error.server_message and not error.outcome_unknown:
        # The controller's message for a rejected level is self-explanatory.
        name = "" if error.code == ErrorCode.INVALID_UPDATE_VERSION else f"{error.name} ({error.code}): "
        return one_line(f"{name}{error.server_message}")
    return one_line(str(error))
