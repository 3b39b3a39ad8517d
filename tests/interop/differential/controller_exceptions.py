"""The exceptions to the comparison of controllers. Every run exercises each entry, so none can become obsolete.

`AVOIDED` requests are skipped, each for the reason that its entry gives.
`make soak AREA=interop` sends each example that has an effect on its own, and checks that effect.
`ALLOWED_DIFFERENCES` are sent, and may differ only as described.

Some requests are never generated:

- UpdateRaftVoter, because followers send it, and this quorum has none. The interop tests cover this API.
- AddRaftVoter with a reachable endpoint, because the new voter would have to replicate the log.
- Timeouts that are short enough to race.
"""

from collections.abc import Sequence

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.controller_rules.features import Cause
from kafkaproto.messages import (
    AddRaftVoterRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from tests.interop.differential.exceptions import AllowedDifference, AvoidedRequest, Difference, Effect
from tests.support.differential.responses import extract_mentions
from tests.support.differential.steps import (
    FAR_AHEAD,
    NO_DIRECTORY,
    RANGES,
    Step,
    View,
    build_broker_registration,
    build_controller_registration,
    build_directory_id,
    build_feature_update,
    build_heartbeat,
    build_topic_creation,
    build_topic_deletion,
)
from tests.support.releases import NEWEST_RELEASE

# The range of metadata.version that Kafka 4.4 supports.
_MIN_LEVEL, _MAX_LEVEL = RANGES[NEWEST_RELEASE][METADATA_VERSION]
_OLD_CONTROLLER_LEVELS = {4: 25, 5: 26, 6: 27}
"""The highest metadata.version by controller id. All differ, and all are below _MAX_LEVEL."""

_BROKER_ID = 5
"""An arbitrary id that the random requests do not register."""


def _describes_malformed_node(message: Message, _view: View) -> bool:
    if isinstance(message, AddRaftVoterRequest):
        return not all(listener.name and listener.host for listener in message.listeners)
    if not isinstance(message, BrokerRegistrationRequest | ControllerRegistrationRequest):
        return False
    protocols = set(SecurityProtocol)
    is_well_formed = all(
        listener.host and listener.port and listener.security_protocol in protocols for listener in message.listeners
    )
    if isinstance(message, BrokerRegistrationRequest):
        is_well_formed &= message.broker_id >= 0 and all(listener.name for listener in message.listeners)
    return not is_well_formed


def _raises_kraft_version_among_others(message: Message, view: View) -> bool:
    if not isinstance(message, UpdateFeaturesRequest) or message.validate_only:
        return False
    # A voter has a directory id only once kraft.version is raised.
    if view.directory_id != NO_DIRECTORY:
        return False
    features = [update.feature for update in message.feature_updates]
    return len(features) > 1 and KRAFT_VERSION in features


def _loses_directory_after_deletion(message: Message, view: View) -> bool:
    return isinstance(message, BrokerHeartbeatRequest) and bool(message.offline_log_dirs) and view.has_deleted_topics


def _names_another_node(difference: Difference) -> bool:
    """Match rejections that name different nodes, provided that the mock also found the real controller's node."""
    if not difference.rejections or difference.rejections[0].cause not in (Cause.BROKER, Cause.CONTROLLER):
        return False
    first = difference.rejections[0]
    if difference.error_codes != {ErrorCode.INVALID_UPDATE_VERSION}:
        return False
    similar = [other for other in difference.rejections if other.update == first.update and other.cause == first.cause]
    real_mentions = extract_mentions(difference.real)
    return any(real_mentions <= extract_mentions({"errorMessage": rejection.text}) for rejection in similar)


def _names_another_feature(difference: Difference) -> bool:
    """Match a dry run in which the mock has found Kafka's reason first, but names that node for metadata.version."""
    if not difference.rejections or difference.error_codes != {ErrorCode.INVALID_UPDATE_VERSION}:
        return False
    first, *others = difference.rejections
    blocked_features = {other.update.feature for other in others if other.node_id == first.node_id}
    if not difference.message.validate_only or first.node_id is None or METADATA_VERSION not in blocked_features:
        return False
    if not {METADATA_VERSION, str(first.node_id)} <= extract_mentions(difference.mock):
        return False
    real_mentions = extract_mentions(difference.real)
    return bool(real_mentions) and real_mentions <= extract_mentions({"errorMessage": first.text})


def _build_offline_directory_heartbeat(view: View) -> Message:
    return BrokerHeartbeatRequest(
        broker_id=_BROKER_ID,
        broker_epoch=view.get_broker_epoch(_BROKER_ID),
        current_metadata_offset=FAR_AHEAD,
        offline_log_dirs=[build_directory_id(_BROKER_ID)],
    )


def _build_blocked_upgrade() -> list[Step]:
    """Build an upgrade that several old controllers block, and then upgrade them so that they block no later step."""
    steps = []
    for controller_id, max_level in _OLD_CONTROLLER_LEVELS.items():
        ranges = {**RANGES[NEWEST_RELEASE], METADATA_VERSION: (_MIN_LEVEL, max_level)}
        steps.append(build_controller_registration(controller_id, ranges=ranges))
    steps.append(build_feature_update({METADATA_VERSION: _MAX_LEVEL}))
    steps += [build_controller_registration(controller_id) for controller_id in _OLD_CONTROLLER_LEVELS]
    return steps


MALFORMED_NODE = AvoidedRequest(
    name="a malformed id or endpoint of a node",
    reason="the comparison covers only well-formed descriptions of nodes",
    effect=None,
    matches=_describes_malformed_node,
    example=build_broker_registration(broker_id=-1),
)

AVOIDED: Sequence[AvoidedRequest] = (
    AvoidedRequest(
        name="kraft.version raised among other features",
        reason="a real controller raises it even if a later update is rejected, while the mock applies all or none",
        effect=Effect.RAISES_KRAFT_VERSION,
        matches=_raises_kraft_version_among_others,
        example=build_feature_update({KRAFT_VERSION: 1, METADATA_VERSION: _MIN_LEVEL - 1}),
    ),
    MALFORMED_NODE,
    AvoidedRequest(
        name="a directory offline after a topic was deleted",
        reason="if the broker was fenced during the deletion, a real controller still finds the partitions "
        "in the directory, returns UNKNOWN_SERVER_ERROR, and resigns",
        effect=Effect.RESIGNS,
        matches=_loses_directory_after_deletion,
        example=Step(version=1, message=_build_offline_directory_heartbeat),
        before=(
            build_broker_registration(_BROKER_ID),
            build_heartbeat(_BROKER_ID),
            build_topic_creation("t", _BROKER_ID),
            build_heartbeat(_BROKER_ID, fence=True),
            build_topic_deletion("t"),
            build_heartbeat(_BROKER_ID),
        ),
        real_error=ErrorCode.UNKNOWN_SERVER_ERROR,
    ),
)

NAMED_FEATURE = AllowedDifference(
    name="which of a node's unsupported features a dry run names",
    reason="the mock names each node once, and prefers metadata.version",
    matches=_names_another_feature,
    example=[build_feature_update({"group.version": 98, METADATA_VERSION: 99}, validate_only=True)],
)

ALLOWED_DIFFERENCES: Sequence[AllowedDifference] = (
    NAMED_FEATURE,
    AllowedDifference(
        name="which of several nodes is named",
        reason="a real controller names the first node in hash order, and the mock the node with the lowest id",
        matches=_names_another_node,
        example=_build_blocked_upgrade(),
    ),
)
