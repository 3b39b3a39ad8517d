"""N5: client quotas, SCRAM credentials, and the APIs that a controller without SASL or a token key rejects.

``tests/differential/user_steps.py`` sends these and more requests to a real controller.
"""

from __future__ import annotations

import hashlib
import hmac

import pytest

from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    ClientQuotaRecord,
    CreateDelegationTokenRequest,
    CreateDelegationTokenResponse,
    DescribeDelegationTokenRequest,
    DescribeUserScramCredentialsRequest,
    ExpireDelegationTokenRequest,
    RenewDelegationTokenRequest,
    SaslAuthenticateRequest,
    UserScramCredentialRecord,
)
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.controller.harness import Peer, running_controller

OK = ErrorCode.NONE
INVALID = ErrorCode.INVALID_REQUEST
ALICE = ("user", "alice")
DEFAULT_CLIENT = ("client-id", None)

SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2
MIN_ITERATIONS = 4096
SALTED_PASSWORD = b"p"


async def alter_quotas(peer: Peer, *entity: tuple[str, str | None], **quotas: float | None) -> int:
    """Set an entity's quotas, or remove those that are ``None``, and return the error code."""
    ops = [OpData(key=name, value=value or 0.0, remove=value is None) for name, value in quotas.items()]
    entry = EntryData(entity=[EntityData(entity_type=kind, entity_name=name) for kind, name in entity], ops=ops)
    response = await peer.send(AlterClientQuotasResponse, AlterClientQuotasRequest(entries=[entry]), version=1)
    return response.entries[0].error_code


def build_credential(name="alice", mechanism=SCRAM_SHA_256, iterations=MIN_ITERATIONS):
    return ScramCredentialUpsertion(
        name=name, mechanism=mechanism, iterations=iterations, salt=b"salt", salted_password=SALTED_PASSWORD
    )


async def alter_credentials(peer, *, upsertions=(), deletions=()):
    """Send AlterUserScramCredentials, and return the error code of each user."""
    request = AlterUserScramCredentialsRequest(deletions=list(deletions), upsertions=list(upsertions))
    response = await peer.send(AlterUserScramCredentialsResponse, request)
    return [result.error_code for result in response.results]


async def test_only_quota_operations_that_change_something_write_a_record():
    async with running_controller() as peer:
        assert await alter_quotas(peer, ALICE, producer_byte_rate=1024.0) == OK
        assert await alter_quotas(peer, ALICE, producer_byte_rate=1024.0) == OK
        assert await alter_quotas(peer, ALICE, DEFAULT_CLIENT, request_percentage=0.5) == OK
        assert await alter_quotas(peer, ALICE, producer_byte_rate=None, consumer_byte_rate=None) == OK

    records = [record for record in peer.records if isinstance(record, ClientQuotaRecord)]
    assert [(record.key, record.value, record.remove) for record in records] == [
        ("producer_byte_rate", 1024.0, False),
        ("request_percentage", 0.5, False),
        ("producer_byte_rate", 0.0, True),
    ]
    assert len(peer.controller.state.committed.quotas) == 1


@pytest.mark.parametrize(
    ("entity", "quotas"),
    [
        pytest.param([], {}, id="empty entity"),
        pytest.param([("team", "x")], {}, id="unknown entity type"),
        pytest.param([("user", "")], {}, id="empty name"),
        pytest.param([("ip", "127.0.0.1"), ALICE], {}, id="IP with a user"),
        pytest.param([ALICE], {"connection_creation_rate": 1.0}, id="IP quota for a user"),
        pytest.param([ALICE], {"producer_byte_rate": 0.5}, id="fraction"),
        pytest.param([ALICE], {"producer_byte_rate": 0.0}, id="zero"),
        pytest.param([ALICE], {"producer_byte_rate": 1e300}, id="too large"),
    ],
)
async def test_invalid_quota_is_rejected_without_a_record(entity, quotas):
    async with running_controller() as peer:
        record_count = len(peer.records)

        assert await alter_quotas(peer, *entity, **quotas) == INVALID

        assert len(peer.records) == record_count


@pytest.mark.parametrize(
    ("release", "key", "value", "expected_error"),
    [
        ("4.4", "producer_byte_rate", "nan", INVALID),
        ("4.4", "request_percentage", "nan", INVALID),
        ("4.4", "request_percentage", "inf", INVALID),
        ("4.3", "producer_byte_rate", "nan", OK),
        ("4.3", "producer_byte_rate", "inf", INVALID),
        ("4.3", "request_percentage", "nan", OK),
        ("4.3", "request_percentage", "inf", OK),
        ("4.4", "producer_byte_rate", "1.0000005", OK),
        ("4.4", "producer_byte_rate", "1.9999995", INVALID),
    ],
)
async def test_borderline_quota_gets_the_error_of_the_real_release(release, key, value, expected_error):
    """Only 4.4 rejects every non-finite value. An integer quota may be slightly above an integer, but not below."""
    async with running_controller(release=release) as peer:
        assert await alter_quotas(peer, ALICE, **{key: float(value)}) == expected_error


async def test_credential_is_stored_as_the_keys_of_rfc_5802():
    async with running_controller() as peer:
        assert await alter_credentials(peer, upsertions=[build_credential()]) == [OK]

    record = peer.records[-1]
    client_key = hmac.digest(SALTED_PASSWORD, b"Client Key", "sha256")
    assert isinstance(record, UserScramCredentialRecord)
    assert record.stored_key == hashlib.sha256(client_key).digest()
    assert record.server_key == hmac.digest(SALTED_PASSWORD, b"Server Key", "sha256")


async def test_each_invalid_credential_gets_its_own_error():
    upsertions = [
        build_credential(""),
        build_credential("b", mechanism=3),
        build_credential("c", iterations=MIN_ITERATIONS - 1),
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

        assert await alter_credentials(peer, deletions=deletions) == [OK]
        assert await alter_credentials(peer, deletions=deletions) == [ErrorCode.RESOURCE_NOT_FOUND]

    assert not peer.controller.state.committed.credentials


async def test_credentials_need_metadata_version_11():
    async with running_controller(metadata_version=10) as peer:
        assert await alter_credentials(peer, upsertions=[build_credential()]) == [ErrorCode.UNSUPPORTED_VERSION]


@pytest.mark.parametrize(
    ("message", "version", "expected_error"),
    [
        (SaslAuthenticateRequest(), 2, ErrorCode.ILLEGAL_SASL_STATE),
        (RenewDelegationTokenRequest(), 2, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (ExpireDelegationTokenRequest(), 2, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
        (DescribeDelegationTokenRequest(), 3, ErrorCode.UNKNOWN_SERVER_ERROR),
        (DescribeUserScramCredentialsRequest(), 0, ErrorCode.UNKNOWN_SERVER_ERROR),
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
