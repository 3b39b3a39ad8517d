"""Tests which lines are logged at each log level."""

from __future__ import annotations

import io
import json
import logging

import pytest

from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    FetchRequest,
    FetchResponse,
    RegisterControllerRecord,
    RequestHeader,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import Client, Reply, RequestContext
from mockcontroller.logs import formatters
from tests.mock.listener.request_log import log_request

PEER = "127.0.0.1:40123"


@pytest.fixture(params=[[], [logging.NullHandler()]], ids=["own handler only", "another handler"])
def log_and_list_levels(request):
    """Return a function that logs one request under a threshold, and returns the levels of the lines written.

    Requests bypass `logging` if the mock's handler is the only one, so tests run with and without a second handler.
    """
    logger = logging.getLogger("mockcontroller")

    def log_once(body: Message, reply: Reply, *, threshold: int) -> list[str]:
        stream = io.StringIO()
        formatters.configure("json", stream=stream, level=threshold)
        logger.handlers.extend(request.param)
        header = RequestHeader(request_api_key=body.schema().api_key)
        context = RequestContext(Request(header, header_version=2, body=body), Client(PEER))
        log_request(context, reply)
        formatters.flush_requests()
        logger.handlers.clear()
        return [json.loads(line)["level"] for line in stream.getvalue().splitlines()]

    return log_once


@pytest.mark.parametrize(
    ("body", "response"),
    [(FetchRequest(), FetchResponse()), (BrokerHeartbeatRequest(), BrokerHeartbeatResponse())],
    ids=["fetch", "heartbeat"],
)
def test_polling_of_nodes_is_logged_for_debugging_only(body, response, log_and_list_levels) -> None:
    """Each node polls several times a second, which would drown out the other lines."""
    reply = Reply(response, version=1)
    assert log_and_list_levels(body, reply, threshold=logging.INFO) == []
    assert log_and_list_levels(body, reply, threshold=logging.DEBUG) == ["debug"]


@pytest.mark.parametrize("threshold", [logging.INFO, logging.DEBUG])
def test_rejected_fetch_is_logged_as_info(threshold, log_and_list_levels) -> None:
    reply = Reply(FetchResponse(error_code=ErrorCode.INCONSISTENT_CLUSTER_ID), version=1)
    assert log_and_list_levels(FetchRequest(), reply, threshold=threshold) == ["info"]


@pytest.mark.parametrize("threshold", [logging.INFO, logging.DEBUG])
def test_heartbeat_that_writes_is_logged_as_info(threshold, log_and_list_levels) -> None:
    reply = Reply(BrokerHeartbeatResponse(), version=1, records=(RegisterControllerRecord(),))
    assert log_and_list_levels(BrokerHeartbeatRequest(), reply, threshold=threshold) == ["info"]


def test_log_level_does_not_apply_to_other_packages() -> None:
    stream = io.StringIO()
    formatters.configure("text", stream=stream, level=logging.DEBUG)
    logging.getLogger("another").info("quiet")
    logging.getLogger("mockcontroller.server").debug("heard")
    (line,) = stream.getvalue().splitlines()
    _time, text = line.split(" ", maxsplit=1)
    assert text == "DEBUG heard"
