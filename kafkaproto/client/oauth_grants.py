"""What a client presents to a token endpoint: a client secret, a client assertion, or a jwt-bearer grant (RFC 7523)."""

from __future__ import annotations

import base64
import re
import string
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from urllib.parse import quote_plus, urlencode

from kafkaproto.client.oauth_assertions import build_assertion_source, has_client_assertion
from kafkaproto.client.oauth_values import read_flag
from kafkaproto.config.values import ConfigError
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.store_files import get_setting

_CLIENT_CREDENTIALS = "client_credentials"
_JWT_BEARER = "urn:ietf:params:oauth:grant-type:jwt-bearer"
_CLIENT_ASSERTION_TYPE = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
_SCOPE = "sasl.oauthbearer.scope"


@dataclass(frozen=True, slots=True)
class Grant:
    """The content of a token request. It has either a ``secret`` or a function that returns an ``assertion``."""

    grant_type: str
    scope: str
    client_id: str = ""
    secret: str = field(default="", repr=False)
    assertion: Callable[[], str] | None = field(default=None, repr=False)
    encodes_scope: bool = True
    """False if the scope is taken to be URL-encoded already."""

    def build_form(self) -> dict[str, str]:
        """Build the parameters of the request's body. Raises ``SaslError`` if there is no assertion."""
        form = {"grant_type": self.grant_type, "scope": self.scope}
        if self.assertion is not None and self.grant_type == _JWT_BEARER:
            form["assertion"] = self.assertion()
        elif self.assertion is not None:
            form["client_id"] = self.client_id
            form["client_assertion_type"] = _CLIENT_ASSERTION_TYPE
            form["client_assertion"] = self.assertion()
        return {name: value for name, value in form.items() if value}

    def encode_form(self, form: Mapping[str, str]) -> str:
        """Encode the result of `build_form` as the request's body."""
        if self.encodes_scope or not self.scope:
            return urlencode(form)
        other_parameters = {name: value for name, value in form.items() if name != "scope"}
        # Only spaces and other characters that a form cannot contain are escaped, which leaves its meaning as it is.
        return f"{urlencode(other_parameters)}&scope={quote_plus(self.scope, safe=string.punctuation)}"

    def build_headers(self) -> dict[str, str]:
        """Build the header for HTTP Basic authentication, if the grant has a secret."""
        if not self.secret:
            return {}
        credentials = base64.b64encode(f"{self.client_id}:{self.secret}".encode()).decode()
        return {"Authorization": f"Basic {credentials}"}

    def is_secret_in(self, text: str, form: Mapping[str, str]) -> bool:
        """Return whether the text quotes the secret or the assertion that was sent with this form."""
        secret = self.secret or form.get("assertion") or form["client_assertion"]
        # A short secret may be part of a word by chance.
        return re.search(f"(?<![a-z]){re.escape(secret)}(?![a-z])", text) is not None


def read_jwt_bearer_grant(settings: Mapping[str, str]) -> Grant:
    """Read the settings of Kafka's ``JwtBearerJwtRetriever``. Raises ``ConfigError``."""
    return Grant(_JWT_BEARER, get_setting(settings, _SCOPE), assertion=build_assertion_source(settings))


def read_client_credentials_grant(settings: Mapping[str, str], options: Mapping[str, str]) -> Grant:
    """Read the settings of Kafka's ``ClientCredentialsJwtRetriever``. Raises ``ConfigError``.

    As in Kafka, a setting overrides its JAAS option, and an assertion overrides a secret.
    """
    scope = get_setting(settings, _SCOPE) or get_setting(options, "scope")
    client_id = get_setting(settings, "sasl.oauthbearer.client.credentials.client.id")
    client_id = client_id or get_setting(options, "clientId")
    if has_client_assertion(settings):
        return Grant(_CLIENT_CREDENTIALS, scope, client_id, assertion=build_assertion_source(settings))

    secret = get_setting(settings, "sasl.oauthbearer.client.credentials.client.secret")
    secret = secret or get_setting(options, "clientSecret")
    if not client_id or not secret:
        raise ConfigError(
            JAAS,
            "must have clientId and clientSecret for the token endpoint, "
            "unless sasl.oauthbearer.assertion.file or sasl.oauthbearer.assertion.claim.iss is set",
        )
    # Despite its name, this setting also applies to the scope in Kafka 4.3. Kafka 3.9 always encodes that.
    is_encoded = read_flag(settings, "sasl.oauthbearer.header.urlencode")
    if is_encoded:
        client_id = quote_plus(client_id)
        secret = quote_plus(secret)
    return Grant(_CLIENT_CREDENTIALS, scope, client_id, secret=secret, encodes_scope=is_encoded)
