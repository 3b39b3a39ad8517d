"""Tests the sources of OAuth tokens: unsigned claims, a file and an HTTP endpoint, which is a stub here."""

import base64
import contextlib
import json
from http import HTTPStatus
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kafkaproto.client.oauth_tokens import ENDPOINT, build_token_credentials
from kafkaproto.client.sasl_mechanisms import SaslError
from kafkaproto.config import ConfigError

URL = "http://issuer.invalid/token?realm=kafka"
CLIENT = {"clientId": "my app", "clientSecret": "a&b"}
SUBJECT = {"unsecuredLoginStringClaim_sub": "alice"}
HANDLER = "sasl.login.callback.handler.class"
KAFKA_PACKAGE = "org.apache.kafka.common.security.oauthbearer"


class StubEndpoint:
    """Stands in for the connections of ``http.client``, and records the last request."""

    def __init__(self):
        self.status = HTTPStatus.OK
        self.body = b'{"access_token": "a.b.c"}'
        self.timeout = None
        self.context = None
        self.target = None
        self.form = None
        self.credentials = None

    def connect(self, host, port, timeout, context=None):
        self.timeout = timeout
        self.context = context
        response = SimpleNamespace(status=self.status, reason=self.status.phrase, read=lambda size: self.body)
        return Mock(request=self._record, getresponse=lambda: contextlib.nullcontext(response))

    def _record(self, method, target, form, headers):
        self.target = target
        self.form = form
        self.credentials = base64.b64decode(headers["Authorization"].removeprefix("Basic "))


@pytest.fixture
def endpoint(monkeypatch):
    stub = StubEndpoint()
    monkeypatch.setattr("http.client.HTTPConnection", stub.connect)
    monkeypatch.setattr("http.client.HTTPSConnection", stub.connect)
    return stub


def retrieve_token(settings):
    return build_token_credentials({ENDPOINT: URL} | settings, CLIENT).retrieve()


def create_claims(options):
    """Create an unsigned token, and return its payload."""
    token = build_token_credentials({}, SUBJECT | options).retrieve()
    _header, payload, _signature = token.split(".")
    return json.loads(base64.urlsafe_b64decode(payload + "=="))


@pytest.mark.parametrize(
    ("settings", "options", "reason"),
    [
        pytest.param(
            {HANDLER: "com.example.OAuthBearerLoginCallbackHandler"},
            SUBJECT,
            "Handler is not supported",
            id="handler of another package",
        ),
        pytest.param(
            {HANDLER: f"{KAFKA_PACKAGE}.OtherHandler"},
            SUBJECT,
            "Handler is not supported",
            id="unknown Kafka handler",
        ),
        pytest.param({ENDPOINT: "http://["}, CLIENT, "is not a URL", id="malformed URL"),
        pytest.param({ENDPOINT: "ftp://issuer.invalid"}, CLIENT, "begins with https:", id="unsupported scheme"),
        pytest.param(
            {ENDPOINT: URL}, {"clientId": "app"}, "must have clientId and clientSecret", id="no client secret"
        ),
        pytest.param(
            {ENDPOINT: URL, "sasl.login.read.timeout.ms": str(2**31)},
            CLIENT,
            "32-bit integer",
            id="timeout beyond int32",
        ),
        pytest.param(
            {ENDPOINT: URL},
            CLIENT | {"extension_auth": "x"},
            "not a valid SASL extension",
            id="reserved extension name",
        ),
        pytest.param(
            {ENDPOINT: URL},
            CLIENT | {"extension_pool1": "x"},
            "not a valid SASL extension",
            id="digit in an extension name",
        ),
        pytest.param(
            {ENDPOINT: URL}, CLIENT | {"extension_pool": ""}, "not a valid SASL extension", id="empty extension value"
        ),
        pytest.param({}, {}, "must have unsecuredLoginStringClaim_sub", id="no subject"),
        pytest.param(
            {}, SUBJECT | {"unsecuredLoginLifetimeSeconds": "long"}, "must be a number", id="non-numeric lifetime"
        ),
    ],
)
def test_invalid_setting_reports_reason(settings, options, reason):
    with pytest.raises(ConfigError, match=reason):
        build_token_credentials(settings, options)


def test_extensions_come_from_prefixed_options():
    credentials = build_token_credentials({ENDPOINT: URL}, CLIENT | {"extension_pool": "blue"})
    assert credentials.extensions == {"pool": "blue"}


@pytest.mark.parametrize(
    ("kind", "text", "value"), [("String", "7", "7"), ("Number", "7", 7), ("List", "|read|write", ["read", "write"])]
)
def test_claim_has_the_type_that_its_option_names(kind, text, value):
    claims = create_claims({f"unsecuredLogin{kind}Claim_extra": text})
    assert claims["extra"] == value


def test_unsigned_token_expires_after_its_lifetime():
    claims = create_claims({"unsecuredLoginLifetimeSeconds": "90"})
    assert claims["exp"] == claims["iat"] + 90


def test_missing_token_file_is_reported(tmp_path):
    with pytest.raises(SaslError, match="No such file"):
        retrieve_token({ENDPOINT: (tmp_path / "token").as_uri()})


@pytest.mark.parametrize(
    ("content", "reason"), [(b"\x80\x00\xff", "is not a text file"), (b"two words", "no token in the file")]
)
def test_invalid_token_file_reports_reason(tmp_path, content, reason):
    path = tmp_path / "token"
    path.write_bytes(content)
    with pytest.raises(SaslError, match=reason):
        retrieve_token({ENDPOINT: path.as_uri()})


def test_request_has_the_configured_target_scope_and_timeout(endpoint):
    retrieve_token({"sasl.oauthbearer.scope": "admin", "sasl.login.connect.timeout.ms": "2500"})
    assert endpoint.target == "/token?realm=kafka"
    assert endpoint.form == "grant_type=client_credentials&scope=admin"
    assert endpoint.timeout == 2.5


@pytest.mark.parametrize(("urlencode", "credentials"), [("false", b"my app:a&b"), ("true", b"my+app:a%26b")])
def test_client_credentials_are_url_encoded_on_request(endpoint, urlencode, credentials):
    retrieve_token({"sasl.oauthbearer.header.urlencode": urlencode})
    assert endpoint.credentials == credentials


def test_host_name_of_an_https_endpoint_is_verified(endpoint):
    retrieve_token({ENDPOINT: "https://issuer.invalid"})
    assert endpoint.context.check_hostname


def test_response_that_is_not_json_is_rejected(endpoint):
    endpoint.body = b"<html>"
    with pytest.raises(SaslError, match="is not JSON"):
        retrieve_token({})


def test_backoff_doubles_until_the_time_limit(endpoint, monkeypatch):
    delays = []
    clock = SimpleNamespace(sleep=delays.append, monotonic=lambda: sum(delays))
    monkeypatch.setattr("kafkaproto.client.oauth_endpoint.time", clock)
    endpoint.status = HTTPStatus.SERVICE_UNAVAILABLE
    with pytest.raises(SaslError, match="returned 503"):
        retrieve_token({"sasl.login.retry.backoff.ms": "1000", "sasl.login.retry.backoff.max.ms": "10000"})
    # The last delay is cut from 8 s to what remains of the 10 s.
    assert delays == [1, 2, 4, 3]


@pytest.mark.parametrize(
    ("scope", "urlencode", "sent"),
    [("a%20b", "false", "a%20b"), ("a%20b", "true", "a%2520b"), (" a b ", "false", "a+b"), ("é", "false", "%C3%A9")],
)
def test_scope_is_url_encoded_only_on_request(endpoint, scope, urlencode, sent):
    settings = {ENDPOINT: URL, "sasl.oauthbearer.header.urlencode": urlencode}
    build_token_credentials(settings, CLIENT | {"scope": scope}).retrieve()
    assert endpoint.form == f"grant_type=client_credentials&scope={sent}"


def test_client_credentials_from_jaas_options_are_trimmed(endpoint):
    build_token_credentials({ENDPOINT: URL}, {"clientId": " app", "clientSecret": "sec "}).retrieve()
    assert endpoint.credentials == b"app:sec"


def test_jaas_option_cannot_disable_the_host_name_check_of_the_endpoint(endpoint):
    options = CLIENT | {"ssl.endpoint.identification.algorithm": ""}
    build_token_credentials({ENDPOINT: "https://issuer.invalid"}, options).retrieve()
    assert endpoint.context.check_hostname
