"""Tests that a controller survives a handler that fails or is missing.

EndTxnMarker serves as an unknown record: it is not a metadata record, so the controller cannot replay it.
"""

from __future__ import annotations

import logging

import pytest

from kafkaproto.kraft.metadata.image import UnknownRecordError
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    BeginQuorumEpochRequest,
    BrokerHeartbeatRequest,
    EndTxnMarker,
    RegisterControllerRecord,
)
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.controller import dispatcher
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers import registry
from mockcontroller.handlers.registry import WriteHandler
from mockcontroller.state.node import NodeState
from tests.support.mocks.controller_harness import running_controller

NODE_ID = 3000
"""The default id of the controller under test."""


async def test_failing_handler_returns_unknown_server_error(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """The controller survives, and its pending state is unchanged."""

    def write_unknown_record(node: NodeState, context: RequestContext) -> ControllerResult:
        return ControllerResult.writes(
            context.request.body, PendingBatch.data(RegisterControllerRecord(controller_id=5), EndTxnMarker())
        )

    monkeypatch.setitem(registry.HANDLERS["controller"], ApiKey.BROKER_HEARTBEAT, WriteHandler(write_unknown_record))
    async with running_controller() as peer:
        image_before = peer.controller.state.pending.clone()
        reply = await peer.reply(BrokerHeartbeatRequest(), version=1)
        assert reply.outcome == "UNKNOWN_SERVER_ERROR"
        assert peer.controller.state.pending == image_before
        assert await peer.list_controller_ids() == [NODE_ID]
    assert f"API key {ApiKey.BROKER_HEARTBEAT:d}" in caplog.text
    caplog.clear()


async def test_appending_an_unknown_record_fails_without_stopping_the_controller() -> None:
    async with running_controller() as peer:
        with pytest.raises(UnknownRecordError, match="EndTxnMarker"):
            await peer.controller.append(PendingBatch.data(EndTxnMarker()))
        assert await peer.list_controller_ids() == [NODE_ID]


async def test_api_without_handler_is_rejected_and_logged(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dispatcher, "HANDLERS", {"controller": {}})
    monkeypatch.setattr(dispatcher, "handler_of", lambda *_: None)
    async with running_controller() as peer:
        with caplog.at_level(logging.WARNING):
            reply = await peer.reply(BeginQuorumEpochRequest(), version=1)
    assert reply.outcome == "UNSUPPORTED_VERSION"
    assert "BeginQuorumEpoch" in caplog.text
