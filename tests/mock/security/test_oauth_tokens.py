"""Tests which OAUTHBEARER tokens are accepted (L2).

Ids such as L2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from kafkaproto.config import ConfigError
from mockcontroller.security.oauth_tokens import HANDLER, UNSECURED, TokenRules
from mockcontroller.security.sasl_mechanisms import Authenticated, InvalidCredentialsError

RSA_KEY = rsa.generate_private_key(public_exponent=65537, key_size=2048)
EC_KEY = ec.generate_private_key(ec.SECP256R1())
SHARED_SECRET = b"a secret that both sides know, 0c1f"
JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url"
ANY_AUDIENCE_AND_ISSUER = {
    "sasl.oauthbearer.allow.unverified.audience": "true",
    "sasl.oauthbearer.allow.unverified.issuer": "true",
}
AUDIENCE_AND_ISSUER = {"aud": ["other", "mock"], "iss": "https://issuer"}
EXPIRES = int(time.time()) + 24 * 3600
"""Far ahead, because the tests may run long after this module was imported."""
AN_HOUR_AGO = int(time.time()) - 3600


def build_claims(**overrides: Any) -> dict[str, Any]:
    """Build valid claims for alice. An override of None removes its claim."""
    claims = {"sub": "alice", "iat": AN_HOUR_AGO, "exp": EXPIRES, **overrides}
    return {name: value for name, value in claims.items() if value is not None}


@pytest.fixture
def keys_url(tmp_path: Path) -> str:
    """The URL of a file with a key of each kind."""
    path = tmp_path / "the keys.json"
    keys = [
        {**jwt.algorithms.RSAAlgorithm.to_jwk(RSA_KEY.public_key(), as_dict=True), "kid": "rsa"},
        {**jwt.algorithms.ECAlgorithm.to_jwk(EC_KEY.public_key(), as_dict=True), "kid": "ec"},
        jwt.algorithms.HMACAlgorithm.to_jwk(SHARED_SECRET, as_dict=True),
    ]
    path.write_text(json.dumps({"keys": keys}))
    return path.as_uri()


def expect_rejection(rules: TokenRules, token: str) -> str:
    """Return why a token is rejected, and check that the reason does not quote its payload."""
    with pytest.raises(InvalidCredentialsError) as raised:
        rules.verify(token)
    _header, payload, _signature = token.split(".")
    assert payload not in str(raised.value)
    return str(raised.value)


def test_token_signed_by_any_key_of_the_set_is_accepted(keys_url: str) -> None:
    rules = TokenRules.of({JWKS_URL: keys_url, **ANY_AUDIENCE_AND_ISSUER})
    for key, algorithm, header in (
        (RSA_KEY, "RS256", {"kid": "rsa"}),
        (RSA_KEY, "PS512", None),
        (EC_KEY, "ES256", {"kid": "ec"}),
    ):
        assert rules.verify(jwt.encode(build_claims(), key, algorithm, header)) == Authenticated("alice", EXPIRES)
    assert rules.verify(jwt.encode(build_claims(), SHARED_SECRET, "HS256")) == Authenticated("alice", EXPIRES)


def test_token_not_signed_by_a_key_of_the_set_is_rejected(keys_url: str) -> None:
    rules = TokenRules.of({JWKS_URL: keys_url, **ANY_AUDIENCE_AND_ISSUER})
    unknown_key = ec.generate_private_key(ec.SECP256R1())
    for token in (
        jwt.encode(build_claims(), unknown_key, "ES256"),
        jwt.encode(build_claims(), EC_KEY, "ES256", {"kid": "new"}),
        jwt.encode(build_claims(), key="", algorithm="none"),
    ):
        assert "none of the keys signed its token" in expect_rejection(rules, token)


def test_public_key_is_not_accepted_as_a_shared_secret(tmp_path: Path) -> None:
    pem = RSA_KEY.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    (tmp_path / "key.pem").write_bytes(pem)
    rules = TokenRules.of({JWKS_URL: (tmp_path / "key.pem").as_uri(), **ANY_AUDIENCE_AND_ISSUER})
    assert rules.verify(jwt.encode(build_claims(), RSA_KEY, "RS512")).user == "alice"
    # PyJWT rejects a PEM key as an HMAC secret, so the token is signed by hand.
    body = jwt.encode(build_claims(), SHARED_SECRET, "HS256").rpartition(".")[0]
    forged = jwt.get_algorithm_by_name("HS256").sign(body.encode(), pem)
    signature = jwt.utils.base64url_encode(forged).decode()
    assert "none of the keys signed its token (HS256)" in expect_rejection(rules, f"{body}.{signature}")


@pytest.fixture
def strict_rules(keys_url: str) -> TokenRules:
    """Rules that check the audience and the issuer."""
    settings = {
        JWKS_URL: keys_url,
        "sasl.oauthbearer.expected.audience": "kafka, mock",
        "sasl.oauthbearer.expected.issuer": "https://issuer",
    }
    return TokenRules.of(settings)


def test_token_needs_only_one_of_the_expected_audiences(strict_rules: TokenRules) -> None:
    token = jwt.encode(build_claims(**AUDIENCE_AND_ISSUER), EC_KEY, "ES256")
    assert strict_rules.verify(token).user == "alice"


@pytest.mark.parametrize(
    ("overrides", "reason"),
    [
        ({"aud": "else"}, "InvalidAudienceError"),
        ({"aud": None}, "aud"),
        ({"iss": "else"}, "InvalidIssuerError"),
        ({"exp": AN_HOUR_AGO}, "expired"),
        ({"exp": None}, '"exp"'),
        ({"nbf": EXPIRES}, "not yet valid"),
        ({"sub": None}, "no string claim sub"),
    ],
)
def test_token_with_an_invalid_or_missing_claim_is_rejected(strict_rules, overrides, reason) -> None:
    claims = build_claims(**(AUDIENCE_AND_ISSUER | overrides))
    assert reason in expect_rejection(strict_rules, jwt.encode(claims, EC_KEY, "ES256"))


def test_subject_claim_name_is_configurable(keys_url: str) -> None:
    rules = TokenRules.of({JWKS_URL: keys_url, **ANY_AUDIENCE_AND_ISSUER, "sasl.oauthbearer.sub.claim.name": "name"})
    token = jwt.encode(build_claims(name="bob"), EC_KEY, "ES256")
    assert rules.verify(token) == Authenticated("bob", EXPIRES)


def test_unsecured_handler_accepts_only_valid_unsigned_tokens(keys_url: str) -> None:
    rules = TokenRules.of({HANDLER: UNSECURED, JWKS_URL: keys_url})
    assert rules.verify(jwt.encode(build_claims(), key="", algorithm="none")) == Authenticated("alice", EXPIRES)
    assert "expired" in expect_rejection(rules, jwt.encode(build_claims(exp=AN_HOUR_AGO), key="", algorithm="none"))
    assert '"exp"' in expect_rejection(rules, jwt.encode(build_claims(exp=None), key="", algorithm="none"))
    assert "its token is signed" in expect_rejection(rules, jwt.encode(build_claims(), EC_KEY, "ES256"))
    assert "DecodeError" in expect_rejection(rules, "a.bcdef.c")


def test_invalid_token_settings_are_rejected(tmp_path: Path, keys_url: str) -> None:
    (tmp_path / "bad").write_text("{}")
    for settings, reason in (
        ({}, f"{JWKS_URL}: is missing"),
        ({JWKS_URL: "https://example.com/keys", **ANY_AUDIENCE_AND_ISSUER}, f"{JWKS_URL}: must be a file: URL"),
        ({JWKS_URL: (tmp_path / "none").as_uri(), **ANY_AUDIENCE_AND_ISSUER}, "No such file"),
        (
            {JWKS_URL: (tmp_path / "bad").as_uri(), **ANY_AUDIENCE_AND_ISSUER},
            "neither a JSON web key set nor a public key",
        ),
        ({JWKS_URL: keys_url}, "sasl.oauthbearer.expected.audience: is missing; for tokens with any audience, set"),
        (
            {JWKS_URL: keys_url, **ANY_AUDIENCE_AND_ISSUER, "sasl.oauthbearer.clock.skew.seconds": "x"},
            "must be an integer",
        ),
    ):
        with pytest.raises(ConfigError) as raised:
            TokenRules.of(settings)
        assert reason in str(raised.value)


def test_signature_may_be_padded_standard_base64(keys_url):
    signed_part, _, signature = jwt.encode(build_claims(), RSA_KEY, "RS256").rpartition(".")
    standard = signature.replace("-", "+").replace("_", "/")
    rules = TokenRules.of({JWKS_URL: keys_url} | ANY_AUDIENCE_AND_ISSUER)
    assert rules.verify(f"{signed_part}.{standard}==") == Authenticated("alice", EXPIRES)
