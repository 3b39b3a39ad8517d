"""Tokens for OAUTHBEARER: JSON web tokens, verified by a key, or unsecured ones if configured."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple
from urllib.parse import unquote, urlsplit

from kafkaproto.config.values import ConfigError
from kafkaproto.text_files import TextFileError, parse_json, read_text_file
from mockcontroller.security.sasl_mechanisms import Authenticated, InvalidCredentialsError

HANDLER = "sasl.server.callback.handler.class"
_PREFIX = "org.apache.kafka.common.security.oauthbearer."
SECURED = f"{_PREFIX}OAuthBearerValidatorCallbackHandler"
UNSECURED = f"{_PREFIX}internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
"""The classes by which Kafka verifies tokens, or doesn't."""

_KEYS = "sasl.oauthbearer.jwks.endpoint.url"

_ALGORITHMS: Mapping[str, Sequence[str]] = {
    "RSA": ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512"),
    "EC": ("ES256", "ES384", "ES512"),
    "OKP": ("EdDSA",),
    "oct": ("HS256", "HS384", "HS512"),
}
"""By the kind of the key, so that no public key is ever taken for a shared secret."""


class _Key(NamedTuple):
    key: Any
    algorithms: Sequence[str]
    key_id: str | None = None

    def __repr__(self) -> str:
        return f"_Key({self.algorithms})"


@dataclass(frozen=True, slots=True)
class TokenRules:
    """Which tokens are taken. Without ``keys`` they are unsecured ones."""

    keys: Sequence[_Key] = ()
    audiences: Sequence[str] = ()
    issuer: str = ""
    user_claim: str = "sub"
    leeway_s: int = 30

    @classmethod
    def of(cls, settings: Mapping[str, str]) -> TokenRules:
        """From Kafka's settings ``sasl.oauthbearer.*``. Raises ``ConfigError``."""
        claim = settings.get("sasl.oauthbearer.sub.claim.name") or "sub"
        leeway = settings.get("sasl.oauthbearer.clock.skew.seconds") or "30"
        if not leeway.isdecimal():
            raise ConfigError("sasl.oauthbearer.clock.skew.seconds", "must be an integer")
        handler = settings.get(HANDLER) or SECURED
        if handler not in (SECURED, UNSECURED):
            raise ConfigError(HANDLER, f"must be {SECURED} or {UNSECURED}")
        if handler == UNSECURED:
            return cls(user_claim=claim, leeway_s=int(leeway))
        if not settings.get(_KEYS):
            raise ConfigError(
                _KEYS,
                "is missing: give the key file (JWKS or PEM) as file:///…, or for unsigned tokens set "
                f"{HANDLER}={UNSECURED}",
            )
        audiences = _expected(settings, "audience").split(",")
        return cls(
            tuple(_keys(settings[_KEYS])),
            tuple(audience.strip() for audience in audiences if audience.strip()),
            _expected(settings, "issuer"),
            claim,
            int(leeway),
        )

    def verify(self, token: str) -> Authenticated:
        """The token's principal. Raises `InvalidCredentialsError`."""
        # Imported at the first authentication.
        import jwt

        try:
            claims = self._claims(token)
        except (jwt.ExpiredSignatureError, jwt.ImmatureSignatureError, jwt.MissingRequiredClaimError) as error:
            raise InvalidCredentialsError(f"its token is rejected: {error}") from None
        except jwt.PyJWTError as error:
            # The text may have parts of the token.
            raise InvalidCredentialsError(f"its token is rejected: {type(error).__name__}") from None
        user = claims.get(self.user_claim)
        if not isinstance(user, str) or not user:
            raise InvalidCredentialsError(f"its token has no string claim {self.user_claim}")
        return Authenticated(user, float(claims["exp"]))

    def _claims(self, token: str) -> dict[str, Any]:
        import jwt

        checks: dict[str, Any] = {
            "leeway": self.leeway_s,
            "issuer": self.issuer or None,
            "audience": self.audiences or None,
        }
        options: Any = {"require": ["exp"], "verify_aud": bool(self.audiences), "verify_iss": bool(self.issuer)}
        header = jwt.get_unverified_header(token)
        if not self.keys:
            if header.get("alg") != "none" or not token.endswith("."):
                raise InvalidCredentialsError("its token is signed, and this listener expects unsecured ones")
            timely = {"verify_exp": True, "verify_iat": True, "verify_nbf": True}
            options.update(timely, verify_signature=False)
            return jwt.decode(token, options=options, **checks)
        algorithm, key_id = str(header.get("alg")), header.get("kid")
        for key in self.keys:
            if algorithm in key.algorithms and (key.key_id is None or key_id in (None, key.key_id)):
                with suppress(jwt.InvalidSignatureError):
                    return jwt.decode(token, key.key, algorithms=[algorithm], options=options, **checks)
        raise InvalidCredentialsError(f"none of the keys signed its token ({algorithm})")


def _expected(settings: Mapping[str, str], what: str) -> str:
    """The required value of a claim. As from Kafka 4.4 on, omitting it needs an explicit setting."""
    name, opening = f"sasl.oauthbearer.expected.{what}", f"sasl.oauthbearer.allow.unverified.{what}"
    value = settings.get(name, "").strip()
    if not value and settings.get(opening, "").strip().lower() != "true":
        raise ConfigError(name, f"is missing; for tokens with any {what}, set {opening}=true")
    return value


def _keys(url: str) -> Iterator[_Key]:
    place = urlsplit(url)
    if place.scheme != "file":
        raise ConfigError(_KEYS, "must be a file: URL, since keys are not fetched from elsewhere")
    path = unquote(place.path)
    try:
        text = read_text_file(path)
    except TextFileError as error:
        raise ConfigError(_KEYS, f"{path}: {error}") from None
    except OSError as error:
        raise ConfigError(_KEYS, f"{path} can't be read: {error.strerror or error}") from None
    if text.lstrip().startswith("-----BEGIN "):
        yield _pem_key(path, text.encode())
        return
    import jwt

    try:
        found = jwt.PyJWKSet.from_dict(parse_json(text)).keys
    except (ValueError, AttributeError, jwt.PyJWTError):
        raise ConfigError(_KEYS, f"{path} has neither a JSON web key set nor a public key in PEM") from None
    for jwk in found:
        yield _Key(jwk.key, _ALGORITHMS.get(jwk.key_type or "", ()), jwk.key_id)


def _pem_key(path: str, data: bytes) -> _Key:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.hazmat.primitives.serialization import load_pem_public_key

    try:
        key = load_pem_public_key(data)
    except (ValueError, UnsupportedAlgorithm):
        raise ConfigError(_KEYS, f"{path} has no public key that can be read") from None
    if isinstance(key, rsa.RSAPublicKey):
        return _Key(key, _ALGORITHMS["RSA"])
    return _Key(key, _ALGORITHMS["EC" if isinstance(key, ec.EllipticCurvePublicKey) else "OKP"])
