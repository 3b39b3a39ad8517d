"""N5: Envelope (58), by which brokers forward what their clients ask (kafka-behaviour, §3)."""

from __future__ import annotations

from typing import Any

import pytest
import trio

import kafkaproto
from kafkaproto.messages import (
    ApiVersionsRequest,
    DeleteTopicsRequest,
    EnvelopeRequest,
    EnvelopeResponse,
    UnregisterControllerRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import STALE, STALE_4_0, Peer, running
from tests.unit.handlers.envelopes import build_envelope


async def forward(peer: Peer, message: Message, version: int = 0) -> Message:
    """The answer to the client."""
    answer = await peer.ask(EnvelopeResponse, build_envelope(message, version))
    assert answer.error_code == ErrorCode.NONE
    assert answer.response_data is not None
    key = message.schema().api_key
    assert key is not None
    inner = kafkaproto.decode_response(with_length(answer.response_data or b""), key, version)
    assert inner.correlation_id == 3
    return inner.body


async def test_the_client_is_answered_as_if_it_had_asked_itself() -> None:
    """Its own rights count, not those of the broker."""
    seen: list[tuple[str, int]] = []

    def rule(principal: str, operation: Any) -> bool:
        seen.append((principal, int(operation)))
        return True

    async with running(register=STALE_4_0, behaviour="vanilla", authorizer=rule) as peer:
        answer = await forward(peer, UnregisterControllerRequest(controller_id=STALE))
        assert answer.error_code == ErrorCode.NONE  # type: ignore[attr-defined]
        assert STALE not in peer.controller.state.committed.registrations
        assert seen == [("User:ANONYMOUS", 9), ("User:alice", 7)]


async def test_the_answer_waits_for_the_commit() -> None:
    committer = HeldCommitter(holding=False)
    async with running(register=STALE_4_0, behaviour="vanilla", committer=committer) as peer:
        committer.hold()
        codes: list[int] = []

        async def ask() -> None:
            answer = await forward(peer, UnregisterControllerRequest(controller_id=STALE))
            codes.append(answer.error_code)  # type: ignore[attr-defined]

        async with trio.open_nursery() as nursery:
            nursery.start_soon(ask)
            await committer.held()
            assert STALE in peer.controller.state.committed.registrations
            assert codes == []
            committer.release()
        assert codes == [0]


@pytest.mark.parametrize(
    ("asked", "code"),
    [
        (build_envelope(ApiVersionsRequest()), 42),
        (build_envelope(build_envelope(ApiVersionsRequest())), 42),
        (build_envelope(DeleteTopicsRequest(), 1, request_data=b"\0\x14\0\x63\0\0\0\0\xff\xff\0"), 35),
        (build_envelope(DeleteTopicsRequest(), 1, request_data=b"\0"), 35),
        (build_envelope(DeleteTopicsRequest(), 1, request_principal=b""), 97),
        (build_envelope(DeleteTopicsRequest(), 1, client_host_address=b"1"), 42),
        (EnvelopeRequest(), 97),
    ],
)
async def test_what_is_not_forwarded(asked: EnvelopeRequest, code: int) -> None:
    async with running() as peer:
        assert (await peer.ask(EnvelopeResponse, asked)).error_code == code


async def test_a_node_that_is_not_active_says_so_outside() -> None:
    """So that the broker looks for the new controller."""
    async with running(behaviour="vanilla") as peer:
        peer.controller.resign(3001)
        answer = await peer.ask(EnvelopeResponse, build_envelope(UnregisterControllerRequest(controller_id=STALE)))
        assert answer.error_code == ErrorCode.NOT_CONTROLLER
        assert answer.response_data is None
