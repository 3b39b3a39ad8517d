"""The APIs that a controller without SASL or a token key rejects (N5 in docs/dev/requirements.md).

``tests/interop/differential/user_steps.py`` sends these and more requests to a real controller.
"""

from __future__ import annotations

import pytest

from kafkaproto.messages import (
    CreateDelegationTokenRequest,
    CreateDelegationTokenResponse,
    DescribeDelegationTokenRequest,
    DescribeUserScramCredentialsRequest,
    ExpireDelegationTokenRequest,
    RenewDelegationTokenRequest,
    SaslAuthenticateRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import running_controller


@pytest.mark.parametrize(
    ("message", "version", "expected_error"),
    [
        pytest.param(SaslAuthenticateRequest(), 2, ErrorCode.ILLEGAL_SASL_STATE, id="authentication without SASL"),
        pytest.param(
            RenewDelegationTokenRequest(), 2, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, id="renew a token"
        ),
        pytest.param(
            ExpireDelegationTokenRequest(), 2, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, id="expire a token"
        ),
        pytest.param(
            DescribeDelegationTokenRequest(), 3, ErrorCode.UNKNOWN_SERVER_ERROR, id="no handler for describing tokens"
        ),
        pytest.param(
            DescribeUserScramCredentialsRequest(),
            0,
            ErrorCode.UNKNOWN_SERVER_ERROR,
            id="no handler for describing credentials",
        ),
    ],
)
async def test_plaintext_controller_rejects_sasl_token_and_describe_requests(message, version, expected_error):
    async with running_controller() as peer:
        response = await peer.send(Message, message, version)

    assert response.error_code == expected_error


@pytest.mark.parametrize(("version", "requester"), [(1, ""), (3, "ANONYMOUS")])
async def test_rejected_token_creation_names_the_owner_and_from_version_3_the_requester(version, requester):
    async with running_controller() as peer:
        response = await peer.send(CreateDelegationTokenResponse, CreateDelegationTokenRequest(), version)

    assert response.error_code == ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
    assert response.principal_name == "ANONYMOUS"
    assert response.expiry_timestamp_ms == -1
    assert response.token_requester_principal_name == requester
