"""JSON views of a mock, for the control port and for reports. Secrets are ``[hidden]``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import repeat
from typing import TYPE_CHECKING, Any, TypedDict

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.errors import KafkaProtoError
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from kafkaproto.removed_versions import schemas_for
from kafkaproto.sets import SchemaSet
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.node.cluster_status import describe_controllers, list_silent_broker_ids
from mockcontroller.node.node_life import UP_STATUSES, NodeStatus

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.topics import Topic
    from kafkaproto.messages.base import Message
    from mockcontroller.embedded.request_history import ReceivedRequests
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.faults.fault import Fault
    from mockcontroller.node.base_cluster import BaseCluster

_RECORD_OVERLAY = "static-configs"
"""The schema overlay for records, since a broker's registration may include its static configs."""
_NO_BROKERS: frozenset[int] = frozenset()


class _Eviction(TypedDict, total=False):
    evicted_requests: int


class ClusterShape(_Eviction):
    """A running cluster, with all fields of a mock's ready line."""

    id: int
    bootstrap_controller: str
    cluster_id: str
    node_id: int


class _FaultProblems(TypedDict, total=False):
    warning: str
    failure: str


class FaultShape(_FaultProblems):
    """A fault. ``words`` holds its parameters, and ``text`` has them in the form that ``--fault`` takes.

    ``warning`` says why it cannot reach some requests that it selects, or that its action changed nothing.
    ``failure`` says why its action failed.
    """

    id: int
    hits: int
    words: Mapping[str, Any]
    text: str


class RequestSummaryShape(TypedDict):
    """A received request. ``offset`` is its position in the history, and ``time`` is in seconds since 1970.

    ``duration_ms`` is null while it is pending. ``errors`` has the response's error codes by name, and is null without
    a complete response. ``fault`` is the text of the fault that has hit the request, or null.
    """

    offset: int
    api: str
    version: int
    client_id: str | None
    principal: str
    node: int
    time: float | None
    duration_ms: float | None
    errors: Mapping[str, int] | None
    fault: str | None


class RequestShape(RequestSummaryShape):
    """A RequestSummary with the request's ``body`` in Kafka's JSON form."""

    body: Mapping[str, Any]


class ActivityShape(TypedDict):
    """The newest requests. ``revision`` changes with the metadata, the leader and the states of the nodes."""

    revision: str
    evicted_requests: int
    requests: list[RequestSummaryShape]


class TopicShape(TypedDict):
    """A topic. ``offline``, ``under_replicated`` and ``silent_isr`` count partitions.

    ``silent_isr`` counts those whose ISR still has one of the cluster's brokers that does not respond.
    """

    name: str
    partitions: int
    replication_factor: int
    offline: int
    under_replicated: int
    silent_isr: int


class TopicListShape(TypedDict):
    """The first topics by name, and the number of all that match."""

    matching: int
    topics: list[TopicShape]


class RecordShape(TypedDict):
    """A committed record of the metadata log. ``data`` is Kafka's JSON form."""

    offset: int
    type: str
    version: int
    data: Mapping[str, Any]


class NodeShape(TypedDict):
    """A node. ``runs`` is false after it was killed or stopped, and true while it is paused.

    ``roles`` has broker, controller or both. ``address`` is that of its controller listener, if it has one, and else
    that of its broker listener.
    """

    id: int
    roles: list[str]
    address: str
    runs: bool
    paused: bool


class RealBrokerShape(TypedDict):
    """A real broker. ``status`` is starting, running, paused, stopping or down."""

    id: int
    address: str
    status: str


class UpgradeShape(TypedDict):
    """The upgrade report. ``lines`` is the report as text, and ``headline`` and ``sections`` are its layout."""

    blocked: bool
    headline: str
    lines: list[str]
    obstacles: list[Mapping[str, Any]]
    sections: list[Mapping[str, Any]]


class StateShape(TypedDict):
    """The committed state. ``metadata`` has the records of a snapshot, by type."""

    active_id: int
    epoch: int
    nodes: list[NodeShape]
    real_brokers: list[RealBrokerShape]
    voters: list[int]
    metadata: Mapping[str, list[Mapping[str, Any]]]


def cluster_shape(number: int, cluster: BaseCluster) -> ClusterShape:
    """Return the fields of the cluster's ready line, and its number as ``id``."""
    return {"id": number, **cluster.ready_facts}  # type: ignore[typeddict-item]


def fault_shape(fault: Fault) -> FaultShape:
    """Return a fault's parameters, hit count and problems."""
    shape: FaultShape = {"id": fault.id, "hits": fault.hits, "words": dict(fault.parameters), "text": str(fault)}
    if fault.warning is not None:
        shape["warning"] = fault.warning
    if fault.failure is not None:
        shape["failure"] = fault.failure
    return shape


def request_shape(offset: int, one: ReceivedRequest) -> RequestShape:
    """Return the view of the request at that offset of the history, with its body."""
    body = one.json
    hide_in_form(one.body, body)
    return {**_summarize_request(offset, one), "body": body}


def _summarize_request(offset: int, request: ReceivedRequest) -> RequestSummaryShape:
    summary: RequestSummaryShape = {
        "offset": offset,
        "api": request.api,
        "version": request.api_version,
        "client_id": request.client_id,
        "principal": request.principal,
        "node": request.node_id,
        "time": None,
        "duration_ms": None,
        "errors": None,
        "fault": None,
    }
    completion = request.completion
    if completion is None:
        return summary
    summary["time"] = completion.time
    summary["fault"] = completion.fault
    if completion.duration is not None:
        summary["duration_ms"] = round(completion.duration * 1000, 3)
    if completion.outcome is not None:
        names = [name for name in completion.outcome.split(",") if name != "NONE"]
        # The outcome lists an unknown error by its number.
        summary["errors"] = {name: int(ErrorCode.__members__.get(name, name)) for name in names}
    return summary


def summarize_activity(cluster: BaseCluster, history: ReceivedRequests, limit: int) -> ActivityShape:
    """Summarize the newest ``limit`` requests. The cost depends on neither their size nor the topics."""
    first_index = max(len(history) - limit, 0)
    newest_requests = enumerate(history[first_index:], start=history.evicted + first_index)
    node_revision = hash((cluster.process_revision, *describe_controllers(cluster).items()))
    return {
        "revision": f"{cluster.high_watermark}/{cluster.epoch}/{cluster.responsive_leader_id}/{node_revision}",
        "evicted_requests": history.evicted,
        "requests": [_summarize_request(offset, request) for offset, request in newest_requests],
    }


async def summarize_topics(cluster: BaseCluster, contains: str, limit: int) -> TopicListShape:
    """Summarize the first ``limit`` topics whose names contain that text."""
    topics = cluster.committed.topics
    names = [name for name in topics.names_from("") if contains in name]
    listed_topics = filter(None, map(topics.find, names[:limit]))
    # `Topic.derive` caches by the argument's identity, so the usual case needs the same object each time.
    silent_ids = list_silent_broker_ids(cluster) or _NO_BROKERS
    summaries = (topic.derive(_summarize_topic, silent_ids) for topic in listed_topics)
    return {"matching": len(names), "topics": await collect_paced(summaries)}


def _summarize_topic(topic: Topic, silent_ids: frozenset[int]) -> TopicShape:
    partitions = topic.partitions.values()
    return {
        "name": topic.name,
        "partitions": len(partitions),
        "replication_factor": next((len(partition.replicas) for partition in partitions), 0),
        "offline": sum(partition.leader < 0 for partition in partitions),
        "under_replicated": sum(len(partition.isr) < len(partition.replicas) for partition in partitions),
        "silent_isr": sum(not silent_ids.isdisjoint(partition.isr) for partition in partitions),
    }


def explain_received(one: ReceivedRequest, schema_set: SchemaSet) -> Mapping[str, Any]:
    """Encode a request again with its header, and explain the bytes. Raises `OptionError` for an unknown version."""
    schema_set = schemas_for(schema_set, one.api_key, one.api_version)
    try:
        header_version = schema_set.request_header_version(one.api_key, one.api_version)
        frame = schema_set.reencode_request(Request(one.header, header_version, one.body))
    except KafkaProtoError as error:
        raise OptionError(f"this request can't be explained: {error}") from None
    return schema_set.explain_request(frame).to_json()


def record_shapes(cluster: BaseCluster, offset: int, record_type: str | None = None) -> Iterator[RecordShape]:
    """Yield the committed records of that type from that offset on, as far as the log still has them."""
    for batch in cluster.list_batches(offset):
        for record_offset, record in enumerate(batch.records, batch.base_offset):
            if record_offset >= offset and record_type in (None, record.message.NAME):
                data = _convert_record(record.message, record.version)
                yield {"offset": record_offset, "type": record.message.NAME, "version": record.version, "data": data}


def _convert_record(message: Message, version: int) -> Mapping[str, Any]:
    data = SchemaSet.bundled(_RECORD_OVERLAY).to_json(message, version)
    hide_in_form(message, data)
    return data


async def stream_state(cluster: BaseCluster, types: Collection[str] | None = None) -> StateShape:
    """Return the cluster's current state, with iterators that convert the records as they are read."""
    # Both are copied before the first checkpoint, so that they show the same moment.
    state = _build_state(cluster, metadata={})
    image = cluster.committed.clone()
    records = image.records() if types is None else image.records_of_types(types)
    messages = await collect_paced(records)
    return {**state, "metadata": _convert_by_type(image, messages)}


def _convert_by_type(image: Image, messages: Iterable[Message]) -> dict[str, Any]:
    """Return an iterator of JSON forms for each record type."""
    by_type = defaultdict(list)
    for message in messages:
        by_type[message.NAME].append(message)
    level = image.features.metadata_version or 0
    to_json = SchemaSet.bundled(_RECORD_OVERLAY).to_json

    def convert(name: str, records: list[Message]) -> Iterator[Mapping[str, Any]]:
        if name == "PartitionRecord":
            # A fast path for the most numerous records, which all have the same version and no secrets.
            version = record_version(records[0], level)
            return map(to_json, records, repeat(version))
        return (_convert_record(record, record_version(record, level)) for record in records)

    return {name: convert(name, records) for name, records in by_type.items()}


def _build_state(cluster: BaseCluster, metadata: Mapping[str, list[Mapping[str, Any]]]) -> StateShape:
    statuses = cluster.statuses
    roles_by_id = {node.node_id: sorted(node.roles) for node in cluster.plan.nodes}
    return {
        "active_id": cluster.active_id,
        "epoch": cluster.epoch,
        "nodes": [
            {
                "id": node_id,
                "roles": list(roles_by_id[node_id]),
                "address": str(address),
                "runs": statuses[node_id] in UP_STATUSES,
                "paused": statuses[node_id] is NodeStatus.PAUSED,
            }
            for node_id, address in cluster.addresses(kind=None).items()
        ],
        "real_brokers": [
            {
                "id": node_id,
                "address": str(Address(runner.process.host, runner.process.port)),
                "status": statuses[node_id].value,
            }
            for node_id, runner in cluster.real_brokers.items()
        ],
        "voters": sorted(cluster.voter_ids),
        "metadata": metadata,
    }
