"""No request holds the node: the work for it grows with its size and with what is there, not with a product of these.

Every api that a node lists is asked for many things at once, and for a tenth of them.  Work is counted in calls of
functions, so the time that it takes on this machine plays no part.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import Self

import pytest

from kafkaproto.messages import RequestHeader
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.handlers.registry import handler_of
from mockcontroller.logs.formatters import TextFormatter
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.log import InMemoryLog, PendingBatch
from mockcontroller.state.raft import Raft
from tests.unit.controller.plausible_requests import plausible

from .harness import Peer, running
from .large_messages import large_message

MOST = 14
"""How many times as much work ten times as much may be: room for sorting, none for a product."""

SIZES = 200, 20, 200
"""The first request of an api imports what answers it, and fills caches. It doesn't count."""

SUPER_USER = {"authorizer": "standard", "super_users": "User:ANONYMOUS"}
NO_RIGHTS = {"authorizer": "standard"}

THINGS = (
    "TopicRecord", "ConfigRecord", "AccessControlEntryRecord", "RegisterBrokerRecord", "RegisterControllerRecord",
    "ClientQuotaRecord", "UserScramCredentialRecord",
)  # fmt: skip
"""Records of what a cluster can have many of.  Requests name the same things."""


@pytest.fixture(autouse=True)
def _one_slice(monkeypatch: pytest.MonkeyPatch) -> None:
    """The number of slices of paced work depends on the machine's speed."""
    monkeypatch.setattr("mockcontroller.exchange.pacing._SLICE_S", float("inf"))


class Calls:
    """Counts the calls of functions, those of C too."""

    def __enter__(self) -> Self:
        self.count = 0
        sys.setprofile(self._note)
        return self

    def __exit__(self, *_: object) -> None:
        sys.setprofile(None)

    def _note(self, _frame: object, event: str, _arg: object) -> None:
        self.count += event in ("call", "c_call")


async def work(peer: Peer, key: int, version: int, size: int, *, nested: bool) -> int:
    """Calls for the answer to one request, for its line of the log and for its bytes."""
    controller = peer.controller
    schemas = controller.schema_set
    body = large_message(schemas, schemas.request(key), version, size, plausible(peer), nested=nested)
    context = RequestContext(
        Request(RequestHeader(request_api_key=key, request_api_version=version), 2, body), Client("peer:1", "10.0.0.1")
    )
    with Calls() as calls:
        reply = controller.answer(context)
        if not isinstance(reply, Reply):
            reply = await reply
        TextFormatter().request_line(0, context, reply)
        schemas.encode_response(reply.body, reply.version, correlation_id=7)
    return calls.count


async def image_of(count: int) -> Image:
    """What the log says of a cluster that has so many of each thing."""
    async with running(quorum="static") as peer:
        schemas = peer.controller.schema_set
        values = plausible(peer)
        for name in THINGS:
            version = schemas.schema(name).valid_versions.highest
            records = (
                large_message(schemas, schemas.message(name), version, 1 if one else count, values, place=one)
                for one in range(count)
            )
            await peer.controller.append(PendingBatch.data(*records))
        return peer.controller.state.committed


def quorum_with(image: Image) -> Raft:
    """One whose log goes on where the image ends."""
    return Raft(InMemoryLog(image.end_offset), image=image, high_watermark=image.end_offset)


@pytest.mark.parametrize("options", [{}, NO_RIGHTS], ids=["without an authorizer", "without rights"])
@pytest.mark.parametrize("nested", [False, True])
async def test_work_grows_with_the_request(options: Mapping[str, object], nested: bool) -> None:
    """Apis with a handler and without, in their first and last versions."""
    async with running(options) as peer:
        grown = {}
        for key, versions in peer.controller.gates["controller"].items():
            for version in versions:
                _, small, large = [await work(peer, key, version, size, nested=nested) for size in SIZES]
                grown[ApiKey(key).name, version] = large / small
    assert {name: times for name, times in grown.items() if times > MOST} == {}


@pytest.mark.parametrize("options", [SUPER_USER, NO_RIGHTS], ids=["with all rights", "without rights"])
async def test_work_grows_with_what_is_there(options: Mapping[str, object]) -> None:
    """Ten times as many topics, ACLs and registrations, and a request about ten times as many of them."""
    images = {size: await image_of(size) for size in set(SIZES)}
    async with running(options) as peer:
        served = {
            key: last for key, (_, last) in peer.controller.gates["controller"].items() if handler_of(key) is not None
        }
    grown = {}
    for key, version in served.items():
        for nested in (False, True):
            found = []
            for size in SIZES:
                async with running(options, quorum="static", raft=quorum_with(images[size])) as peer:
                    found.append(await work(peer, key, version, size, nested=nested))
            grown[ApiKey(key).name, nested] = found[2] / found[1]
    assert {name: times for name, times in grown.items() if times > MOST} == {}
