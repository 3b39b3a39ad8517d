"""Tests that the work for a request is linear in its size and in the cluster's size, so no request stalls the node.

Every advertised API gets a large request and one of a tenth of the size. Work is counted in function calls, so the
speed of the machine does not matter. The work for a request that names one item does not grow with the cluster at all.
"""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Self

import pytest
import trio.testing

from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import RequestHeader
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from mockcontroller.controller.controller import Controller
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.handlers.registry import handler_of
from mockcontroller.logs.formatters import TextFormatter
from mockcontroller.state.raft import Raft
from tests.mock.controller.one_item_requests import build_one_item_requests, iter_filling_requests
from tests.mock.controller.plausible_requests import build_field_factories
from tests.support.mocks.controller_harness import Peer, running_controller
from tests.support.mocks.large_messages import build_large_message

MAX_GROWTH = 14
"""The factor by which work may grow for ten times the size. It allows for sorting, but not for quadratic work."""

MAX_ONE_ITEM_GROWTH = 1.2
"""The same factor for a request that names one item of the cluster."""

SMALL_SIZE = 20
LARGE_SIZE = 10 * SMALL_SIZE

SUPER_USER = {"authorizer": "standard", "super_users": "User:ANONYMOUS"}
NO_PERMISSIONS = {"authorizer": "standard"}
NO_SUPER_USER = {"authorizer": "standard", "allow_everyone_if_no_acl_found": True}

RESOURCE_RECORDS = (
    "TopicRecord",
    "ConfigRecord",
    "AccessControlEntryRecord",
    "RegisterBrokerRecord",
    "RegisterControllerRecord",
    "ClientQuotaRecord",
    "UserScramCredentialRecord",
)
"""The records of resources that a cluster can have many of. Generated requests refer to the same resources."""


@pytest.fixture(autouse=True)
def _disable_pacing(monkeypatch: pytest.MonkeyPatch) -> None:
    """The number of slices of paced work depends on the machine's speed."""
    monkeypatch.setattr("mockcontroller.exchange.pacing._SLICE_S", float("inf"))


class CallCounter:
    """Counts the calls of Python and C functions."""

    def __init__(self) -> None:
        self.count = 0

    def __enter__(self) -> Self:
        sys.setprofile(self._on_event)
        return self

    def __exit__(self, *_: object) -> None:
        sys.setprofile(None)

    def _on_event(self, _frame: object, event: str, _arg: object) -> None:
        if event in ("call", "c_call"):
            self.count += 1


async def count_calls(peer: Peer, api_key: int, version: int, size: int, *, nested: bool) -> int:
    """Count the calls for a generated request whose arrays have this size."""
    controller = peer.controller
    schemas = controller.schema_set
    body = build_large_message(
        schemas, schemas.request(api_key), version, size, build_field_factories(peer), nested=nested
    )
    header = RequestHeader(request_api_key=api_key, request_api_version=version)
    context = RequestContext(Request(header, header_version=2, body=body), Client("peer:1", host="10.0.0.1"))
    return await count_calls_of_request(controller, context)


async def count_calls_of_request(controller: Controller, context: RequestContext) -> int:
    """Count the calls needed to handle one request, format its log line and encode its response."""
    # The timers that the last commit has woken are no work of this request.
    await trio.testing.wait_all_tasks_blocked()
    with CallCounter() as calls:
        reply = controller.answer(context)
        if not isinstance(reply, Reply):
            reply = await reply
        TextFormatter().request_line(created=0, context=context, reply=reply)
        controller.schema_set.encode_response(reply.body, reply.version, correlation_id=7)
    return calls.count


async def build_image(count: int) -> Image:
    """Build the image of a cluster with ``count`` resources of each type."""
    async with running_controller(quorum="static") as peer:
        schemas = peer.controller.schema_set
        factories = build_field_factories(peer)
        for name in RESOURCE_RECORDS:
            version = schemas.schema(name).valid_versions.highest
            records = []
            for index in range(count):
                # Only one record has large arrays, so that the image grows linearly.
                array_size = count if index == 0 else 1
                records.append(
                    build_large_message(schemas, schemas.message(name), version, array_size, factories, index=index)
                )
            await peer.controller.append(PendingBatch.data(*records))
        return peer.controller.state.committed


def build_raft(image: Image) -> Raft:
    """Build a quorum whose log continues where the image ends."""
    return Raft(InMemoryLog(image.end_offset), image=image, high_watermark=image.end_offset)


async def measure_growth(count_calls_at_size: Callable[[int], Awaitable[int]]) -> float:
    """Return the factor by which the number of calls grows from the small size to the large one."""
    # The first request of an API imports its handler and fills caches, so it is not counted.
    await count_calls_at_size(LARGE_SIZE)
    small_count = await count_calls_at_size(SMALL_SIZE)
    large_count = await count_calls_at_size(LARGE_SIZE)
    return large_count / small_count


def get_version_ranges(peer: Peer):
    """Return the lowest and highest version of each API that the controller listener advertises."""
    return peer.controller.gates["controller"]


@pytest.mark.extended
@pytest.mark.parametrize("options", [{}, NO_PERMISSIONS], ids=["without an authorizer", "without permissions"])
@pytest.mark.parametrize("nested", [False, True], ids=["empty nested arrays", "large nested arrays"])
async def test_work_is_linear_in_the_request_size(options: Mapping[str, object], nested: bool) -> None:
    """Covers APIs with and without a handler, in their lowest and highest versions."""
    async with running_controller(options) as peer:
        growth = {}
        for api_key, versions in get_version_ranges(peer).items():
            for version in versions:
                count_calls_at_size = partial(count_calls, peer, api_key, version, nested=nested)
                growth[ApiKey(api_key).name, version] = await measure_growth(count_calls_at_size)
    assert {name: factor for name, factor in growth.items() if factor > MAX_GROWTH} == {}


@pytest.mark.extended
@pytest.mark.parametrize("options", [SUPER_USER, NO_PERMISSIONS], ids=["with all permissions", "without permissions"])
async def test_work_is_linear_in_the_cluster_size(options: Mapping[str, object]) -> None:
    """Ten times as many topics, ACLs and registrations, and a request about ten times as many of them."""
    images = {size: await build_image(size) for size in (LARGE_SIZE, SMALL_SIZE)}
    async with running_controller(options) as peer:
        highest_versions = {
            api_key: highest
            for api_key, (_, highest) in get_version_ranges(peer).items()
            if handler_of(api_key) is not None
        }

    async def count_calls_in_new_cluster(api_key: int, version: int, size: int, *, nested: bool) -> int:
        async with running_controller(options, quorum="static", raft=build_raft(images[size])) as peer:
            return await count_calls(peer, api_key, version, size, nested=nested)

    growth = {}
    for api_key, version in highest_versions.items():
        for nested in (False, True):
            count_calls_at_size = partial(count_calls_in_new_cluster, api_key, version, nested=nested)
            growth[ApiKey(api_key).name, nested] = await measure_growth(count_calls_at_size)
    assert {name: factor for name, factor in growth.items() if factor > MAX_GROWTH} == {}


@pytest.mark.parametrize("options", [{}, NO_SUPER_USER], ids=["without an authorizer", "with an authorizer"])
async def test_work_for_one_item_is_independent_of_the_cluster_size(make_mock_cluster, options) -> None:
    counts_by_size = {}
    for size in (SMALL_SIZE, LARGE_SIZE):
        cluster = await make_mock_cluster(nodes="1=4.4", broker_listen="127.0.0.1:0", **options)
        controller = cluster.cluster.nodes[1].controller
        peer = Peer(controller)
        listener = controller.state.raft.broker_state.endpoints[1][0].name
        for kind, request in iter_filling_requests(size, controller.cluster_id, has_acls=bool(options)):
            reply = await peer.reply(*request, kind=kind, listener=listener)
            assert reply.outcome == "NONE", request

        # The first search of a kind builds its index, so only the requests about the second item count.
        for number in (1, 2):
            counts_by_size[size] = {
                title: await count_calls_of_request(
                    controller, peer.context(*request, kind="broker", listener=listener)
                )
                for title, request in build_one_item_requests(number).items()
            }
    growth = {title: count / counts_by_size[SMALL_SIZE][title] for title, count in counts_by_size[LARGE_SIZE].items()}
    assert {title: factor for title, factor in growth.items() if factor > MAX_ONE_ITEM_GROWTH} == {}
