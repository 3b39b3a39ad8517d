"""UpdateFeatures, key 57, versions 0–2, both listeners. KIP-584, KIP-778, KIP-1022; kraft.version by KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_UPDATE_VERSION (95) if any update is rejected; none is applied then. Release 3.9 instead reports this error
   per feature, and applies the others.

``decisions.features`` has the checks and the records. With config validation on, a change of metadata.version is also
audited. An error names the feature and the first node that blocks it, or all blocking configs. The log, and the
response to a dry run, name every blocker and its remedy.

Version 0 has no upgrade type. Its AllowDowngrade flag is ignored, as by real controllers. A successful response has a
null error message, and in versions 0 and 1 a list of the features. The timeout has no effect.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.features import FeatureContext, Update, range_map
from kafkaproto.kraft.controller_rules.release_changes import ATOMIC_FEATURE_UPDATES, KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.diagnosis.blocker_report import Report
from kafkaproto.kraft.diagnosis.blockers import UpgradeContext, find_blockers
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.layout.nodes import MAX_TEXT
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.update_features_response import UpdatableFeatureResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import infer_release, is_since
from mockcontroller.decisions.features.records import update_batches
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

RESULTS_LAST_VERSION = 1
"""The last version whose response has a result for each feature."""
NO_ERROR_TEXT = "NONE"
"""The error message that real controllers of 4.0 to 4.4 send for each feature of a successful update."""

_REJECTED = int(ErrorCode.INVALID_UPDATE_VERSION)
_TRUNCATION_NOTICE = " … (the controller's log has all of it)"

logger = logging.getLogger("mockcontroller.features")


@writes(ApiKey.UPDATE_FEATURES, operation=AclOperation.ALTER)
def update_features(node: NodeState, context: RequestContext) -> ControllerResult:
    """Finalize the requested levels, or report what blocks them."""
    request = context.request.body
    assert isinstance(request, UpdateFeaturesRequest)
    feature_context = build_feature_context(node)
    updates = [
        Update(update.feature, update.max_version_level, update.upgrade_type) for update in request.feature_updates
    ]
    _log_skipped_controllers(feature_context, updates)
    if not feature_context.is_since(ATOMIC_FEATURE_UPDATES):
        return _update_separately(node, feature_context, updates, dry_run=request.validate_only)

    error_message = _check_updates(node, feature_context, updates, dry_run=request.validate_only)
    if error_message:
        return ControllerResult.reject(UpdateFeaturesResponse(error_code=_REJECTED, error_message=error_message))

    response = UpdateFeaturesResponse(error_message=None)
    if context.request.api_version <= RESULTS_LAST_VERSION:
        response.results = [
            UpdatableFeatureResult(feature=update.feature, error_message=NO_ERROR_TEXT) for update in updates
        ]
    if request.validate_only:
        return ControllerResult.nothing_to_write(response)

    voters = _list_voters_with_directories(node)
    batches = update_batches(feature_context, updates, voters, node.config.configs.min_insync_replicas)
    return ControllerResult.writes(response, *batches)


def _update_separately(
    node: NodeState, feature_context: FeatureContext, updates: Sequence[Update], *, dry_run: bool
) -> ControllerResult:
    """Accept or reject each feature on its own, as release 3.9 does. The last update of a feature counts."""
    updates_by_name = {update.feature: update for update in updates}
    response = UpdateFeaturesResponse(error_message="")
    accepted = []
    for name, update in sorted(updates_by_name.items()):
        error_message = _check_updates(node, feature_context, [update], dry_run=dry_run)
        code = _REJECTED if error_message else 0
        response.results.append(UpdatableFeatureResult(feature=name, error_code=code, error_message=error_message))
        if not error_message:
            accepted.append(update)

    if dry_run:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, *update_batches(feature_context, accepted, voters=()))


def _check_updates(
    node: NodeState, feature_context: FeatureContext, updates: Sequence[Update], *, dry_run: bool
) -> str | None:
    """Return the error message if anything blocks the updates, and log the blockers and the omitted checks."""
    report = find_blockers(feature_context, updates, UpgradeContext.of(node))
    if not report.blocked:
        for omission in report.omissions:
            logger.warning("%s", omission.text)
        return None

    for line in report.lines():
        logger.warning("%s", line)
    return _truncate(_format_error(report, dry_run=dry_run), MAX_TEXT, _TRUNCATION_NOTICE)


def build_feature_context(node: NodeState) -> FeatureContext:
    """Collect the parts of the node's current state that feature validation needs."""
    behaviour = node.config.behaviour
    silent_voters = frozenset(voter.voter_id for voter in node.live_voters() if not _has_reported(node, voter))
    return FeatureContext(
        image=node.pending,
        facts=node.facts,
        node_id=node.node_id,
        static_voters=node.config.static_voters,
        patched=behaviour.patched,
        silent_voters=silent_voters,
        follows_trunk=behaviour.follows_trunk,
    )


def _has_reported(node: NodeState, voter: Voter) -> bool:
    """Return whether the voter has sent its kraft.version range to this leader."""
    raft = node.raft
    voter_id = voter.voter_id
    if voter_id in raft.remote_voter_ids or voter_id in raft.dead:
        has_fetched = raft.replication.followers.find(voter_id, voter.directory_id) is not None
        if not has_fetched:
            return False
    elif voter_id not in raft.members:
        # A simulated voter counts as having reported.
        return True

    # Another voter reports its range only if its release can upgrade kraft.version. An unknown release counts as such.
    registration = node.pending.registrations.get(voter_id)
    if voter_id == node.node_id or registration is None:
        return True
    release = infer_release(range_map(registration.features))
    return release is None or is_since(release, KRAFT_VERSION_UPGRADE)


def _format_error(report: Report, *, dry_run: bool) -> str:
    """Format the error message of a blocked update.

    As in real Kafka, the message names the first obstacle. If that is a config, all configs are named, and a dry run
    names every obstacle. The message is kept short, since Kafka's own tool prints it once for each feature.
    """
    descriptions = report.texts()
    first_obstacle = report.obstacles[0]
    if dry_run and len(descriptions) > 1:
        total = len(descriptions)
        numbered = [f"[{number}/{total}] {description}." for number, description in enumerate(descriptions, start=1)]
        return _join_within_limit(numbered, separator=" ")

    if first_obstacle.is_config:
        config_count = len(report.obstacles)
        noun = "config" if config_count == 1 else "configs"
        prefix = first_obstacle.update.format_rejection(f"{config_count} {noun} would be against its rules: ")
        reasons = [obstacle.found.reason for obstacle in report.obstacles]
        return _join_within_limit(reasons, separator="; ", prefix=prefix)
    if dry_run:
        return _join_within_limit(descriptions, separator="")

    # A node that blocks several features counts as one obstacle.
    obstacle_count = len({obstacle.in_the_way for obstacle in report.obstacles})
    if obstacle_count > 1:
        note = f"first of {obstacle_count}{report.or_more} obstacles; the controller's log and a dry run name all"
        return f"{first_obstacle.text} ({note})"
    return first_obstacle.text


def _join_within_limit(parts: Sequence[str], *, separator: str, prefix: str = "") -> str:
    """Join the parts into a text that fits a protocol string.

    If the text is too long, every part is truncated to an equal share, so that no part is missing.
    """
    text = prefix + separator.join(parts)
    if len(text.encode("utf-8", "replace")) <= MAX_TEXT:
        return text

    available_bytes = MAX_TEXT - len(f"{prefix}{_TRUNCATION_NOTICE}".encode())
    bytes_per_part = available_bytes // len(parts) - len(separator)
    short_parts = [_truncate(part, bytes_per_part, suffix="…") for part in parts]
    return _truncate(prefix + separator.join(short_parts) + _TRUNCATION_NOTICE, MAX_TEXT, _TRUNCATION_NOTICE)


def _truncate(text: str, max_bytes: int, suffix: str) -> str:
    """Truncate the text to ``max_bytes`` of UTF-8. A truncated text ends with ``suffix``."""
    encoded = text.encode("utf-8", "replace")
    if len(encoded) <= max_bytes:
        return text
    kept_bytes = max(0, max_bytes - len(suffix.encode()))
    # A character that is cut in the middle is dropped.
    return encoded[:kept_bytes].decode("utf-8", "ignore") + suffix


def _log_skipped_controllers(feature_context: FeatureContext, updates: list[Update]) -> None:
    summary = ", ".join(f"{update.feature}={update.level}" for update in updates) or "nothing"
    for controller_id in feature_context.skipped():
        logger.info("deciding on %s without controller %d: it is decommissioned", summary, controller_id)


def _list_voters_with_directories(node: NodeState) -> list[Voter]:
    """Return the voters with their directory ids, which the voters of a static quorum lack.

    A node that does not run in this mock gets a generated directory id.
    """
    voters = []
    for voter in node.live_voters():
        if voter.directory_id == ZERO_UUID:
            voter = voter._replace(directory_id=node.raft.directory_id(voter.voter_id, node.random))
        voters.append(voter)
    return voters
