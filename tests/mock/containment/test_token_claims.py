"""Gives boundary values to every claim and checks the result, and that a second client is served."""

import json
import math
import time
from random import Random

import jwt
import pytest

from kafkaproto import messages
from mockcontroller import arunning, arunning_cluster
from tests.mock.containment.boundaries import BOUNDARY_VALUES
from tests.mock.containment.clients import (
    UNSECURED_TOKENS,
    authenticate,
    build_oauth_overrides,
    connect,
    is_served,
    list_logged_exceptions,
    send,
    send_token,
)
from tests.support.seeding import SEED

pytestmark = pytest.mark.extended

KEY = b"a secret that both sides know, 0c1f"
NOW = int(time.time())
VALID_CLAIMS = {
    "sub": "alice",
    "iss": "i",
    "aud": "a",
    "exp": NOW + 86_400,
    "iat": NOW,
    "nbf": NOW,
    "jti": "1",
    "scope": "s",
}
YEAR_9999 = 253_402_300_799
SESSION_MS = 60_000


@pytest.fixture
def run_mock(tmp_path):
    keys = tmp_path / "keys.json"
    keys.write_text(json.dumps({"keys": [jwt.algorithms.HMACAlgorithm.to_jwk(KEY, as_dict=True)]}))
    signed_tokens = {
        "sasl.oauthbearer.jwks.endpoint.url": keys.as_uri(),
        "sasl.oauthbearer.expected.audience": "a",
        "sasl.oauthbearer.expected.issuer": "i",
    }

    def run(key, session_ms=0):
        settings = UNSECURED_TOKENS if key is None else signed_tokens
        overrides = build_oauth_overrides({**settings, "connections.max.reauth.ms": session_ms})
        return arunning(override=[*overrides, "connection.failed.authentication.delay.ms=0"])

    return run


async def try_claims(mock, claims, key, *, reauthenticates=False):
    async with connect(mock) as client:
        if reauthenticates:
            await authenticate(client, VALID_CLAIMS, key)
        response = await authenticate(client, VALID_CLAIMS | claims, key)
        if response is None:
            return "closed"
        if response.error_code or b"invalid_token" in response.auth_bytes:
            return "rejected"
        assert await is_served(client)
        return "served"


@pytest.mark.parametrize("key", [None, KEY], ids=["unsecured", "signed"])
@pytest.mark.parametrize("claim", VALID_CLAIMS)
async def test_second_client_is_served_after_any_claim(run_mock, claim, key, caplog):
    random = Random(f"{SEED} {claim} {key}")
    async with run_mock(key) as mock:
        for value in BOUNDARY_VALUES:
            other_claim = {random.choice(list(VALID_CLAIMS)): random.choice(BOUNDARY_VALUES)}
            for claims in ({claim: value}, {**other_claim, claim: value}):
                await try_claims(mock, claims, key, reauthenticates=random.choice([False, True]))
                assert list_logged_exceptions(caplog) == [], claims
            assert await try_claims(mock, {}, key) == "served"


@pytest.mark.parametrize("key", [None, KEY], ids=["unsecured", "signed"])
@pytest.mark.parametrize("parameter", ["alg", "kid", "typ", "crit", "b64"])
async def test_second_client_is_served_after_any_header(run_mock, parameter, key, caplog):
    async with run_mock(key) as mock:
        for value in BOUNDARY_VALUES:
            header = {"alg": "none" if key is None else "HS256", parameter: value}
            parts = [jwt.utils.base64url_encode(json.dumps(part).encode()).decode() for part in (header, VALID_CLAIMS)]
            async with connect(mock) as client:
                await send_token(client, ".".join([*parts, ""]))
                # The reason for a rejection is logged once the client has acknowledged it.
                await send(client, messages.SaslAuthenticateRequest(auth_bytes=b"\x01"), version=2)
            assert list_logged_exceptions(caplog) == [], header
        assert await try_claims(mock, {}, key) == "served"


@pytest.mark.parametrize(
    ("claims", "key", "session_ms", "expected"),
    [
        ({"exp": NOW + 9 * 10**9}, None, 0, "served"),
        ({"exp": NOW + 10**10}, None, 0, "closed"),
        ({"exp": 2**63 - 1}, None, 0, "closed"),
        ({"exp": 2**63 - 1}, None, SESSION_MS, "served"),
        ({"exp": 10**400}, None, 0, "closed"),
        ({"exp": 10**400}, None, SESSION_MS, "served"),
        ({"exp": 10**400}, KEY, SESSION_MS, "rejected"),
        ({"exp": YEAR_9999}, KEY, 0, "closed"),
        ({"exp": YEAR_9999}, KEY, SESSION_MS, "served"),
        ({"exp": str(NOW + 86_400)}, None, 0, "rejected"),
        ({"exp": math.inf}, None, 0, "rejected"),
        ({"iat": True}, None, 0, "rejected"),
        ({"iat": -1}, None, 0, "served"),
        ({"iat": -1}, KEY, 0, "rejected"),
        ({"nbf": 2**63 - 1}, None, 0, "served"),
        ({"nbf": 2**63 - 1}, KEY, 0, "rejected"),
        ({"nbf": None}, KEY, 0, "served"),
        ({"sub": " "}, None, 0, "rejected"),
    ],
)
async def test_extreme_claim_has_the_result_of_kafka(run_mock, claims, key, session_ms, expected):
    """The results were measured at a controller of Kafka 4.4.0."""
    async with run_mock(key, session_ms) as mock:
        assert await try_claims(mock, claims, key) == expected


@pytest.mark.parametrize("reauthenticates", [False, True])
@pytest.mark.parametrize("expiry", [99_999_999_999, 2**63 - 1, 10**400], ids=["year 5138", "int64", "beyond float"])
async def test_only_nodes_from_4_2_on_reject_a_long_session(expiry, reauthenticates):
    overrides = build_oauth_overrides(UNSECURED_TOKENS)
    async with arunning_cluster(nodes="1=3.9,2=4.1,3=4.2", metadata_version="3.9", override=overrides) as cluster:
        for node_id, expected in {1: True, 2: True, 3: False}.items():
            async with connect(cluster, node_id=node_id) as client:
                if reauthenticates:
                    await authenticate(client, VALID_CLAIMS)
                await authenticate(client, VALID_CLAIMS | {"exp": expiry})
                assert await is_served(client) == expected


async def test_lifetime_is_capped_at_int64():
    overrides = [
        "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        f"connections.max.reauth.ms={2**63 - 1}",
    ]
    async with arunning(release="3.9", override=overrides, sasl_user="a=b") as mock, connect(mock) as client:
        await send(client, messages.SaslHandshakeRequest(mechanism="PLAIN"), version=1)
        response = await send(client, messages.SaslAuthenticateRequest(auth_bytes=b"\0a\0b"), version=2)
    assert response.session_lifetime_ms == 2**63 - 1
