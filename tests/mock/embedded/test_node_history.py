"""An embedded mock controller records and logs the requests that it receives.

``register`` adds the registration of a controller that does not run, as ``ID=RELEASE``.
The helpers send the client id ``test``, and `build_envelope` wraps a request with the client id ``c``.
"""

from __future__ import annotations

import logging

import pytest

from kafkaproto.messages import (
    EnvelopeRequest,
    FetchRequest,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.mock.embedded.node_requests import send_request, unregister
from tests.mock.handlers.envelopes import build_envelope


def list_logged_requests(caplog: pytest.LogCaptureFixture) -> list[str]:
    """Return the lines of the request log, without the peer and client id with which they begin."""
    messages = [record.getMessage() for record in caplog.records if record.name == "mockcontroller.request"]
    return [message.split(" ", maxsplit=2)[-1] for message in messages]


def test_received_requests_are_typed() -> None:
    with running(register=["9990=4.0"]) as mock:
        assert unregister(mock, controller_id=9990) == ErrorCode.NONE
        (request,) = mock.received
        assert request.api_key == ApiKey.UNREGISTER_CONTROLLER
        assert request.api_version == 0
        assert request.client_id == "test"
        assert isinstance(request.body, UnregisterControllerRequest)
        assert request.body.controller_id == 9990
        assert request.peer.startswith("127.0.0.1:")


def test_history_is_a_live_view_across_a_clear() -> None:
    with running(register=["9990=4.0"]) as mock:
        unregister(mock, controller_id=9990)
        history = mock.received
        mock.clear()
        assert history == []
        assert unregister(mock, controller_id=9990) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert len(history) == 1


def test_forwarded_request_is_recorded_and_logged_with_its_envelope(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.request")
    with running(register=["9990=4.0"]) as mock:
        send_request(mock, build_envelope(UnregisterControllerRequest(controller_id=9990)), version=0)
        envelope, request = mock.received
        assert envelope.api_key == ApiKey.ENVELOPE
        assert request.api_key == ApiKey.UNREGISTER_CONTROLLER
        assert request.client_id == "c"
        assert isinstance(request.body, UnregisterControllerRequest)
        assert request.body.controller_id == 9990
        assert request.peer == envelope.peer
    assert list_logged_requests(caplog) == [
        "UnregisterController v0 NONE UnregisterControllerRecord(controller_id=9990)",
        "Envelope v0 NONE",
    ]
    assert [received.api for received in mock.received] == ["Envelope", "UnregisterController"]


def test_unreadable_envelope_is_recorded_and_logged_alone(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "mockcontroller.request")
    with running() as mock:
        send_request(mock, EnvelopeRequest(request_data=b"unreadable"), version=0)
    assert [received.api for received in mock.received] == ["Envelope"]
    assert list_logged_requests(caplog) == ["Envelope v0 PRINCIPAL_DESERIALIZATION_FAILURE"]


def test_history_omits_polling_by_default() -> None:
    """A real node fetches at least twice a second."""
    with running() as mock:
        send_request(mock, FetchRequest(), version=18)
        assert mock.received == []
        mock.received.with_polling = True
        send_request(mock, FetchRequest(), version=18)
        assert [request.api for request in mock.received] == ["Fetch"]
