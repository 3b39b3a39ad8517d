"""Validates OAUTHBEARER tokens: JSON web tokens that are signed with a known key, or unsecured if so configured."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import unquote, urlsplit

from kafkaproto.common.text_files import TextFileError, parse_json, read_text_file
from kafkaproto.config.values import ConfigError
from mockcontroller.security.sasl_mechanisms import Authenticated, InvalidCredentialsError

if TYPE_CHECKING:
    from jwt.types import Options

HANDLER = "sasl.server.callback.handler.class"
"""The setting that selects how tokens are validated."""

# Kafka's callback handler classes for signed and for unsecured tokens.
_JAVA_PACKAGE_PREFIX = "org.apache.kafka.common.security.oauthbearer."
SECURED = f"{_JAVA_PACKAGE_PREFIX}OAuthBearerValidatorCallbackHandler"
UNSECURED = f"{_JAVA_PACKAGE_PREFIX}internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"

_JWKS_URL_SETTING = "sasl.oauthbearer.jwks.endpoint.url"

_TO_BASE64URL = str.maketrans("+/", "-_", "=~")
"""Kafka decodes a signature in either base64 alphabet, and skips other characters. PyJWT is stricter."""

_MAX_TIME_S = (2**63 - 1) // 1000
"""Kafka holds a token's times as milliseconds in an int64."""

_ALGORITHMS_BY_KEY_TYPE: Mapping[str, Sequence[str]] = {
    "RSA": ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512"),
    "EC": ("ES256", "ES384", "ES512"),
    "OKP": ("EdDSA",),
    "oct": ("HS256", "HS384", "HS512"),
}
"""The allowed algorithms depend on the key type, so that a public key is never used as a shared secret."""


class _VerificationKey(NamedTuple):
    """A key that verifies signatures. ``key`` is a ``cryptography`` public key, or the bytes of a shared secret."""

    key: Any
    algorithms: Sequence[str]
    key_id: str | None = None

    def __repr__(self) -> str:
        # The key is omitted, because it may be a secret.
        return f"_VerificationKey({self.algorithms})"

    def can_verify(self, algorithm: str, key_id: str | None) -> bool:
        """Return whether the key fits a token's header. The key ids must be equal only if both are given."""
        if algorithm not in self.algorithms:
            return False
        return self.key_id is None or key_id is None or key_id == self.key_id


@dataclass(frozen=True, slots=True)
class TokenRules:
    """The conditions under which a token is accepted.

    Without ``keys``, only unsecured tokens are accepted. Empty ``audiences`` or an empty ``issuer`` accept any value.
    ``leeway_s`` is the allowed clock skew in seconds.
    """

    keys: Sequence[_VerificationKey] = ()
    audiences: Sequence[str] = ()
    issuer: str = ""
    user_claim: str = "sub"
    leeway_s: int = 30

    @classmethod
    def of(cls, settings: Mapping[str, str]) -> TokenRules:
        """Create the rules from Kafka's settings ``sasl.oauthbearer.*``. Raises ``ConfigError``."""
        user_claim = settings.get("sasl.oauthbearer.sub.claim.name") or "sub"
        leeway_text = settings.get("sasl.oauthbearer.clock.skew.seconds") or "30"
        if not leeway_text.isdecimal():
            raise ConfigError("sasl.oauthbearer.clock.skew.seconds", "must be an integer")

        handler = settings.get(HANDLER) or SECURED
        if handler not in (SECURED, UNSECURED):
            raise ConfigError(HANDLER, f"must be {SECURED} or {UNSECURED}")
        if handler == UNSECURED:
            return cls(user_claim=user_claim, leeway_s=int(leeway_text))

        if not settings.get(_JWKS_URL_SETTING):
            raise ConfigError(
                _JWKS_URL_SETTING,
                "is missing: give the key file (JWKS or PEM) as file:///…, or for unsigned tokens set "
                f"{HANDLER}={UNSECURED}",
            )
        audiences = _read_expected_claim(settings, "audience").split(",")
        return cls(
            keys=tuple(_load_keys(settings[_JWKS_URL_SETTING])),
            audiences=tuple(audience.strip() for audience in audiences if audience.strip()),
            issuer=_read_expected_claim(settings, "issuer"),
            user_claim=user_claim,
            leeway_s=int(leeway_text),
        )

    def verify(self, token: str) -> Authenticated:
        """Validate the token, and return its user and expiry time. Raises `InvalidCredentialsError`."""
        # Imported at the first authentication, to keep it out of start-up.
        import jwt

        try:
            claims = self._decode_claims(token)
        except (jwt.ExpiredSignatureError, jwt.ImmatureSignatureError, jwt.MissingRequiredClaimError) as error:
            raise InvalidCredentialsError(f"its token is rejected: {error}") from None
        except jwt.PyJWTError as error:
            # The messages of other errors may contain parts of the token, so only the type is reported.
            raise InvalidCredentialsError(f"its token is rejected: {type(error).__name__}") from None

        user = claims.get(self.user_claim)
        if not isinstance(user, str) or not user.strip():
            raise InvalidCredentialsError(f"its token has no string claim {self.user_claim}")
        # JSON can hold a lone surrogate, which no log or request can encode.
        user = user.encode(errors="replace").decode()
        return Authenticated(user, float(min(claims["exp"], _MAX_TIME_S)))

    def _decode_claims(self, token: str) -> dict[str, Any]:
        """Verify the token's signature and standard claims, and return all its claims."""
        import jwt

        if self.keys:
            signed_part, dot, signature = token.rpartition(".")
            token = signed_part + dot + signature.translate(_TO_BASE64URL)
        expectations: dict[str, Any] = {
            "leeway": self.leeway_s,
            "issuer": self.issuer or None,
            "audience": self.audiences or None,
        }
        options: Options = {"require": ["exp"], "verify_aud": bool(self.audiences), "verify_iss": bool(self.issuer)}
        header = jwt.get_unverified_header(token)
        unverified_claims = jwt.decode(token, options={"verify_signature": False})
        # Kafka ignores nbf if it is null, or if the token is unsecured.
        options["verify_nbf"] = bool(self.keys) and unverified_claims.get("nbf") is not None
        time_claims = ("exp", "iat", "nbf") if options["verify_nbf"] else ("exp", "iat")
        for name in time_claims:
            if name in unverified_claims and not self._is_valid_time(name, unverified_claims[name]):
                raise InvalidCredentialsError(f"its token's claim {name} is not a valid time")

        if not self.keys:
            if header.get("alg") != "none" or not token.endswith("."):
                raise InvalidCredentialsError("its token is signed, and this listener expects unsecured ones")
            # Without a signature check, PyJWT checks the token's times only if asked to.
            options.update({"verify_signature": False, "verify_exp": True, "verify_iat": True})
            return jwt.decode(token, options=options, **expectations)

        algorithm = str(header.get("alg"))
        for key in self.keys:
            if key.can_verify(algorithm, header.get("kid")):
                # Several keys may fit, so a signature mismatch only rules out this key.
                with suppress(jwt.InvalidSignatureError):
                    return jwt.decode(token, key.key, algorithms=[algorithm], options=options, **expectations)
        # The client chooses this text, so only a standard name goes into the log.
        name = algorithm if algorithm in jwt.algorithms.get_default_algorithms() else "unknown algorithm"
        raise InvalidCredentialsError(f"none of the keys signed its token ({name})")

    def _is_valid_time(self, claim: str, value: object) -> bool:
        """Return whether Kafka can read the claim's value. PyJWT would accept anything that ``int`` converts."""
        if isinstance(value, bool) or not isinstance(value, int | float):
            return False
        if not self.keys:
            return -math.inf < value < math.inf
        earliest = -(2**63) if claim == "nbf" else 0
        return earliest <= value <= _MAX_TIME_S


def _read_expected_claim(settings: Mapping[str, str], claim: str) -> str:
    """Return the value that tokens must have for ``audience`` or ``issuer``, or an empty string for any value.

    As in Kafka from 4.4 on, accepting any value needs an explicit setting.
    """
    expected_setting = f"sasl.oauthbearer.expected.{claim}"
    opt_out_setting = f"sasl.oauthbearer.allow.unverified.{claim}"
    value = settings.get(expected_setting, "").strip()
    allows_any_value = settings.get(opt_out_setting, "").strip().lower() == "true"
    if not value and not allows_any_value:
        raise ConfigError(expected_setting, f"is missing; for tokens with any {claim}, set {opt_out_setting}=true")
    return value


def _load_keys(url: str) -> Iterator[_VerificationKey]:
    """Yield the keys in the file at a ``file:`` URL, which holds a JSON web key set or a public key in PEM."""
    url_parts = urlsplit(url)
    if url_parts.scheme != "file":
        raise ConfigError(_JWKS_URL_SETTING, "must be a file: URL, since keys are not fetched from elsewhere")

    path = unquote(url_parts.path)
    try:
        text = read_text_file(path, kind="a file of keys")
    except TextFileError as error:
        raise ConfigError(_JWKS_URL_SETTING, f"{path}: {error}") from None
    except OSError as error:
        raise ConfigError(_JWKS_URL_SETTING, f"{path} can't be read: {error.strerror or error}") from None

    if text.lstrip().startswith("-----BEGIN "):
        yield _load_pem_key(path, text.encode())
        return

    import jwt

    try:
        web_keys = jwt.PyJWKSet.from_dict(parse_json(text)).keys
    except (ValueError, AttributeError, jwt.PyJWTError):
        raise ConfigError(_JWKS_URL_SETTING, f"{path} has neither a JSON web key set nor a public key in PEM") from None
    for jwk in web_keys:
        yield _VerificationKey(jwk.key, _ALGORITHMS_BY_KEY_TYPE.get(jwk.key_type or "", ()), jwk.key_id)


def _load_pem_key(path: str, data: bytes) -> _VerificationKey:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.hazmat.primitives.serialization import load_pem_public_key

    try:
        key = load_pem_public_key(data)
    except (ValueError, UnsupportedAlgorithm):
        raise ConfigError(_JWKS_URL_SETTING, f"{path} has no public key that can be read") from None

    if isinstance(key, rsa.RSAPublicKey):
        key_type = "RSA"
    elif isinstance(key, ec.EllipticCurvePublicKey):
        key_type = "EC"
    else:
        key_type = "OKP"
    return _VerificationKey(key, _ALGORITHMS_BY_KEY_TYPE[key_type])
