"""UpdateFeatures, key 57, versions 0–2, both listeners. KIP-584, KIP-778, KIP-1022; kraft.version by KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_UPDATE_VERSION (95) if any update is rejected; none is applied then. Release 3.9 instead reports this error
   per feature, and applies the others.

``decisions.features`` has the checks and the records. With config validation on, a change of metadata.version is also
audited. An error names the feature and the first node that blocks it, or all configs that do. The log, and the response
to a dry run, name every blocker and its remedy.

Version 0 has no upgrade type. Its AllowDowngrade flag is ignored, as by real controllers. Success has a null message,
and in versions 0 and 1 a list of the features. The timeout has no effect.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence

from kafkaproto.constants import AclOperation
from kafkaproto.layout.nodes import MAX_TEXT
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.update_features_response import UpdatableFeatureResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import infer_release, is_since
from mockcontroller.decisions.features.records import update_batches
from mockcontroller.decisions.features.validation import FeatureContext, Update, range_map
from mockcontroller.decisions.release_changes import ATOMIC_FEATURE_UPDATES, KRAFT_VERSION_UPGRADE
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.metadata.quorum import Voter
from mockcontroller.state.node import NodeState
from mockcontroller.upgrade.blockers import Report, UpgradeContext, find_blockers

RESULTS_LAST_VERSION = 1
NO_ERROR_TEXT = "NONE"
"""The message that real controllers of 4.0 to 4.4 give with each feature of a success."""

_REJECTED = int(ErrorCode.INVALID_UPDATE_VERSION)
_CUT = " … (the controller's log has all of it)"

logger = logging.getLogger("mockcontroller.features")


@writes(ApiKey.UPDATE_FEATURES, operation=AclOperation.ALTER)
def update_features(node: NodeState, context: RequestContext) -> ControllerResult:
    """Finalize the requested levels, or report what blocks them."""
    request = context.request.body
    assert isinstance(request, UpdateFeaturesRequest)
    situation = build_feature_context(node)
    updates = [
        Update(update.feature, update.max_version_level, update.upgrade_type) for update in request.feature_updates
    ]
    _log_skipped(situation, updates)
    if not situation.is_since(ATOMIC_FEATURE_UPDATES):
        return _update_separately(node, situation, updates, dry_run=request.validate_only)
    if error := _check(node, situation, updates, dry_run=request.validate_only):
        return ControllerResult.reject(UpdateFeaturesResponse(error_code=_REJECTED, error_message=error))
    response = UpdateFeaturesResponse(error_message=None)
    if context.request.api_version <= RESULTS_LAST_VERSION:
        response.results = [
            UpdatableFeatureResult(feature=update.feature, error_message=NO_ERROR_TEXT) for update in updates
        ]
    if request.validate_only:
        return ControllerResult.nothing_to_write(response)
    batches = update_batches(situation, updates, _known_voters(node), node.config.configs.min_insync_replicas)
    return ControllerResult.writes(response, *batches)


def _update_separately(
    node: NodeState, situation: FeatureContext, updates: Sequence[Update], *, dry_run: bool
) -> ControllerResult:
    response, accepted = UpdateFeaturesResponse(error_message=""), []
    for name, update in sorted({update.feature: update for update in updates}.items()):
        error = _check(node, situation, [update], dry_run=dry_run)
        code = _REJECTED if error else 0
        response.results.append(UpdatableFeatureResult(feature=name, error_code=code, error_message=error))
        if not error:
            accepted.append(update)
    if dry_run:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, *update_batches(situation, accepted, ()))


def _check(node: NodeState, situation: FeatureContext, updates: Sequence[Update], *, dry_run: bool) -> str | None:
    """Log the blockers, and return the error message if there are any."""
    report = find_blockers(situation, updates, UpgradeContext.of(node))
    for line in report.lines() if report.blocked else (omission.text for omission in report.omissions):
        logger.warning("%s", line)
    return _within(_text(report, dry_run=dry_run), MAX_TEXT, _CUT) if report.blocked else None


def build_feature_context(node: NodeState) -> FeatureContext:
    """The node's current state, as feature validation needs it."""
    config = node.config
    silent = frozenset(voter.voter_id for voter in node.live_voters() if not _has_reported(node, voter))
    return FeatureContext(
        node.pending, node.facts, node.node_id, config.static_voters, config.behaviour.patched, silent
    )


def _has_reported(node: NodeState, voter: Voter) -> bool:
    """Whether the voter has sent its kraft.version range to this leader. Simulated absent voters always have."""
    raft, voter_id = node.raft, voter.voter_id
    if voter_id in raft.real:
        if raft.replication.followers.find(voter_id, voter.directory_id) is None:
            return False
    elif voter_id not in raft.members and voter_id not in raft.last_fetch_ms:
        return voter_id not in raft.dead
    registration = node.pending.registrations.get(voter_id)
    release = None if registration is None else infer_release(range_map(registration.features))
    return voter_id == node.node_id or release is None or is_since(release, KRAFT_VERSION_UPGRADE)


def _text(report: Report, *, dry_run: bool) -> str:
    """The error message. As in real Kafka, it names the first obstacle.

    If that is a config, all configs are named. In a dry run every obstacle is named. The text is short, since Kafka's
    own tool prints it once for each feature.
    """
    texts, first = report.texts(), report.obstacles[0]
    count = len(texts)
    if count > 1 and dry_run:
        return _joined("", [f"[{number}/{count}] {text}." for number, text in enumerate(texts, 1)], " ")
    if first.is_config:
        configs = f"{len(report.obstacles)} config{'s'[: len(report.obstacles) != 1]}"
        head = first.update.refused(f"{configs} would be against its rules: ")
        return _joined(head, [obstacle.found.reason for obstacle in report.obstacles], "; ")
    if dry_run:
        return _joined("", texts, "")
    count = len({obstacle.in_the_way for obstacle in report.obstacles})
    if count > 1:
        return f"{first.text} (first of {count}{report.or_more} obstacles; the controller's log and a dry run name all)"
    return first.text


def _joined(head: str, parts: Sequence[str], separator: str) -> str:
    """Join the parts, within the protocol's string limit.

    If it is too long, each part is cut, so that none is missing.
    """
    text = head + separator.join(parts)
    if len(text.encode("utf-8", "replace")) <= MAX_TEXT:
        return text
    room = (MAX_TEXT - len(f"{head}{_CUT}".encode())) // len(parts) - len(separator)
    return _within(head + separator.join(_within(part, room, "…") for part in parts) + _CUT, MAX_TEXT, _CUT)


def _within(text: str, most: int, cut: str) -> str:
    """Truncate the text to this many bytes, ending with ``cut``."""
    data = text.encode("utf-8", "replace")
    if len(data) <= most:
        return text
    return data[: max(0, most - len(cut.encode()))].decode("utf-8", "ignore") + cut


def _log_skipped(situation: FeatureContext, updates: list[Update]) -> None:
    names = ", ".join(f"{update.feature}={update.level}" for update in updates)
    for controller_id in situation.skipped():
        logger.info("deciding on %s without controller %d: it is decommissioned", names or "nothing", controller_id)


def _known_voters(node: NodeState) -> list[Voter]:
    """The voters with the ids of their directories, which configured voters don't have.

    For a node that doesn't run here, the id is made up.
    """
    return [
        voter._replace(directory_id=node.raft.directory_id(voter.voter_id, node.random))
        if voter.directory_id == ZERO_UUID
        else voter
        for voter in node.live_voters()
    ]
