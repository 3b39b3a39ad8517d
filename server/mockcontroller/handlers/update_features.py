"""UpdateFeatures, key 57, versions 0–2, both listeners. KIP-584, KIP-778, KIP-1022; kraft.version by KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_UPDATE_VERSION (95) if anything stands against one of the updates. Either all are made or none.

``features`` says what is checked in which order (F1), and ``feature_records`` which records are written. With
validation of configs on, a change of metadata.version is audited after those checks (C5, ``config_audit``).

A refusal names the feature, and if a node is the cause, that node and its range (F2). If configs are the cause, it
names all of them. The log, and the answer to a dry run, name everything that stands against the updates, and what would
help. Each decision logs which controllers it skipped (D2), and what it could not audit.

Version 0 has no upgrade type. Its flag that allows a downgrade is ignored, as by real controllers from 4.0 on. Success
has a null message, and in versions 0 and 1 a list of the features. A refusal has no such list. The time-out has no
effect, since nothing here takes long.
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
from mockcontroller.decisions.features.records import update_batches
from mockcontroller.decisions.features.validation import FeatureContext, Update
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.metadata.quorum import Voter
from mockcontroller.state.node import NodeState
from mockcontroller.upgrade.blockers import Report, UpgradeContext, find_blockers

RESULTS_LAST_VERSION = 1
NO_ERROR_TEXT = "NONE"
"""The message that real controllers of 4.0 to 4.4 give with each feature of a success."""

_CUT = " … (the controller's log has all of it)"

logger = logging.getLogger("mockcontroller.features")


@writes(ApiKey.UPDATE_FEATURES, operation=AclOperation.ALTER)
def update_features(node: NodeState, context: RequestContext) -> ControllerResult:
    """Finalize the wanted levels, or say what stands against it."""
    request = context.request.body
    assert isinstance(request, UpdateFeaturesRequest)
    situation = build_feature_context(node)
    updates = [
        Update(update.feature, update.max_version_level, update.upgrade_type) for update in request.feature_updates
    ]
    _log_skipped(situation, updates)
    report = find_blockers(situation, updates, UpgradeContext.of(node))
    if report.blocked:
        for line in report.lines():
            logger.warning("%s", line)
        return ControllerResult.refuses(_refusal(_text(report, dry_run=request.validate_only)))
    for omission in report.omissions:
        logger.warning("%s", omission.text)
    response = UpdateFeaturesResponse(error_message=None)
    if context.request.api_version <= RESULTS_LAST_VERSION:
        response.results = [
            UpdatableFeatureResult(feature=update.feature, error_message=NO_ERROR_TEXT) for update in updates
        ]
    if request.validate_only:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, *update_batches(situation, updates, _known_voters(node)))


def build_feature_context(node: NodeState) -> FeatureContext:
    """What the node's decisions are based on now."""
    return FeatureContext(
        node.pending, node.facts, node.node_id, node.config.static_voters, patched=node.config.behaviour.patched
    )


def _text(report: Report, *, dry_run: bool) -> str:
    """The text of a refusal. As in real Kafka, it names the first obstacle.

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
    """Join the parts to a text that fits into a string of the protocol.

    If it is too long, each part is cut, so that none is missing.
    """
    text = head + separator.join(parts)
    if len(text.encode("utf-8", "replace")) <= MAX_TEXT:
        return text
    room = (MAX_TEXT - len(f"{head}{_CUT}".encode())) // len(parts) - len(separator)
    return _within(head + separator.join(_within(part, room, "…") for part in parts) + _CUT, MAX_TEXT, _CUT)


def _within(text: str, most: int, cut: str) -> str:
    """The text in at most so many bytes. If it is longer, it is cut and ends with ``cut``, which always stays whole."""
    data = text.encode("utf-8", "replace")
    if len(data) <= most:
        return text
    return data[: max(0, most - len(cut.encode()))].decode("utf-8", "ignore") + cut


def _refusal(text: str) -> UpdateFeaturesResponse:
    return UpdateFeaturesResponse(
        error_code=int(ErrorCode.INVALID_UPDATE_VERSION), error_message=_within(text, MAX_TEXT, _CUT)
    )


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
