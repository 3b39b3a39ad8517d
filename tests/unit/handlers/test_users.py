"""N5: quotas (49), credentials (51), and what a controller refuses without SASL and without a key for tokens.

``tests/differential/user_steps.py`` asks a real controller the same and more.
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
from tests.unit.controller.harness import Peer, running

INVALID = 42
ALICE = ("user", "alice")


async def limit(peer: Peer, *entity: tuple[str, str | None], **quotas: float | None) -> int:
    """Set quotas, or remove those that are ``None``."""
    ops = [OpData(key=name, value=value or 0.0, remove=value is None) for name, value in quotas.items()]
    entry = EntryData(entity=[EntityData(entity_type=kind, entity_name=name) for kind, name in entity], ops=ops)
    answer = await peer.ask(AlterClientQuotasResponse, AlterClientQuotasRequest(entries=[entry]), 1)
    return answer.entries[0].error_code


async def test_quotas() -> None:
    """Only what changes is written."""
    async with running() as peer:
        before = len(peer.records)
        assert await limit(peer, ALICE, producer_byte_rate=1024.0) == 0
        assert await limit(peer, ALICE, producer_byte_rate=1024.0) == 0
        assert await limit(peer, ALICE, ("client-id", None), request_percentage=0.5) == 0
        assert await limit(peer, ALICE, producer_byte_rate=None, consumer_byte_rate=None) == 0
        written = [one for one in peer.records[before:] if isinstance(one, ClientQuotaRecord)]
        assert [(one.key, one.value, one.remove) for one in written] == [
            ("producer_byte_rate", 1024.0, False),
            ("request_percentage", 0.5, False),
            ("producer_byte_rate", 0.0, True),
        ]
        assert len(peer.controller.state.committed.quotas) == 1


@pytest.mark.parametrize(
    ("entity", "quotas"),
    [
        ([], {}),
        ([("nobody", "x")], {}),
        ([("user", "")], {}),
        ([("ip", "127.0.0.1"), ALICE], {}),
        ([ALICE], {"connection_creation_rate": 1.0}),
        ([ALICE], {"producer_byte_rate": 0.5}),
        ([ALICE], {"producer_byte_rate": 0.0}),
        ([ALICE], {"producer_byte_rate": 1e300}),
    ],
)
async def test_quotas_that_cannot_be(entity: list[tuple[str, str | None]], quotas: dict[str, float]) -> None:
    async with running() as peer:
        before = len(peer.records)
        assert await limit(peer, *entity, **quotas) == INVALID
        assert len(peer.records) == before


@pytest.mark.parametrize(
    ("release", "key", "value", "expected_error"),
    [
        ("4.4", "producer_byte_rate", "nan", INVALID),
        ("4.4", "request_percentage", "nan", INVALID),
        ("4.4", "request_percentage", "inf", INVALID),
        ("4.3", "producer_byte_rate", "nan", 0),
        ("4.3", "producer_byte_rate", "inf", INVALID),
        ("4.3", "request_percentage", "nan", 0),
        ("4.3", "request_percentage", "inf", 0),
        ("4.4", "producer_byte_rate", "1.0000005", 0),
        ("4.4", "producer_byte_rate", "1.9999995", INVALID),
    ],
)
async def test_borderline_quota_gets_the_error_of_the_real_release(release, key, value, expected_error):
    async with running(release=release) as peer:
        error = await limit(peer, ALICE, **{key: float(value)})

    assert error == expected_error


def credential(name: str = "alice", mechanism: int = 1, iterations: int = 4096) -> ScramCredentialUpsertion:
    return ScramCredentialUpsertion(
        name=name, mechanism=mechanism, iterations=iterations, salt=b"salt", salted_password=b"p"
    )


async def change(peer: Peer, *changes: ScramCredentialUpsertion | ScramCredentialDeletion) -> list[int]:
    """The error of each user."""
    request = AlterUserScramCredentialsRequest(
        deletions=[one for one in changes if isinstance(one, ScramCredentialDeletion)],
        upsertions=[one for one in changes if isinstance(one, ScramCredentialUpsertion)],
    )
    answer = await peer.ask(AlterUserScramCredentialsResponse, request)
    return [one.error_code for one in answer.results]


async def test_credentials() -> None:
    """The log has the keys of RFC 5802, by which the password can't be found again."""
    async with running() as peer:
        assert await change(peer, credential()) == [0]
        record = peer.records[-1]
        assert isinstance(record, UserScramCredentialRecord)
        assert record.stored_key == hashlib.sha256(hmac.digest(b"p", b"Client Key", "sha256")).digest()
        assert record.server_key == hmac.digest(b"p", b"Server Key", "sha256")
        assert await change(peer, credential(""), credential("b", 3), credential("c", 1, 4095)) == [93, 33, 93]
        assert await change(peer, credential("b"), credential("b", 2)) == [92]
        gone = ScramCredentialDeletion(name="alice", mechanism=1)
        assert await change(peer, gone) == [0]
        assert await change(peer, gone) == [91]
        assert len(peer.controller.state.committed.credentials) == 0
    async with running(metadata_version=10) as peer:
        assert await change(peer, credential()) == [35]


@pytest.mark.parametrize(
    ("request_", "version", "code"),
    [
        (SaslAuthenticateRequest(), 2, 34),
        (RenewDelegationTokenRequest(), 2, 64),
        (ExpireDelegationTokenRequest(), 2, 64),
        (DescribeDelegationTokenRequest(), 3, -1),
        (DescribeUserScramCredentialsRequest(), 0, -1),
    ],
)
async def test_what_is_always_refused(request_: Message, version: int, code: int) -> None:
    async with running() as peer:
        assert (await peer.ask(Message, request_, version)).error_code == code  # type: ignore[attr-defined]


@pytest.mark.parametrize(("version", "requester"), [(1, ""), (3, "ANONYMOUS")])
async def test_a_token_that_is_refused_names_who_asked(version: int, requester: str) -> None:
    async with running() as peer:
        answer = await peer.ask(CreateDelegationTokenResponse, CreateDelegationTokenRequest(), version)
        assert answer.error_code == ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
        assert answer.principal_name == "ANONYMOUS"
        assert answer.expiry_timestamp_ms == -1
        assert answer.token_requester_principal_name == requester
