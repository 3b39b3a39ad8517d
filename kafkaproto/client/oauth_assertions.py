"""Reads or signs the JWT by which a client proves its identity, as ``sasl.oauthbearer.assertion.*`` specifies."""

from __future__ import annotations

import base64
import json
import time
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kafkaproto.client.errors import SaslError
from kafkaproto.client.oauth_values import TokenFile, parse_secret_path, read_count, read_flag, read_secret_file
from kafkaproto.common.text_files import TextFileError, parse_json
from kafkaproto.config.values import ConfigError
from kafkaproto.security.store_files import get_setting

_PREFIX = "sasl.oauthbearer.assertion."
_FILE = _PREFIX + "file"
_KEY_FILE = _PREFIX + "private.key.file"
_TEMPLATE_FILE = _PREFIX + "template.file"
_PASSPHRASE = _PREFIX + "private.key.passphrase"
_ALGORITHM = _PREFIX + "algorithm"
_INCLUDE_ID = _PREFIX + "claim.jti.include"
_ALGORITHMS = ("RS256", "ES256")


def has_client_assertion(settings: Mapping[str, str]) -> bool:
    """Return whether Kafka would send an assertion instead of a client secret."""
    return bool(get_setting(settings, _FILE) or get_setting(settings, _PREFIX + "claim.iss"))


def build_assertion_source(settings: Mapping[str, str]) -> Callable[[], str]:
    """Return a function that returns an assertion, or raises ``SaslError``. Raises ``ConfigError``."""
    if path := get_setting(settings, _FILE):
        return TokenFile(parse_secret_path(_FILE, path))

    key_file = get_setting(settings, _KEY_FILE)
    if not key_file:
        raise ConfigError(_KEY_FILE, f"is missing; set it to sign assertions, or set {_FILE}")
    algorithm = get_setting(settings, _ALGORITHM).upper() or "RS256"
    if algorithm not in _ALGORITHMS:
        raise ConfigError(_ALGORITHM, f"must be {' or '.join(_ALGORITHMS)}")

    template_file = get_setting(settings, _TEMPLATE_FILE)
    claims = {name: get_setting(settings, f"{_PREFIX}claim.{name}") for name in ("aud", "iss", "sub")}
    return _AssertionSigner(
        key_file=parse_secret_path(_KEY_FILE, key_file),
        passphrase=get_setting(settings, _PASSPHRASE),
        algorithm=algorithm,
        claims={name: value for name, value in claims.items() if value},
        template_file=parse_secret_path(_TEMPLATE_FILE, template_file) if template_file else None,
        lifetime_s=read_count(settings, _PREFIX + "claim.exp.seconds", default=300),
        backdating_s=read_count(settings, _PREFIX + "claim.nbf.seconds", default=60),
        includes_id=read_flag(settings, _INCLUDE_ID),
    )


@dataclass(frozen=True, slots=True)
class _AssertionSigner:
    """Signs a new assertion when called. The files are read each time, since the key may be rotated."""

    key_file: Path
    passphrase: str = field(repr=False)
    algorithm: str
    claims: Mapping[str, str]
    template_file: Path | None
    lifetime_s: int
    backdating_s: int
    includes_id: bool

    def __call__(self) -> str:
        import jwt

        # As in Kafka, the template overrides the settings' claims, and generated values override both.
        header, template_claims = self._read_template()
        header.update(alg=self.algorithm, typ="JWT")
        now = int(time.time())
        claims = {**self.claims, **template_claims}
        claims.update(iat=now, exp=now + self.lifetime_s, nbf=now - self.backdating_s)
        if self.includes_id:
            claims["jti"] = str(uuid.uuid4())

        try:
            return jwt.PyJWS().encode(json.dumps(claims).encode(), self._load_key(), self.algorithm, header)
        except jwt.InvalidTokenError as error:
            raise SaslError(f"there is no token: {self.template_file}: {error}") from None
        except (jwt.InvalidKeyError, TypeError, ValueError):
            raise SaslError(f"there is no token: {self.key_file} has no {self.algorithm} key ({_ALGORITHM})") from None

    def _read_template(self) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return the template's header and claims."""
        if not self.template_file:
            return {}, {}
        try:
            template = parse_json(read_secret_file(self.template_file))
        except TextFileError as error:
            raise SaslError(f"there is no token: {self.template_file}: {error}") from None

        if isinstance(template, dict):
            header = template.get("header") or {}
            claims = template.get("payload") or {}
            if isinstance(header, dict) and isinstance(claims, dict):
                return header, claims
        raise SaslError(f"there is no token: {self.template_file} must have the JSON objects header and payload")

    def _load_key(self) -> Any:
        from cryptography.exceptions import UnsupportedAlgorithm
        from cryptography.hazmat.primitives.serialization import load_der_private_key, load_pem_private_key

        text = read_secret_file(self.key_file)
        try:
            password = self.passphrase.encode() or None
            if "-----BEGIN" in text:
                return load_pem_private_key(text.encode(), password)
            # Kafka also reads the base64 text without PEM's first and last line.
            return load_der_private_key(base64.b64decode(text), password)
        except (TypeError, ValueError, UnsupportedAlgorithm):
            reason = f"{self.key_file} is not a private key in PEM, or {_PASSPHRASE} does not match it"
            raise SaslError(f"there is no token: {reason}") from None
