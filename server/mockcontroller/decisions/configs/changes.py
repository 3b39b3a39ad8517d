"""The validation and records shared by IncrementalAlterConfigs and AlterConfigs.

These are the checks of one resource, in the order that was measured on real 4.4.0 controllers:

1. UNSUPPORTED_VERSION (35) for a type of resources that doesn't exist.
2. INVALID_REQUEST (42) for a resource that the request names twice.
3. CLUSTER_AUTHORIZATION_FAILED (31), or the same for a topic (29) or group (30), without ALTER_CONFIGS permission.
4. NOT_CONTROLLER (41) for the whole request, if the node is not active and a resource has passed the checks so far.
5. What the operation itself rejects.
6. INVALID_CONFIG (40) with ELR enabled, if min.insync.replicas is altered for a broker or deleted cluster-wide.
7. INVALID_REQUEST (42) for an invalid broker id, or an unnamed topic, group or metrics subscription.
8. INVALID_TOPIC_EXCEPTION (17) for a name that no topic can have.
9. INVALID_CONFIG (40) for bad values of a topic, a group or a subscription. Those of a topic are checked each by itself
   and then together. For a config that no subscription has, and for an interval that is out of range, it is
   INVALID_REQUEST (42).
10. BROKER_ID_NOT_REGISTERED (102) or UNKNOWN_TOPIC_OR_PARTITION (3) for a broker or topic that doesn't exist.
11. POLICY_VIOLATION (44) for the whole request, if it would write more than 10,000 records.

With validation on, the values of brokers are checked as well, and only values that change are checked.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.config.values import whole_number
from kafkaproto.constants import AclOperation, AclResourceType, ConfigResourceType
from kafkaproto.messages import ClearElrRecord, ConfigRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, is_since
from kafkaproto.schema.config_facts import PARTS
from mockcontroller.decisions.record_limit import RECORDS_MAX, TOO_MANY_RECORDS
from mockcontroller.decisions.release_changes import (
    GROUP_CONFIGS,
    IGNORES_REMOVED_CONFIGS,
    REGISTERED_CONTROLLER_CONFIGS,
    REMOVED_TOPIC_CONFIGS,
)
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.acls import CLUSTER, AclPattern
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.options.configs import MIN_INSYNC_REPLICAS, check_topic_name
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef

KNOWN_TYPES = frozenset(ConfigResourceType)
"""The types of resources that have configs, and that of loggers."""

NO_TOPIC = Resource(ConfigResourceType.TOPIC, "")

INTERVAL = "interval.ms"


NewValues = Mapping[str, str | None]
"""The wanted value of each config, by name. ``None`` takes the value away."""


class Decision(NamedTuple):
    """``refusals`` has an entry for each resource of the request. It is ``None`` if the resource's changes are made.

    ``batches`` has the records of these changes. If the request names a resource twice, it gets one result if its type
    is in ``merged``, and two otherwise.
    """

    refusals: list[Rejection | None]
    batches: tuple[PendingBatch, ...] = ()
    merged: Collection[int] = ()


Result = tuple[Resource, int, str | None]
"""Resource, error code and text."""


def build_result(
    node: NodeState, resources: Sequence[Resource], decision: Decision, respond: Callable[[Iterable[Result]], Message]
) -> ControllerResult:
    """The outcome of either request. If the commit fails, every resource gets NOT_CONTROLLER."""
    lost = Decision([node.not_controller()] * len(resources))
    waits = None in decision.refusals
    return ControllerResult(
        respond(_results(resources, decision)), decision.batches, waits=waits, lost=respond(_results(resources, lost))
    )


def _results(resources: Sequence[Resource], decision: Decision) -> Iterator[Result]:
    found = {
        (resource, None if resource.type in decision.merged else place): rejection
        for place, (resource, rejection) in enumerate(zip(resources, decision.refusals, strict=True))
    }
    for (resource, _), rejection in found.items():
        code, text = (ErrorCode.NONE, None) if rejection is None else rejection
        yield resource, int(code), text


def decide(
    node: NodeState,
    context: RequestContext,
    resources: Sequence[Resource],
    wanted: Callable[[int], NewValues],
    *,
    validate_only: bool,
    loggers: Callable[[int], Rejection | None] | None = None,
) -> Decision:
    """``wanted`` gives the new values for the resource at that place of the request. It may raise ``ApiError``.

    ``loggers`` alters the levels of loggers at that place. It is ``None`` for the request that can't do so.
    """
    counts = Counter(resources)
    rejections: list[Rejection | None] = []
    requested: list[int] = []
    for place, resource in enumerate(resources):
        if loggers is not None and resource.type == ConfigResourceType.BROKER_LOGGER:
            rejections.append(loggers(place))
            continue
        rejection = _rejection_at_once(node, context, resource, counts[resource])
        rejections.append(rejection)
        if rejection is None:
            requested.append(place)
    if requested and not node.is_active:
        return Decision([node.not_controller()] * len(resources))
    records: list[ConfigRecord] = []
    for place in requested:
        resource = resources[place]
        try:
            found = list(_records(node.pending.configs.get(resource, {}), resource, wanted(place)))
            _check_result(node, resource, found)
            records += found
        except ApiError as error:
            rejections[place] = error.rejection
    if len(records) > RECORDS_MAX:
        return Decision([TOO_MANY_RECORDS] * len(resources))
    batches = (
        (PendingBatch.data(*records, *build_clear_elr_records(node, records)),) if records and not validate_only else ()
    )
    return Decision(rejections, batches, KNOWN_TYPES if loggers is None else PARTS)


def build_clear_elr_records(node: NodeState, records: Iterable[ConfigRecord]) -> list[ClearElrRecord]:
    """The records that follow these configs while eligible leader replicas are finalized (KIP-966).

    A change of min.insync.replicas, of a topic or of the cluster, changes which replicas may lead, so that what
    partitions remember of them is void.
    """
    if not node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0):
        return []
    changed = dict.fromkeys(record.resource_name for record in records if record.name == MIN_INSYNC_REPLICAS)
    return [ClearElrRecord(topic_name=name) for name in changed]


def is_known_type(node: NodeState, resource: Resource) -> bool:
    """Whether the node's release has resources of this type."""
    if resource.type == ConfigResourceType.GROUP:
        return is_since(node.config.release, GROUP_CONFIGS)
    return resource.type in KNOWN_TYPES


def _rejection_at_once(node: NodeState, context: RequestContext, resource: Resource, count: int) -> Rejection | None:
    """Make the checks that come before the one whether the node is active."""
    if not is_known_type(node, resource):
        return ErrorCode.UNSUPPORTED_VERSION, f"there is no resource type {resource.type}"
    if count > 1:
        return ErrorCode.INVALID_REQUEST, "the resource appears twice in the request"
    rejection = check_permission(node, context, resource, AclOperation.ALTER_CONFIGS)
    if rejection is None and resource.type == ConfigResourceType.BROKER_LOGGER:
        return ErrorCode.INVALID_REQUEST, "levels of loggers are not altered by this request"
    return rejection


def check_permission(
    node: NodeState, context: RequestContext, resource: Resource, operation: AclOperation
) -> Rejection | None:
    """The error (29, 30 or 31) if the client may not do the operation with the configs of the resource."""
    code, what, protected = _AUTHORIZED_BY.get(resource.type, _BY_CLUSTER)
    pattern = CLUSTER if protected == AclResourceType.CLUSTER else AclPattern(protected, resource.name)
    if node.permits(context, operation, pattern):
        return None
    return code, f"the principal lacks permission for the configs of the {what}"


_BY_CLUSTER = (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "cluster", AclResourceType.CLUSTER)
_AUTHORIZED_BY: Mapping[int, tuple[ErrorCode, str, AclResourceType]] = {
    ConfigResourceType.TOPIC: (ErrorCode.TOPIC_AUTHORIZATION_FAILED, "topic", AclResourceType.TOPIC),
    ConfigResourceType.GROUP: (ErrorCode.GROUP_AUTHORIZATION_FAILED, "group", AclResourceType.GROUP),
}
"""The error code, noun and ACL resource type by config resource type. Other types use the cluster's ACLs."""


def _records(current: Mapping[str, str], resource: Resource, values: NewValues) -> Iterator[ConfigRecord]:
    for name, value in values.items():
        # Kafka writes a broker's config even if nothing changes, so that the broker reads its files again.
        if resource.type == ConfigResourceType.BROKER or current.get(name) != value:
            yield ConfigRecord(resource_type=resource.type, resource_name=resource.name, name=name, value=value)


def _check_result(node: NodeState, resource: Resource, records: Sequence[ConfigRecord]) -> None:
    eligible_replicas = node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
    if eligible_replicas and resource.type == ConfigResourceType.BROKER:
        for record in records:
            if record.name == MIN_INSYNC_REPLICAS and (resource.name or record.value is None):
                what = "of one broker can't be altered" if resource.name else "of the cluster can't be deleted"
                text = f"{MIN_INSYNC_REPLICAS} {what} while {ELIGIBLE_LEADER_REPLICAS_VERSION} is finalized"
                raise ApiError(ErrorCode.INVALID_CONFIG, text)
    if resource == NO_TOPIC:
        raise ApiError(ErrorCode.INVALID_REQUEST, "topics have no default configs of their own")
    check_name(resource)
    current = node.pending.configs.get(resource, {})
    changed = {
        record.name: record.value
        for record in records
        if record.value is not None and current.get(record.name) != record.value
    }
    result = {**current, **{record.name: record.value for record in records}}
    if resource.type == ConfigResourceType.TOPIC and is_since(node.config.release, IGNORES_REMOVED_CONFIGS):
        result |= dict.fromkeys(REMOVED_TOPIC_CONFIGS.keys() - changed.keys())
    check_values(node, resource, {name: value for name, value in result.items() if value is not None}, changed)
    _check_exists(node, resource)


def check_name(resource: Resource) -> None:
    """Raise ``ApiError`` for a name that no such resource can have."""
    if resource.type == ConfigResourceType.TOPIC:
        fault = check_topic_name(resource.name)
        if fault is not None:
            raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, fault)
    elif resource.type in (ConfigResourceType.CLIENT_METRICS, ConfigResourceType.GROUP):
        if not resource.name:
            what = "groups" if resource.type == ConfigResourceType.GROUP else "subscriptions to client metrics"
            raise ApiError(ErrorCode.INVALID_REQUEST, f"{what} have no default configs, so each needs a name")
    elif resource.name:
        broker_id = whole_number(resource.name, 32)
        if broker_id is None or broker_id < 0:
            raise ApiError(
                ErrorCode.INVALID_REQUEST, f"invalid broker id {resource.name!r}: expected an integer from 0 on"
            )


def check_values(node: NodeState, resource: Resource, result: Mapping[str, str], changed: Mapping[str, str]) -> None:
    """Raise ``ApiError`` for a bad value.

    With validation on, only changed values are checked. Otherwise all are, except broker configs.
    """
    settings = node.config.configs
    broker = resource.type == ConfigResourceType.BROKER
    looked_at = changed if settings.validation else {} if broker else result
    if not looked_at:
        return
    # Imported only when there is a value to check, because the definitions take time to read.
    from kafkaproto.config.builtin import definitions
    from mockcontroller.decisions.configs.rules import rules_of

    part = PARTS[resource.type]
    own = {"broker": rules_of(settings).broker, "topic": rules_of(settings).topic}
    known = own.get(part) or definitions(part, settings.release)
    metrics = resource.type == ConfigResourceType.CLIENT_METRICS
    unknown = [] if broker else [name for name in looked_at if known.key_of(name) is None]
    if unknown:
        code = ErrorCode.INVALID_REQUEST if metrics else ErrorCode.INVALID_CONFIG
        raise ApiError(code, f"no {part.replace('_', ' ')} has a config {unknown[0]}")
    level = node.pending.features.metadata_version if settings.validation else None
    violations = [violation for name, value in looked_at.items() for violation in known.violations(name, value, level)]
    if violations:
        out_of_range = metrics and any(violation.config == INTERVAL for violation in violations)
        parsed = all(_is_parsed(known, violation.config, looked_at[violation.config]) for violation in violations)
        code = ErrorCode.INVALID_REQUEST if out_of_range and parsed else ErrorCode.INVALID_CONFIG
        raise ApiError(code, "; ".join(str(violation) for violation in violations))
    if resource.type == ConfigResourceType.TOPIC:
        _check_together(known, result, looked_at)


def _check_together(known: ConfigDef, result: Mapping[str, str], looked_at: Mapping[str, str]) -> None:
    """Raise ``ApiError`` if values of a topic contradict each other, or this node can't have them.

    Dynamic broker configs are ignored.
    """
    if not looked_at.keys().isdisjoint(_LAGS):
        texts = [result.get(name) or known.keys[name].default_text or "" for name in _LAGS]
        # With validation on, a value that is not altered is not checked, and may be no number at all.
        if all(_is_parsed(known, name, text) for name, text in zip(_LAGS, texts, strict=True)):
            least, most = (int(text.strip()) for text in texts)
            if least > most:
                text = f"{_LAGS[0]}={least} is above {_LAGS[1]}={most}"
                raise ApiError(ErrorCode.INVALID_CONFIG, text)
    if known.parse(_TIERED, looked_at.get(_TIERED, "false")):
        text = f"{_TIERED}: this node has no remote log storage (remote.log.storage.system.enable)"
        raise ApiError(ErrorCode.INVALID_CONFIG, text)


_LAGS = ("min.compaction.lag.ms", "max.compaction.lag.ms")
_TIERED = "remote.storage.enable"


def _is_parsed(known: ConfigDef, name: str, value: str) -> bool:
    """Whether the text is a value of the config's type. It may still break a rule."""
    from kafkaproto.config.values import ConfigError

    try:
        parsed = known.parse(name, value)
    except ConfigError:
        return False
    return not isinstance(parsed, tuple) or "" not in parsed


def _check_exists(node: NodeState, resource: Resource) -> None:
    image = node.pending
    if resource.type == ConfigResourceType.TOPIC:
        if image.topics.id_of(resource.name) is None:
            raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {resource.name}")
    elif resource.type == ConfigResourceType.BROKER and resource.name:
        number = int(resource.name)
        by_registration = is_since(node.config.release, REGISTERED_CONTROLLER_CONFIGS) and number in image.registrations
        if not (by_registration or number in image.brokers or number in node.config.static_voters):
            raise ApiError(ErrorCode.BROKER_ID_NOT_REGISTERED, f"no node {number} is registered")
