"""Generates random requests for quotas, SCRAM credentials and delegation tokens, and Envelopes that wrap them.

Value lists mix valid and invalid values, and repeat the more likely ones.
"""

from __future__ import annotations

import random
import struct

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
    RequestHeader,
    SaslAuthenticateRequest,
)
from kafkaproto.messages import alter_client_quotas_request as quotas
from kafkaproto.messages import alter_user_scram_credentials_request as scram
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import release_facts
from tests.support.releases import NEWEST_RELEASE

_PRINCIPAL = b"\0\0\x05User\x06alice\0\0"
"""User:alice as DefaultPrincipalData, preceded by its version."""
_INVALID_PRINCIPALS = [b"", b"\0\x09"]
_ADDRESS = bytes([127, 0, 0, 1])
_INVALID_ADDRESSES = [b"", b"1"]
_UNSUPPORTED_VERSION = 99
_ENVELOPE_CONTENTS = ["header only", "unsupported version", "garbage"] + ["intact request"] * 9

SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2
_INVALID_MECHANISMS = [0, 3]
_MIN_ITERATIONS = 4096
_MAX_ITERATIONS = 16384
_ITERATIONS = (_MIN_ITERATIONS, 8192, _MAX_ITERATIONS, _MIN_ITERATIONS - 1, _MAX_ITERATIONS + 1)

# A quota entity has a name for each of its types. As in the protocol, a null name selects the default entity.
_COMMON_ENTITIES = [{"user": "alice"}, {"user": "alice"}, {"user": None}, {"client-id": "c"}, {"client-id": None}]
_RARE_ENTITIES = [{"user": "alice", "client-id": "c"}, {"ip": "127.0.0.1"}, {"ip": None}]
_UNUSUAL_ENTITIES = [{"user": ""}, {"nope": "x"}, {"ip": "127.0.0.1", "user": "alice"}, {}]
_ENTITIES = _COMMON_ENTITIES * 2 + _RARE_ENTITIES + _UNUSUAL_ENTITIES
_QUOTAS = (
    "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
    "connection_creation_rate", "nope",
)  # fmt: skip


def draw_alter_client_quotas(rng: random.Random, _version: int) -> Message:
    def draw_operation() -> quotas.OpData:
        # The valid quotas are high, so that they never throttle the real controller.
        value = rng.choice([1e6, 2e6, 1e6, 2e6, 0.0, 1e6 + 0.5, -1.0, 3e9, 1e300])
        return quotas.OpData(key=rng.choice(_QUOTAS), value=value, remove=rng.random() < 0.3)

    def draw_entry() -> quotas.EntryData:
        entity = [
            quotas.EntityData(entity_type=entity_type, entity_name=name)
            for entity_type, name in rng.choice(_ENTITIES).items()
        ]
        return quotas.EntryData(entity=entity, ops=[draw_operation() for _ in range(rng.choice([0, 1, 1, 1, 2]))])

    entries = [draw_entry() for _ in range(rng.choice([0, 1, 1, 1, 2]))]
    return AlterClientQuotasRequest(entries=entries, validate_only=rng.random() < 0.2)


def draw_alter_user_scram_credentials(rng: random.Random, _version: int) -> Message:
    def draw_name() -> str:
        return rng.choice(["alice", "alice", "bob", "bob", "carol", ""])

    def draw_mechanism() -> int:
        return rng.choice([SCRAM_SHA_256] * 3 + [SCRAM_SHA_512] * 2 + _INVALID_MECHANISMS)

    def draw_deletion() -> scram.ScramCredentialDeletion:
        return scram.ScramCredentialDeletion(name=draw_name(), mechanism=draw_mechanism())

    return AlterUserScramCredentialsRequest(
        deletions=[draw_deletion() for _ in range(rng.choice([0, 0, 1, 2]))],
        upsertions=[
            scram.ScramCredentialUpsertion(
                name=draw_name(),
                mechanism=draw_mechanism(),
                iterations=rng.choice(_ITERATIONS),
                salt=b"salt",
                salted_password=rng.randbytes(rng.choice([32, 64])),
            )
            for _ in range(rng.choice([0, 1, 1, 2]))
        ],
    )


def draw_sasl_authenticate(rng: random.Random, _version: int) -> Message:
    return SaslAuthenticateRequest(auth_bytes=rng.randbytes(3))


def draw_create_delegation_token(rng: random.Random, version: int) -> Message:
    request = CreateDelegationTokenRequest(max_lifetime_ms=rng.choice([-1, 1000]))
    if version >= 3:
        request.owner_principal_type, request.owner_principal_name = rng.choice([("User", "bob"), (None, None)])
    return request


def draw_renew_delegation_token(rng: random.Random, _version: int) -> Message:
    return RenewDelegationTokenRequest(hmac=rng.randbytes(3))


def draw_expire_delegation_token(rng: random.Random, _version: int) -> Message:
    return ExpireDelegationTokenRequest(hmac=rng.randbytes(3))


def draw_describe_delegation_token(_rng: random.Random, _version: int) -> Message:
    return DescribeDelegationTokenRequest()


def draw_describe_user_scram_credentials(_rng: random.Random, _version: int) -> Message:
    return DescribeUserScramCredentialsRequest()


def draw_envelope(rng: random.Random, _version: int) -> Message:
    """Draw an Envelope, usually around a valid request."""
    return EnvelopeRequest(
        request_data=_maybe_damage(rng, _draw_inner_request(rng)),
        request_principal=rng.choice([_PRINCIPAL] * 8 + _INVALID_PRINCIPALS),
        client_host_address=rng.choice([_ADDRESS] * 8 + _INVALID_ADDRESSES),
    )


def _draw_inner_request(rng: random.Random) -> bytes:
    """Draw an encoded request, with its header but without a size prefix."""
    generators = {
        ApiKey.ALTER_CLIENT_QUOTAS: draw_alter_client_quotas,
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS: draw_alter_user_scram_credentials,
        ApiKey.CREATE_DELEGATION_TOKEN: draw_create_delegation_token,
        ApiKey.RENEW_DELEGATION_TOKEN: draw_renew_delegation_token,
        ApiKey.EXPIRE_DELEGATION_TOKEN: draw_expire_delegation_token,
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: draw_describe_user_scram_credentials,
    }
    api_key = rng.choice(list(generators))
    api = release_facts(NEWEST_RELEASE).apis[api_key]
    version = rng.randint(api.min, api.max)
    request = generators[api_key](rng, version)
    return kafkaproto.encode_request(request, version, correlation_id=3, client_id="inner")[LENGTH_BYTES:]


def _maybe_damage(rng: random.Random, request: bytes) -> bytes:
    match rng.choice(_ENVELOPE_CONTENTS):
        case "header only":
            api_key = rng.choice(list(release_facts(NEWEST_RELEASE).apis))
            header = RequestHeader(request_api_key=api_key, request_api_version=0, correlation_id=1, client_id=None)
            return kafkaproto.encode(header, version=1)
        case "unsupported version":
            # The version is the header's second int16.
            return request[:2] + struct.pack(">h", _UNSUPPORTED_VERSION) + request[4:]
        case "garbage":
            return rng.randbytes(rng.randrange(12))
        case _:
            return request
