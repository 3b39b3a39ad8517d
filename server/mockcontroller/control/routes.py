"""The routes of the control port, one function each.

``make generate`` derives ``openapi.json`` from each function's docstring, parameter types and return type:

* those that the path names, such as ``number``, are in the path;
* ``body`` is the JSON object that is sent;
* all others are in the query, as ``?api=UnregisterController&wait=5``.
"""

from __future__ import annotations

import gc
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, NamedTuple, TypedDict, TypeVar, cast

import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.control.clusters import Clusters
from mockcontroller.embedded.cluster import AsyncMockCluster
from mockcontroller.embedded.json_views import (
    ActivityShape,
    ClusterShape,
    FaultShape,
    RecordShape,
    RequestShape,
    StateShape,
    TopicListShape,
    UpgradeShape,
    cluster_shape,
    explain_received,
    fault_shape,
    record_shapes,
    request_shape,
    stream_state,
    summarize_activity,
    summarize_topics,
)
from mockcontroller.embedded.start import plan_of_any
from mockcontroller.embedded.status_view import StatusShape, summarize_status
from mockcontroller.embedded.upgrade_view import UpgradeView
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.typed import FaultOptions
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.faults import PARAMETERS
from mockcontroller.options.table import name_keywords
from mockcontroller.options.typed import AnyOptions

T = TypeVar("T")
_RouteFunction = Callable[..., Awaitable[Any]]


class NotFoundError(LookupError):
    """There is no cluster, fault or node of that number."""


class Operation(NamedTuple):
    """A route: its method, path, function and success status."""

    method: str
    path: str
    run: _RouteFunction
    status: int


OPERATIONS: list[Operation] = []
"""All routes, in the order of the OpenAPI description."""


def _route(method: str, path: str, *, status: int = 200) -> Callable[[_RouteFunction], _RouteFunction]:
    """Return a decorator that adds its function to `OPERATIONS`."""

    def add(run: _RouteFunction) -> _RouteFunction:
        OPERATIONS.append(Operation(method, path, run, status))
        return run

    return add


def _require_mock(clusters: Clusters, number: int) -> AsyncMockCluster:
    if number not in clusters:
        raise NotFoundError(f"there is no cluster {number}")
    return clusters[number]


@_route("GET", "/clusters")
async def list_clusters(clusters: Clusters) -> list[ClusterShape]:
    """List the running clusters."""
    return [cluster_shape(number, mock.backend) for number, mock in clusters.items()]


@_route("POST", "/clusters", status=201)
async def make_cluster(clusters: Clusters, body: AnyOptions) -> ClusterShape:
    """Start a cluster. The options are those of mock-controller, named by their Python keywords.

    Without --control-token, an option or property that names a file, a directory, a class or a JAAS config gets 403.
    """
    with name_keywords():
        number = await clusters.start(await plan_of_any(body))
    return cluster_shape(number, clusters[number].backend)


@_route("GET", "/clusters/{number}")
async def get_cluster(clusters: Clusters, number: int) -> ClusterShape:
    """Get a cluster. node_id is the current leader, or -1. evicted_requests counts those dropped from the history."""
    mock = _require_mock(clusters, number)
    shape = cluster_shape(number, mock.backend)
    if mock.received.evicted:
        shape["evicted_requests"] = mock.received.evicted
    return shape


@_route("DELETE", "/clusters/{number}", status=204)
async def end_cluster(clusters: Clusters, number: int) -> None:
    """Stop a cluster."""
    _require_mock(clusters, number)
    await clusters.end(number)
    _allow_garbage_collection()


def _allow_garbage_collection() -> None:
    """Let the garbage collector free a cluster's discarded state, whose objects the process may have frozen."""
    gc.unfreeze()


class ForkBody(TypedDict, total=False):
    """How the other cluster differs."""

    new_cluster_id: bool


def _validate_names(body: Iterable[str], body_type: type) -> None:
    """Raise `OptionError` for an option that the body's type lacks."""
    for name in body:
        if name not in body_type.__annotations__:
            raise OptionError(f"{name}: unknown option; expected {', '.join(body_type.__annotations__)}")


def _validate_fork_body(body: ForkBody) -> None:
    """Raise `OptionError` for an unknown option, or for a value that is no boolean, such as "false"."""
    _validate_names(body, ForkBody)
    for name, value in body.items():
        if not isinstance(value, bool | None):
            raise OptionError(f"{name}: expected a JSON boolean")


@_route("POST", "/clusters/{number}/fork", status=201)
async def fork_cluster(clusters: Clusters, number: int, body: ForkBody) -> ClusterShape:
    """Start an independent copy of the cluster, with the same nodes and state."""
    _require_mock(clusters, number)
    _validate_fork_body(body)
    forked = await clusters.fork(number, **body)
    return cluster_shape(forked, clusters[forked].backend)


@_route("POST", "/clusters/{number}/reset")
async def reset_cluster(clusters: Clusters, number: int) -> ClusterShape:
    """Restore the cluster's initial state, at the same addresses."""
    mock = _require_mock(clusters, number)
    await mock.reset()
    _allow_garbage_collection()
    return cluster_shape(number, mock.backend)


class AddNodeBody(TypedDict):
    """The node, in the form of one entry of nodes, such as 4=4.4/roles=controller."""

    node: str


@_route("POST", "/clusters/{number}/nodes", status=201)
async def add_node(clusters: Clusters, number: int, body: AddNodeBody) -> ClusterShape:
    """Start a further node with an empty disk. A controller starts as an observer."""
    mock = _require_mock(clusters, number)
    _validate_names(body, AddNodeBody)
    await mock.add(body.get("node", ""))
    return cluster_shape(number, mock.backend)


@_route("DELETE", "/clusters/{number}/nodes/{node_id}", status=204)
async def delete_node(clusters: Clusters, number: int, node_id: int) -> None:
    """Delete a node that is down, together with its disk. Its registration and its voter stay."""
    await _require_mock(clusters, number).delete(node_id)


@_route("POST", "/clusters/{number}/nodes/{node_id}/elect")
async def elect_node(clusters: Clusters, number: int, node_id: int) -> ClusterShape:
    """Make the node the leader."""
    mock = _require_mock(clusters, number)
    await mock.elect(node_id)
    return cluster_shape(number, mock.backend)


@_route("POST", "/clusters/{number}/nodes/{node_id}/kill")
async def kill_node(clusters: Clusters, number: int, node_id: int) -> ClusterShape:
    """Crash the node or real broker."""
    mock = _require_mock(clusters, number)
    await mock.kill(node_id)
    return cluster_shape(number, mock.backend)


@_route("POST", "/clusters/{number}/nodes/{node_id}/stop")
async def stop_node(clusters: Clusters, number: int, node_id: int) -> ClusterShape:
    """Shut the node or real broker down gracefully, and return once it has ended."""
    mock = _require_mock(clusters, number)
    await mock.stop(node_id)
    return cluster_shape(number, mock.backend)


class StartBody(TypedDict, total=False):
    """What has changed while the node was down. The changes last, unless a real broker fails to start with them.

    Any node can get another release, and other server properties, where null removes its own value. Without
    --control-token, a property that names a file, a class or a JAAS config gets 403. new_log_directory is an empty disk
    for a real broker, and a new directory id for a mock broker, which also takes original_log_directory and free_bytes.
    Only a real broker can get a new_port.
    """

    release: str
    new_log_directory: bool
    original_log_directory: bool
    free_bytes: int
    new_port: bool
    properties: Mapping[str, str | int | float | bool | None]


_NO_CHANGES: StartBody = {}


@_route("POST", "/clusters/{number}/nodes/{node_id}/start")
async def start_node(clusters: Clusters, number: int, node_id: int, body: StartBody = _NO_CHANGES) -> ClusterShape:
    """Start a node or real broker that is down. A real broker is unfenced on return."""
    mock = _require_mock(clusters, number)
    _validate_names(body, StartBody)
    await mock.start(node_id, **body)
    return cluster_shape(number, mock.backend)


@_route("POST", "/clusters/{number}/nodes/{node_id}/pause")
async def pause_node(clusters: Clusters, number: int, node_id: int) -> ClusterShape:
    """Suspend the node or real broker. Its connections stay open, but it responds to nothing."""
    mock = _require_mock(clusters, number)
    await mock.pause(node_id)
    return cluster_shape(number, mock.backend)


@_route("POST", "/clusters/{number}/nodes/{node_id}/resume")
async def resume_node(clusters: Clusters, number: int, node_id: int) -> ClusterShape:
    """Continue a paused node or real broker, without waiting for its recovery."""
    mock = _require_mock(clusters, number)
    await mock.resume(node_id)
    return cluster_shape(number, mock.backend)


@_route("POST", "/clusters/{number}/roll")
async def roll_brokers(clusters: Clusters, number: int) -> ClusterShape:
    """Restart the real brokers one at a time: stop each in order, start it, and wait until all replicas are in sync."""
    mock = _require_mock(clusters, number)
    await mock.roll()
    return cluster_shape(number, mock.backend)


@_route("GET", "/clusters/{number}/in-sync")
async def check_in_sync(clusters: Clusters, number: int, wait: float = 0) -> ClusterShape:
    """Return once all replicas of the real brokers are in sync. After wait seconds, a 408 names those that are not."""
    mock = _require_mock(clusters, number)
    await mock.wait_until_in_sync(wait)
    return cluster_shape(number, mock.backend)


class LeaderShape(TypedDict):
    """The real broker that leads a partition or coordinates a key. node_id is -1 for a partition without a leader."""

    node_id: int


class MoveLeaderBody(TypedDict, total=False):
    """The id of the new leader. By default it is another in-sync replica."""

    to: int


@_route("GET", "/clusters/{number}/topics/{topic}/partitions/{partition}/leader")
async def find_leader(clusters: Clusters, number: int, topic: str, partition: int) -> LeaderShape:
    """Get the real broker that leads a partition."""
    return {"node_id": _require_mock(clusters, number).find_leader(topic, partition)}


@_route("POST", "/clusters/{number}/topics/{topic}/partitions/{partition}/leader")
async def move_leader(clusters: Clusters, number: int, topic: str, partition: int, body: MoveLeaderBody) -> LeaderShape:
    """Move a partition's leader. On return the new one serves, and the old one responds with NOT_LEADER_OR_FOLLOWER."""
    mock = _require_mock(clusters, number)
    _validate_names(body, MoveLeaderBody)
    return {"node_id": await mock.move_leader(topic, partition, **body)}


class MoveCoordinatorBody(TypedDict, total=False):
    """Either a group or a transactional_id, and the id of its new coordinator: by default another in-sync replica."""

    group: str
    transactional_id: str
    to: int


@_route("GET", "/clusters/{number}/coordinator")
async def find_coordinator(
    clusters: Clusters, number: int, group: str | None = None, transactional_id: str | None = None
) -> LeaderShape:
    """Get the coordinator of a group or transactional id, once it is ready. A missing internal topic is created."""
    mock = _require_mock(clusters, number)
    return {"node_id": await mock.find_coordinator(group=group, transactional_id=transactional_id)}


@_route("POST", "/clusters/{number}/coordinator")
async def move_coordinator(clusters: Clusters, number: int, body: MoveCoordinatorBody) -> LeaderShape:
    """Move a coordinator. On return the new one has loaded its state, and the old one responds with NOT_COORDINATOR."""
    mock = _require_mock(clusters, number)
    _validate_names(body, MoveCoordinatorBody)
    return {"node_id": await mock.move_coordinator(**body)}


@_route("GET", "/clusters/{number}/faults")
async def list_faults(clusters: Clusters, number: int) -> list[FaultShape]:
    """List the active faults."""
    return [fault_shape(fault) for fault in _require_mock(clusters, number).backend.faults.values()]


class FaultBody(FaultOptions, total=False):
    """Which requests trigger the fault, and what it does."""

    api: str | int


@_route("POST", "/clusters/{number}/faults", status=201)
async def set_fault(clusters: Clusters, number: int, body: FaultBody) -> FaultShape:
    """Inject a fault."""
    mock = _require_mock(clusters, number)
    api = body.pop("api", None)
    handle = mock.fault(api, **cast(FaultOptions, body))
    return fault_shape(mock.backend.faults[handle.id])


def _require_fault(clusters: Clusters, number: int, fault_id: int) -> Fault:
    faults = _require_mock(clusters, number).backend.faults
    if fault_id not in faults:
        raise NotFoundError(f"cluster {number} has no fault {fault_id}")
    return faults[fault_id]


@_route("GET", "/clusters/{number}/faults/{fault_id}")
async def get_fault(clusters: Clusters, number: int, fault_id: int, hits: int = 1, wait: float = 0) -> FaultShape:
    """Get a fault. With wait, block until it has triggered hits times, or return 408 after wait seconds."""
    fault = _require_fault(clusters, number, fault_id)
    if wait:
        await clusters[number].wait_for(lambda: fault.hits >= hits, timeout=wait)
    return fault_shape(fault)


@_route("POST", "/clusters/{number}/faults/{fault_id}/release")
async def release_fault(clusters: Clusters, number: int, fault_id: int) -> FaultShape:
    """Release the requests that a fault holds, and stop holding later ones."""
    fault = _require_fault(clusters, number, fault_id)
    fault.release()
    return fault_shape(fault)


@_route("DELETE", "/clusters/{number}/faults/{fault_id}", status=204)
async def remove_fault(clusters: Clusters, number: int, fault_id: int) -> None:
    """Remove a fault, and release the requests that it holds."""
    _require_fault(clusters, number, fault_id).remove()


async def _collect_items(
    mock: AsyncMockCluster, find: Callable[[], Iterator[T]], wait: float, item_name: str
) -> list[T]:
    """Return the items of ``find``, after waiting up to ``wait`` seconds for the first one."""

    def find_any() -> Iterator[T] | None:
        items = find()
        first_item = next(items, None)
        if first_item is None:
            return None
        return chain([first_item], items)

    try:
        items = await mock.wait_for(find_any, timeout=wait) if wait else find()
        return await collect_paced(items or ())
    except TimeoutError:
        raise TimeoutError(f"no {item_name} arrived within {wait:g} s") from None


@_route("GET", "/clusters/{number}/requests")
async def list_requests(
    clusters: Clusters, number: int, api: str | None = None, offset: int = 0, wait: float = 0
) -> list[RequestShape]:
    """List the received requests from an offset on, optionally of one API.

    With wait, block until there is one, or return 408 after wait seconds.
    """
    mock = _require_mock(clusters, number)
    api_key = None if api is None else _parse_api_key(api)

    def find() -> Iterator[RequestShape]:
        # Offsets also count the requests that were evicted from the history, whereas indexes do not.
        oldest_offset = mock.received.evicted
        first_offset = max(offset, oldest_offset)
        first_index = first_offset - oldest_offset
        return (
            request_shape(request_offset, request)
            for request_offset, request in enumerate(mock.received[first_index:], start=first_offset)
            if api_key is None or request.api_key == api_key
        )

    return await _collect_items(mock, find, wait, item_name=api or "request")


@_route("GET", "/clusters/{number}/activity")
async def get_activity(clusters: Clusters, number: int) -> ActivityShape:
    """The newest 200 requests without their bodies, and a revision of the state. Cheap enough to poll."""
    mock = _require_mock(clusters, number)
    return summarize_activity(mock.backend, mock.received, limit=200)


def _parse_api_key(api: str) -> int:
    try:
        return api_keys()[PARAMETERS["api"].read(api)]
    except ValueError as error:
        raise OptionError(f"api={api}: {error}") from None


@_route("GET", "/clusters/{number}/requests/{offset}")
async def explain_request(clusters: Clusters, number: int, offset: int) -> Mapping[str, Any]:
    """The bytes of a request, field by field, as kafkaproto explain has them in its JSON."""
    mock = _require_mock(clusters, number)
    oldest_offset = mock.received.evicted
    index = offset - oldest_offset
    if index < 0:
        raise NotFoundError(f"request {offset} was evicted (--max-request-history); the oldest is {oldest_offset}")
    if index >= len(mock.received):
        raise NotFoundError(f"cluster {number} has no request {offset}")
    return explain_received(mock.received[index], mock.backend.schema_set)


@_route("DELETE", "/clusters/{number}/requests", status=204)
async def forget_requests(clusters: Clusters, number: int) -> None:
    """Clear the request history, so that wait applies to new requests. The cluster state is kept."""
    _require_mock(clusters, number).clear()


@_route("GET", "/clusters/{number}/records")
async def list_records(
    clusters: Clusters, number: int, type: str | None = None, offset: int = 0, wait: float = 0
) -> list[RecordShape]:
    """List the committed metadata records from an offset on, optionally of one type.

    With wait, block until there is one, or return 408 after wait seconds.
    """
    mock = _require_mock(clusters, number)

    def find() -> Iterator[RecordShape]:
        return record_shapes(mock.backend, offset, type)

    return await _collect_items(mock, find, wait, item_name=type or "record")


@_route("GET", "/clusters/{number}/state")
async def get_state(clusters: Clusters, number: int, types: str | None = None) -> StateShape:
    """The leader, nodes, voters and committed metadata. types limits the metadata to comma-separated record types."""
    record_types = None if types is None else types.split(",")
    return await stream_state(_require_mock(clusters, number).backend, record_types)


@_route("GET", "/clusters/{number}/status")
async def get_status(clusters: Clusters, number: int) -> StatusShape:
    """The leader, the state of each node and controller, and each node's possible actions. Cheap enough to poll."""
    return summarize_status(_require_mock(clusters, number).backend)


@_route("GET", "/clusters/{number}/topics")
async def list_topics(clusters: Clusters, number: int, contains: str = "", limit: int = 100) -> TopicListShape:
    """Summarize the first topics whose names contain a text."""
    return await summarize_topics(_require_mock(clusters, number).backend, contains, limit)


@_route("GET", "/metadata-versions")
async def list_metadata_versions(clusters: Clusters) -> Mapping[str, str]:
    """The name of each metadata.version level, such as 3.9-IV0 for 21."""
    versions = (version for release in RELEASES for version in release_facts(release).metadata_versions)
    return {str(version.level): version.version for version in versions}


@_route("GET", "/clusters/{number}/upgrade")
async def explain_upgrade(clusters: Clusters, number: int, release_version: str | None = None) -> UpgradeShape:
    """What blocks an upgrade to that version, or to the newest one that the controllers know."""
    view = UpgradeView(_require_mock(clusters, number).backend, release_version)
    # Planning visits every partition, and the mock's clients must not wait for that.
    return await trio.to_thread.run_sync(view.render)
