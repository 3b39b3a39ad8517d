"""L2: which tokens of OAUTHBEARER are taken."""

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

RSA = rsa.generate_private_key(65537, 2048)
EC = ec.generate_private_key(ec.SECP256R1())
SHARED = b"a secret that both sides know, 0c1f"
URL = "sasl.oauthbearer.jwks.endpoint.url"
ANYBODY = {"sasl.oauthbearer.allow.unverified.audience": "true", "sasl.oauthbearer.allow.unverified.issuer": "true"}
EXPIRES = int(time.time()) + 24 * 3600
"""Tests may run long after this module was read."""


def claims(**changed: Any) -> dict[str, Any]:
    found = {"sub": "alice", "iat": EXPIRES - 25 * 3600, "exp": EXPIRES, **changed}
    return {name: value for name, value in found.items() if value is not None}


@pytest.fixture
def keys(tmp_path: Path) -> str:
    """The URL of a file with a key of each kind."""
    path = tmp_path / "the keys.json"
    found = [
        {**jwt.algorithms.RSAAlgorithm.to_jwk(RSA.public_key(), as_dict=True), "kid": "rsa"},
        {**jwt.algorithms.ECAlgorithm.to_jwk(EC.public_key(), as_dict=True), "kid": "ec"},
        jwt.algorithms.HMACAlgorithm.to_jwk(SHARED, as_dict=True),
    ]
    path.write_text(json.dumps({"keys": found}))
    return path.as_uri()


def refusal_of(rules: TokenRules, token: str) -> str:
    with pytest.raises(InvalidCredentialsError) as refused:
        rules.verify(token)
    assert token.split(".")[1] not in str(refused.value)
    return str(refused.value)


def test_a_key_set_verifies(keys: str) -> None:
    rules = TokenRules.of({URL: keys, **ANYBODY})
    for key, algorithm, header in ((RSA, "RS256", {"kid": "rsa"}), (RSA, "PS512", None), (EC, "ES256", {"kid": "ec"})):
        assert rules.verify(jwt.encode(claims(), key, algorithm, header)) == Authenticated("alice", EXPIRES)
    assert rules.verify(jwt.encode(claims(), SHARED, "HS256")) == Authenticated("alice", EXPIRES)
    stranger = ec.generate_private_key(ec.SECP256R1())
    for token in (
        jwt.encode(claims(), stranger, "ES256"),
        jwt.encode(claims(), EC, "ES256", {"kid": "new"}),
        jwt.encode(claims(), "", "none"),
    ):
        assert "none of the keys signed its token" in refusal_of(rules, token)


def test_a_public_key_is_no_shared_secret(tmp_path: Path) -> None:
    pem = RSA.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    (tmp_path / "key.pem").write_bytes(pem)
    rules = TokenRules.of({URL: (tmp_path / "key.pem").as_uri(), **ANYBODY})
    assert rules.verify(jwt.encode(claims(), RSA, "RS512")).user == "alice"
    body = jwt.encode(claims(), SHARED, "HS256").rpartition(".")[0]
    signature = jwt.utils.base64url_encode(jwt.get_algorithm_by_name("HS256").sign(body.encode(), pem)).decode()
    assert "none of the keys signed its token (HS256)" in refusal_of(rules, f"{body}.{signature}")


def test_claims(keys: str) -> None:
    names = {"audience": "kafka, mock", "issuer": "https://issuer"}
    rules = TokenRules.of({URL: keys, **{f"sasl.oauthbearer.expected.{one}": names[one] for one in names}})
    good = claims(aud=["other", "mock"], iss="https://issuer")
    assert rules.verify(jwt.encode(good, EC, "ES256")).user == "alice"
    for changed, reason in (
        ({"aud": "else"}, "InvalidAudienceError"),
        ({"aud": None}, "aud"),
        ({"iss": "else"}, "InvalidIssuerError"),
        ({"exp": EXPIRES - 25 * 3600}, "expired"),
        ({"exp": None}, '"exp"'),
        ({"nbf": EXPIRES}, "not yet valid"),
        ({"sub": None}, "no string claim sub"),
    ):
        token = jwt.encode(
            {name: value for name, value in {**good, **changed}.items() if value is not None}, EC, "ES256"
        )
        assert reason in refusal_of(rules, token)
    assert TokenRules.of({URL: keys, **ANYBODY, "sasl.oauthbearer.sub.claim.name": "name"}).verify(
        jwt.encode(claims(name="bob"), EC, "ES256")
    ) == Authenticated("bob", EXPIRES)


def test_unsecured_tokens_are_taken_only_if_they_are_asked_for(keys: str) -> None:
    rules = TokenRules.of({HANDLER: UNSECURED, URL: keys})
    assert rules.verify(jwt.encode(claims(), "", "none")) == Authenticated("alice", EXPIRES)
    assert "expired" in refusal_of(rules, jwt.encode(claims(exp=EXPIRES - 25 * 3600), "", "none"))
    assert '"exp"' in refusal_of(rules, jwt.encode(claims(exp=None), "", "none"))
    assert "its token is signed" in refusal_of(rules, jwt.encode(claims(), EC, "ES256"))
    assert "DecodeError" in refusal_of(rules, "a.bcdef.c")


def test_settings_that_make_no_rules(tmp_path: Path, keys: str) -> None:
    (tmp_path / "bad").write_text("{}")
    for settings, reason in (
        ({}, f"{URL}: is missing"),
        ({URL: "https://example.com/keys", **ANYBODY}, f"{URL}: must be a file: URL"),
        ({URL: (tmp_path / "none").as_uri(), **ANYBODY}, "No such file"),
        ({URL: (tmp_path / "bad").as_uri(), **ANYBODY}, "neither a JSON web key set nor a public key"),
        ({URL: keys}, "sasl.oauthbearer.expected.audience: is missing; for tokens with any audience, set"),
        ({URL: keys, **ANYBODY, "sasl.oauthbearer.clock.skew.seconds": "x"}, "must be an integer"),
    ):
        with pytest.raises(ConfigError) as refused:
            TokenRules.of(settings)
        assert reason in str(refused.value)
