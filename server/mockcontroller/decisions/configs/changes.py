"""The validation and records shared by IncrementalAlterConfigs and AlterConfigs.

These are the checks of one resource, in the order that was measured on real 4.4.0 controllers:

1. UNSUPPORTED_VERSION (35) for an unknown resource type.
2. INVALID_REQUEST (42) for a resource that the request names twice.
3. CLUSTER_AUTHORIZATION_FAILED (31), TOPIC_AUTHORIZATION_FAILED (29) or GROUP_AUTHORIZATION_FAILED (30) without
   ALTER_CONFIGS permission.
4. NOT_CONTROLLER (41) for the whole request, if the node is not active and a resource has passed the checks so far.
5. Any error of the operation itself.
6. INVALID_CONFIG (40) with ELR enabled, if min.insync.replicas is altered for a broker or deleted cluster-wide.
   The same for a change of cordoned.log.dirs below 4.3-IV0, or a new entry in it that no broker has forwarded.
7. INVALID_REQUEST (42) for an invalid broker id, or an unnamed topic, group or metrics subscription.
8. INVALID_TOPIC_EXCEPTION (17) for an invalid topic name.
9. INVALID_CONFIG (40) for invalid values of a topic, a group or a subscription. A topic's values are checked one by one
   and then together. For a subscription, an unknown config or an interval out of range gets INVALID_REQUEST (42).
10. BROKER_ID_NOT_REGISTERED (102) or UNKNOWN_TOPIC_OR_PARTITION (3) for a broker or topic that doesn't exist.
11. POLICY_VIOLATION (44) for the whole request, if it would write more than 10,000 records, ClearElrRecords included.

With ``--config-validation``, the values of brokers are checked as well, and only values that change are checked.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kafkaproto.common.constants import (
    MIN_INSYNC_REPLICAS,
    RECORDS_MAX,
    AclOperation,
    AclResourceType,
    ConfigResourceType,
)
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.controller_rules.release_changes import (
    GROUP_CONFIGS,
    IGNORES_REMOVED_CONFIGS,
    REGISTERED_CONTROLLER_CONFIGS,
    REMOVED_TOPIC_CONFIGS,
)
from kafkaproto.kraft.metadata.acls import CLUSTER, AclPattern
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import ClearElrRecord, ConfigRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, is_since
from mockcontroller.decisions.configs.cordons import check_cordon_change
from mockcontroller.decisions.configs.value_checks import check_values
from mockcontroller.decisions.record_limit import TOO_MANY_RECORDS
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

KNOWN_TYPES = frozenset(ConfigResourceType)
"""All config resource types, including that of broker loggers."""

NO_TOPIC = Resource(ConfigResourceType.TOPIC, "")
"""The topic resource with an empty name. Unlike the broker resource with that name, it does not hold defaults."""

NewValues = Mapping[str, str | None]
"""The requested value of each config, by name. ``None`` deletes the config."""

Result = tuple[Resource, int, str | None]
"""A resource with its error code and error message."""


_SUCCESS = (ErrorCode.NONE, None)


class Decision(NamedTuple):
    """The decision on a request that alters configs."""

    refusals: list[Rejection | None]
    """The error of each resource of the request, or ``None`` if the resource's changes are accepted."""
    batches: tuple[PendingBatch, ...] = ()
    """The records of the accepted changes."""
    merged: Collection[int] = ()
    """The resource types that get a single result if the request names a resource twice. Other types get two."""


class _Authorization(NamedTuple):
    """The ACLs that protect the configs of a resource, and the error if they deny access."""

    acl_resource_type: AclResourceType
    error_code: ErrorCode
    noun: str


_CLUSTER_AUTHORIZATION = _Authorization(AclResourceType.CLUSTER, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "cluster")
_AUTHORIZATIONS: Mapping[int, _Authorization] = {
    ConfigResourceType.TOPIC: _Authorization(AclResourceType.TOPIC, ErrorCode.TOPIC_AUTHORIZATION_FAILED, "topic"),
    ConfigResourceType.GROUP: _Authorization(AclResourceType.GROUP, ErrorCode.GROUP_AUTHORIZATION_FAILED, "group"),
}
"""The authorization of each config resource type that has ACLs of its own. Other types use the cluster's ACLs."""


def build_result(
    node: NodeState, resources: Sequence[Resource], decision: Decision, respond: Callable[[Iterable[Result]], Message]
) -> ControllerResult:
    """Build the handler's result for a decision. ``respond`` builds a response from the results of the resources.

    If the commit fails, every resource gets NOT_CONTROLLER.
    """
    lost_code, lost_message = node.not_controller()
    # An accepted change waits for the commit even without records, since it was compared with uncommitted values.
    is_any_accepted = None in decision.refusals
    response = respond(_list_results(resources, decision))
    response_if_lost = respond((resource, int(lost_code), lost_message) for resource in resources)
    return ControllerResult(response, decision.batches, waits=is_any_accepted, lost=response_if_lost)


def _list_results(resources: Sequence[Resource], decision: Decision) -> Collection[Result]:
    results: dict[Resource | int, Result] = {}
    for index, (resource, rejection) in enumerate(zip(resources, decision.refusals, strict=True)):
        code, message = rejection or _SUCCESS
        # The repeats of a resource share one result if they share one key.
        key = resource if resource.type in decision.merged else index
        results[key] = resource, int(code), message
    return results.values()


def decide(
    node: NodeState,
    context: RequestContext,
    resources: Sequence[Resource],
    wanted: Callable[[int], NewValues],
    *,
    validate_only: bool,
    loggers: Callable[[int], Rejection | None] | None = None,
) -> Decision:
    """Validate the changes to each resource, and build the records of those that are accepted.

    Both callbacks take an index into ``resources``. ``wanted`` returns the new values of that resource, or raises
    ``ApiError``. ``loggers`` alters the levels of a logger resource, and is ``None`` for AlterConfigs, which can't
    alter loggers.
    """
    counts = Counter(resources)
    rejections: list[Rejection | None] = []
    remaining_indexes: list[int] = []
    for index, resource in enumerate(resources):
        if loggers is not None and resource.type == ConfigResourceType.BROKER_LOGGER:
            # Logger levels are not in the metadata log, so they change at once, even on an inactive node.
            rejections.append(loggers(index))
            continue
        rejection = _precheck_resource(node, context, resource, counts[resource])
        rejections.append(rejection)
        if rejection is None:
            remaining_indexes.append(index)
    if remaining_indexes and not node.is_active:
        return Decision([node.not_controller()] * len(resources))

    records: list[ConfigRecord] = []
    valid_values: set[Hashable] = set()
    for index in remaining_indexes:
        resource = resources[index]
        current = node.pending.configs.get_values(resource)
        try:
            resource_records = list(_iter_config_records(current, resource, wanted(index)))
            _check_records(node, resource, resource_records, is_forwarded=context.client.forwarded)
            _check_new_values(node, resource, current, resource_records, valid_values)
            _check_exists(node, resource)
        except ApiError as error:
            rejections[index] = error.rejection
        else:
            records += resource_records
    clear_elr_records = build_clear_elr_records(node, records)
    if len(records) + len(clear_elr_records) > RECORDS_MAX:
        return Decision([TOO_MANY_RECORDS] * len(resources))

    batches: tuple[PendingBatch, ...] = ()
    if records and not validate_only:
        batches = (PendingBatch.data(*records, *clear_elr_records),)
    resources_by_type = {resource.type: resource for resource in resources}
    merged_types = {resource.type for resource in resources_by_type.values() if is_known_type(node, resource)}
    if loggers is not None:
        # ``loggers`` handles each occurrence of a logger resource separately.
        merged_types.discard(ConfigResourceType.BROKER_LOGGER)
    return Decision(rejections, batches, merged=merged_types)


def build_clear_elr_records(node: NodeState, records: Iterable[ConfigRecord]) -> list[ClearElrRecord]:
    """Build the ClearElrRecords that follow these records if eligible leader replicas are enabled (KIP-966).

    Changing min.insync.replicas for a topic or for the cluster changes which replicas may lead, so the ELR of each
    affected partition becomes invalid.
    """
    if not node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0):
        return []
    resource_names = dict.fromkeys(record.resource_name for record in records if record.name == MIN_INSYNC_REPLICAS)
    return [ClearElrRecord(topic_name=name) for name in resource_names]


def is_known_type(node: NodeState, resource: Resource) -> bool:
    """Return whether the node's release has resources of this type."""
    if resource.type == ConfigResourceType.GROUP:
        return is_since(node.config.release, GROUP_CONFIGS)
    return resource.type in KNOWN_TYPES


def _precheck_resource(
    node: NodeState, context: RequestContext, resource: Resource, occurrences: int
) -> Rejection | None:
    """Make the checks that any controller makes, whether it is active or not."""
    if not is_known_type(node, resource):
        return ErrorCode.UNSUPPORTED_VERSION, f"there is no resource type {resource.type}"
    if occurrences > 1:
        return ErrorCode.INVALID_REQUEST, "the resource appears twice in the request"
    rejection = check_permission(node, context, resource, AclOperation.ALTER_CONFIGS)
    if rejection is None and resource.type == ConfigResourceType.BROKER_LOGGER:
        return ErrorCode.INVALID_REQUEST, "levels of loggers are not altered by this request"
    return rejection


def check_permission(
    node: NodeState, context: RequestContext, resource: Resource, operation: AclOperation
) -> Rejection | None:
    """Return an authorization error if the client may not perform the operation on the resource's configs."""
    if node.authorizer is None:
        return None
    acl_resource_type, error_code, noun = _AUTHORIZATIONS.get(resource.type, _CLUSTER_AUTHORIZATION)
    pattern = CLUSTER if acl_resource_type == AclResourceType.CLUSTER else AclPattern(acl_resource_type, resource.name)
    if node.permits(context, operation, pattern):
        return None
    return error_code, f"the principal lacks permission for the configs of the {noun}"


def _iter_config_records(current: Mapping[str, str], resource: Resource, values: NewValues) -> Iterator[ConfigRecord]:
    for name, value in values.items():
        # Kafka writes a broker's config even if nothing changes, so that the broker reads its files again.
        if resource.type == ConfigResourceType.BROKER or current.get(name) != value:
            yield ConfigRecord(resource_type=resource.type, resource_name=resource.name, name=name, value=value)


def _check_records(node: NodeState, resource: Resource, records: Sequence[ConfigRecord], *, is_forwarded: bool) -> None:
    """Raise ``ApiError`` if the records fail one of the checks 6 to 8 in the module docstring."""
    if resource.type == ConfigResourceType.BROKER:
        if node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0:
            _check_min_isr_with_elr(resource, records)
        check_cordon_change(node, resource, records, is_forwarded=is_forwarded)
    if resource == NO_TOPIC:
        raise ApiError(ErrorCode.INVALID_REQUEST, "topics have no default configs of their own")
    check_name(resource)


def _check_new_values(
    node: NodeState,
    resource: Resource,
    current: Mapping[str, str],
    records: Iterable[ConfigRecord],
    valid_values: set[Hashable],
) -> None:
    """Raise ``ApiError`` if the records leave the resource with invalid values.

    A large request usually gives many resources the same values. ``valid_values`` collects those that have passed
    within one request, so that they are checked once.
    """
    new_configs, changed = _collect_values_to_check(node, resource, current, records)
    key = (resource.type, tuple(new_configs.items()), tuple(changed))
    if key not in valid_values:
        check_values(node, resource, new_configs, changed)
        valid_values.add(key)


def _collect_values_to_check(
    node: NodeState, resource: Resource, current: Mapping[str, str], records: Iterable[ConfigRecord]
) -> tuple[dict[str, str], dict[str, str]]:
    """Return the resource's configs once the records are applied, and the subset that gets a new value."""
    new_configs = dict(current)
    changed: dict[str, str] = {}
    for record in records:
        if record.value is None:
            new_configs.pop(record.name, None)
        elif record.value != current.get(record.name):
            new_configs[record.name] = record.value
            changed[record.name] = record.value
    if resource.type == ConfigResourceType.TOPIC and is_since(node.config.release, IGNORES_REMOVED_CONFIGS):
        # A config that Kafka has removed is checked only if the request changes it.
        for name in REMOVED_TOPIC_CONFIGS:
            if name not in changed:
                new_configs.pop(name, None)
    return new_configs, changed


def _check_min_isr_with_elr(resource: Resource, records: Iterable[ConfigRecord]) -> None:
    """Raise ``ApiError`` if min.insync.replicas is altered for a single broker, or deleted for the cluster."""
    for record in records:
        if record.name == MIN_INSYNC_REPLICAS and (resource.name or record.value is None):
            restriction = "of one broker can't be altered" if resource.name else "of the cluster can't be deleted"
            message = f"{MIN_INSYNC_REPLICAS} {restriction} while {ELIGIBLE_LEADER_REPLICAS_VERSION} is finalized"
            raise ApiError(ErrorCode.INVALID_CONFIG, message)


def check_name(resource: Resource) -> None:
    """Raise ``ApiError`` if the resource's name is invalid for its type."""
    if resource.type == ConfigResourceType.TOPIC:
        problem = check_topic_name(resource.name)
        if problem is not None:
            raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, problem)
    elif resource.type in (ConfigResourceType.CLIENT_METRICS, ConfigResourceType.GROUP):
        if not resource.name:
            noun = "groups" if resource.type == ConfigResourceType.GROUP else "subscriptions to client metrics"
            raise ApiError(ErrorCode.INVALID_REQUEST, f"{noun} have no default configs, so each needs a name")
    elif resource.name:
        broker_id = whole_number(resource.name, bits=32)
        if broker_id is None or broker_id < 0:
            raise ApiError(
                ErrorCode.INVALID_REQUEST, f"invalid broker id {resource.name!r}: expected an integer from 0 on"
            )


def _check_exists(node: NodeState, resource: Resource) -> None:
    """Raise ``ApiError`` if the resource is a topic that does not exist, or a node that is not registered."""
    image = node.pending
    if resource.type == ConfigResourceType.TOPIC:
        if image.topics.id_of(resource.name) is None:
            raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no topic {resource.name}")
    elif resource.type == ConfigResourceType.BROKER and resource.name:
        node_id = int(resource.name)
        is_controller = node_id in node.config.static_voters
        if is_since(node.config.release, REGISTERED_CONTROLLER_CONFIGS) and node_id in image.registrations:
            is_controller = True
        if not is_controller and node_id not in image.brokers:
            raise ApiError(ErrorCode.BROKER_ID_NOT_REGISTERED, f"no node {node_id} is registered")
