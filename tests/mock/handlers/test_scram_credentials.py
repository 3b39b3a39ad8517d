"""AlterUserScramCredentials validates and stores credentials (N5 in docs/dev/requirements.md).

``tests/interop/differential/user_steps.py`` sends these and more requests to a real controller.
"""

from __future__ import annotations

import hashlib
import hmac

from kafkaproto.messages import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    UserScramCredentialRecord,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import running_controller

SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2
UNKNOWN_MECHANISM = 3
MIN_ITERATIONS = 4096
SALTED_PASSWORD = b"p"


def build_credential(name="alice", mechanism=SCRAM_SHA_256, iterations=MIN_ITERATIONS):
    return ScramCredentialUpsertion(
        name=name, mechanism=mechanism, iterations=iterations, salt=b"salt", salted_password=SALTED_PASSWORD
    )


async def alter_credentials(peer, *, upsertions=(), deletions=()):
    """Send AlterUserScramCredentials, and return the error code of each user."""
    request = AlterUserScramCredentialsRequest(deletions=list(deletions), upsertions=list(upsertions))
    response = await peer.send(AlterUserScramCredentialsResponse, request)
    return [result.error_code for result in response.results]


async def test_credential_is_stored_as_the_keys_of_rfc_5802():
    async with running_controller() as peer:
        assert await alter_credentials(peer, upsertions=[build_credential()]) == [ErrorCode.NONE]

    record = peer.records[-1]
    client_key = hmac.digest(SALTED_PASSWORD, b"Client Key", "sha256")
    assert isinstance(record, UserScramCredentialRecord)
    assert record.stored_key == hashlib.sha256(client_key).digest()
    assert record.server_key == hmac.digest(SALTED_PASSWORD, b"Server Key", "sha256")


async def test_each_invalid_credential_gets_its_own_error():
    upsertions = [
        build_credential(name=""),
        build_credential(name="b", mechanism=UNKNOWN_MECHANISM),
        build_credential(name="c", iterations=MIN_ITERATIONS - 1),
    ]
    async with running_controller() as peer:
        errors = await alter_credentials(peer, upsertions=upsertions)

    assert errors == [
        ErrorCode.UNACCEPTABLE_CREDENTIAL,
        ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        ErrorCode.UNACCEPTABLE_CREDENTIAL,
    ]
    assert not peer.controller.state.committed.credentials


async def test_user_cannot_be_altered_twice_in_one_request():
    upsertions = [build_credential(mechanism=SCRAM_SHA_256), build_credential(mechanism=SCRAM_SHA_512)]
    async with running_controller() as peer:
        assert await alter_credentials(peer, upsertions=upsertions) == [ErrorCode.DUPLICATE_RESOURCE]

    assert not peer.controller.state.committed.credentials


async def test_credential_can_be_deleted_once():
    deletions = [ScramCredentialDeletion(name="alice", mechanism=SCRAM_SHA_256)]
    async with running_controller() as peer:
        await alter_credentials(peer, upsertions=[build_credential()])

        assert await alter_credentials(peer, deletions=deletions) == [ErrorCode.NONE]
        assert await alter_credentials(peer, deletions=deletions) == [ErrorCode.RESOURCE_NOT_FOUND]

    assert not peer.controller.state.committed.credentials


async def test_credentials_need_metadata_version_11():
    async with running_controller(metadata_version=10) as peer:
        assert await alter_credentials(peer, upsertions=[build_credential()]) == [ErrorCode.UNSUPPORTED_VERSION]
