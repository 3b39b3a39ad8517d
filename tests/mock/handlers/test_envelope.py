"""Envelope, in which brokers forward the requests of their clients.

`build_envelope` wraps a request of User:alice with correlation id 3. The broker itself is User:ANONYMOUS.
See docs/dev/kafka-behaviour.md, §3, and N5 in docs/dev/requirements.md.
"""

import pytest
import trio

import kafkaproto
from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import (
    ApiVersionsRequest,
    DeleteTopicsRequest,
    EnvelopeRequest,
    EnvelopeResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from mockcontroller.state.committer import HeldCommitter
from tests.mock.handlers.envelopes import build_envelope
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, running_controller

UNREGISTER_STALE = build_envelope(UnregisterControllerRequest(controller_id=STALE_ID))
DELETE_TOPICS_VERSION_99 = b"\0\x14\0\x63\0\0\0\0\xff\xff\0"
"""The header of a request with an unsupported version."""


async def forward_unregistration(peer):
    """Forward a request to unregister the stale controller, and return the error code of the inner response."""
    outer = await peer.send(EnvelopeResponse, UNREGISTER_STALE)
    assert outer.error_code == ErrorCode.NONE
    inner = kafkaproto.decode_response(with_length(outer.response_data), UnregisterControllerResponse, version=0)
    assert inner.correlation_id == 3
    return inner.body.error_code


def build_damaged_envelope(**fields):
    return build_envelope(DeleteTopicsRequest(), version=1, **fields)


async def test_inner_request_is_authorized_for_the_client_and_the_envelope_for_the_broker():
    checked_permissions = []

    def allow_and_record(principal, operation):
        checked_permissions.append((principal, operation))
        return True

    async with running_controller(register=STALE_4_0, behaviour="vanilla", authorizer=allow_and_record) as peer:
        assert await forward_unregistration(peer) == ErrorCode.NONE

        assert STALE_ID not in peer.controller.state.committed.registrations
    assert checked_permissions == [("User:ANONYMOUS", AclOperation.CLUSTER_ACTION), ("User:alice", AclOperation.ALTER)]


async def test_response_waits_for_the_commit():
    committer = HeldCommitter(holding=False)
    error_codes = []

    async def forward(peer):
        error_codes.append(await forward_unregistration(peer))

    async with running_controller(register=STALE_4_0, behaviour="vanilla", committer=committer) as peer:
        committer.hold()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(forward, peer)
            await committer.held()
            assert STALE_ID in peer.controller.state.committed.registrations
            assert error_codes == []

            committer.release()

    assert error_codes == [ErrorCode.NONE]


@pytest.mark.parametrize(
    ("envelope", "expected_error"),
    [
        pytest.param(build_envelope(ApiVersionsRequest()), ErrorCode.INVALID_REQUEST, id="API is not forwardable"),
        pytest.param(build_envelope(build_envelope(ApiVersionsRequest())), ErrorCode.INVALID_REQUEST, id="nested"),
        pytest.param(
            build_damaged_envelope(request_data=DELETE_TOPICS_VERSION_99),
            ErrorCode.UNSUPPORTED_VERSION,
            id="unsupported version",
        ),
        pytest.param(build_damaged_envelope(request_data=b"\0"), ErrorCode.UNSUPPORTED_VERSION, id="truncated header"),
        pytest.param(
            build_damaged_envelope(request_principal=b""),
            ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE,
            id="no principal",
        ),
        pytest.param(build_damaged_envelope(client_host_address=b"1"), ErrorCode.INVALID_REQUEST, id="invalid address"),
        pytest.param(EnvelopeRequest(), ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE, id="empty"),
    ],
)
async def test_invalid_envelope_is_rejected(envelope, expected_error):
    async with running_controller() as peer:
        response = await peer.send(EnvelopeResponse, envelope)

    assert response.error_code == expected_error


async def test_follower_returns_not_controller_in_the_envelope_itself():
    """The broker, not its client, must see the error, so that it looks for the new controller."""
    async with running_controller(behaviour="vanilla") as peer:
        peer.controller.resign(3001)

        response = await peer.send(EnvelopeResponse, UNREGISTER_STALE)

    assert response.error_code == ErrorCode.NOT_CONTROLLER
    assert response.response_data is None


async def test_api_that_the_release_lacks_is_rejected_in_the_envelope_itself():
    """Apache Kafka has UnregisterController from 4.4 on."""
    async with running_controller(release="4.2", behaviour="vanilla") as peer:
        response = await peer.send(EnvelopeResponse, UNREGISTER_STALE)

    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION
    assert response.response_data is None
