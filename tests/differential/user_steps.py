"""Generates random requests for quotas, SCRAM credentials and delegation tokens, and Envelopes that wrap them."""

from __future__ import annotations

import random
import struct
from collections.abc import Sequence

import kafkaproto
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterUserScramCredentialsRequest,
    CreateDelegationTokenRequest,
    DescribeDelegationTokenRequest,
    DescribeUserScramCredentialsRequest,
    EnvelopeRequest,
    ExpireDelegationTokenRequest,
    RenewDelegationTokenRequest,
    SaslAuthenticateRequest,
)
from kafkaproto.messages import alter_client_quotas_request as quotas
from kafkaproto.messages import alter_user_scram_credentials_request as scram
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import release_facts

PRINCIPAL = b"\0\0\x05User\x06alice\0\0"
"""DefaultPrincipalData, with its version before it."""
ADDRESS = bytes([127, 0, 0, 1])
SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2

_ENTITIES: Sequence[Sequence[tuple[str, str | None]]] = (
    *([("user", "alice")], [("user", "alice")], [("user", None)], [("client-id", "c")], [("client-id", None)]) * 2,
    [("user", "alice"), ("client-id", "c")], [("ip", "127.0.0.1")], [("ip", None)], [("user", "")], [("nope", "x")],
    [("ip", "127.0.0.1"), ("user", "alice")], [],
)  # fmt: skip
_QUOTAS = (
    "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
    "connection_creation_rate", "nope",
)  # fmt: skip


def alter_client_quotas(rng: random.Random, _version: int) -> Message:
    def draw_operation() -> quotas.OpData:
        # The valid quotas are high, so that they never throttle the real controller.
        value = rng.choice([1e6, 2e6, 1e6, 2e6, 0.0, 1e6 + 0.5, -1.0, 3e9, 1e300])
        return quotas.OpData(key=rng.choice(_QUOTAS), value=value, remove=rng.random() < 0.3)

    def draw_entry() -> quotas.EntryData:
        entity = [
            quotas.EntityData(entity_type=entity_type, entity_name=name) for entity_type, name in rng.choice(_ENTITIES)
        ]
        return quotas.EntryData(entity=entity, ops=[draw_operation() for _ in range(rng.choice([0, 1, 1, 1, 2]))])

    entries = [draw_entry() for _ in range(rng.choice([0, 1, 1, 1, 2]))]
    return AlterClientQuotasRequest(entries=entries, validate_only=rng.random() < 0.2)


def alter_user_scram_credentials(rng: random.Random, _version: int) -> Message:
    def draw_name() -> str:
        return rng.choice(["alice", "alice", "bob", "bob", "carol", ""])

    def draw_mechanism() -> int:
        return rng.choice([SCRAM_SHA_256] * 3 + [SCRAM_SHA_512] * 2 + [0, 3])

    def draw_deletion() -> scram.ScramCredentialDeletion:
        return scram.ScramCredentialDeletion(name=draw_name(), mechanism=draw_mechanism())

    return AlterUserScramCredentialsRequest(
        deletions=[draw_deletion() for _ in range(rng.choice([0, 0, 1, 2]))],
        upsertions=[
            scram.ScramCredentialUpsertion(
                name=draw_name(),
                mechanism=draw_mechanism(),
                iterations=rng.choice([4096, 8192, 16384, 4095, 16385]),
                salt=b"salt",
                salted_password=rng.randbytes(rng.choice([32, 64])),
            )
            for _ in range(rng.choice([0, 1, 1, 2]))
        ],
    )


def sasl_authenticate(rng: random.Random, _version: int) -> Message:
    return SaslAuthenticateRequest(auth_bytes=rng.randbytes(3))


def create_delegation_token(rng: random.Random, version: int) -> Message:
    request = CreateDelegationTokenRequest(max_lifetime_ms=rng.choice([-1, 1000]))
    if version >= 3:
        request.owner_principal_type, request.owner_principal_name = rng.choice([("User", "bob"), (None, None)])
    return request


def renew_delegation_token(rng: random.Random, _version: int) -> Message:
    return RenewDelegationTokenRequest(hmac=rng.randbytes(3))


def expire_delegation_token(rng: random.Random, _version: int) -> Message:
    return ExpireDelegationTokenRequest(hmac=rng.randbytes(3))


def describe_delegation_token(_rng: random.Random, _version: int) -> Message:
    return DescribeDelegationTokenRequest()


def describe_user_scram_credentials(_rng: random.Random, _version: int) -> Message:
    return DescribeUserScramCredentialsRequest()


_FORWARDED = {
    ApiKey.ALTER_CLIENT_QUOTAS: alter_client_quotas,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: alter_user_scram_credentials,
    ApiKey.CREATE_DELEGATION_TOKEN: create_delegation_token,
    ApiKey.RENEW_DELEGATION_TOKEN: renew_delegation_token,
    ApiKey.EXPIRE_DELEGATION_TOKEN: expire_delegation_token,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: describe_user_scram_credentials,
}


def envelope(rng: random.Random, _version: int) -> Message:
    """Draw an Envelope, usually around a valid request."""
    apis = release_facts("4.4").apis
    api_key = rng.choice(list(_FORWARDED))
    version = rng.randint(apis[api_key].min, apis[api_key].max)
    data = kafkaproto.encode_request(_FORWARDED[api_key](rng, version), version, correlation_id=3, client_id="inner")
    data = data[LENGTH_BYTES:]
    match rng.randrange(12):
        case 0:  # A header of any API, without a body.
            # API key, version 0, correlation id 1, null client id.
            data = struct.pack(">hhih", rng.choice(list(apis)), 0, 1, -1)
        case 1:  # An unsupported version, which is the header's second int16.
            data = data[:2] + struct.pack(">h", 99) + data[4:]
        case 2:  # Garbage.
            data = rng.randbytes(rng.randrange(12))
    return EnvelopeRequest(
        request_data=data,
        request_principal=rng.choice([PRINCIPAL] * 8 + [b"", b"\0\x09"]),
        client_host_address=rng.choice([ADDRESS] * 8 + [b"", b"1"]),
    )
