"""Tests proxies, assertions and errors of token requests. tests/client/interop compares them with Kafka's."""

import ssl

import jwt
import pytest
import trustme
from cryptography.hazmat.primitives.asymmetric import ec

from kafkaproto.client import Address, ClientConfig, ConfigError
from kafkaproto.client.errors import SaslError
from kafkaproto.client.oauth_tokens import ENDPOINT
from kafkaproto.security.http_proxies import find_proxy
from tests.support.oauth_provider import ASSERTION, PACKAGE, SECRET, write_key

KEY = ec.generate_private_key(ec.SECP256R1())


def retrieve(provider, settings):
    return ClientConfig.from_properties(provider.client_settings | settings).login.retrieve()


@pytest.fixture
def signing(tmp_path):
    return {
        ASSERTION + "private.key.file": write_key(tmp_path / "key.pem", KEY, SECRET.encode()),
        ASSERTION + "private.key.passphrase": SECRET,
        ASSERTION + "algorithm": "ES256",
        ASSERTION + "claim.iss": "operator",
        ASSERTION + "claim.jti.include": "true",
        "sasl.login.retry.backoff.ms": "1",
    }


@pytest.mark.parametrize(
    ("document", "ending"),
    [
        ({"error": "invalid_client", "error_description": SECRET}, "Unauthorized: invalid_client"),
        ({"errorCode": "E0000011"}, "Unauthorized: E0000011"),
        ({"error": f"bad_{SECRET}"}, "Unauthorized"),
        ({"error": "\x1b[2J"}, "Unauthorized"),
        ([], "Unauthorized"),
    ],
)
def test_error_has_only_the_code_of_the_provider(provider, document, ending):
    provider.scripted.append((401, document))
    with pytest.raises(SaslError, match=f"{ending}$"):
        retrieve(provider, {})


@pytest.mark.parametrize("rest", ["127.0.0.1:80a/", "127.0.0.1:99999", "127.0.0.1:0", "a..b/", "127.0.0.1/a b"])
def test_unusable_url_is_a_config_error(provider, rest):
    with pytest.raises(ConfigError, match=ENDPOINT):
        ClientConfig.from_properties(provider.client_settings | {ENDPOINT: f"http://{rest}"})


def test_each_attempt_has_a_new_assertion(provider, signing):
    provider.scripted.append((503, {}))
    retrieve(provider, signing)
    assertions = [request.form["client_assertion"] for request in provider.requests]
    assert len({jwt.decode(assertion, KEY.public_key(), ["ES256"])["jti"] for assertion in assertions}) == 2


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("algorithm", "RS256", "key.pem has no RS256 key"),
        ("private.key.passphrase", "", "passphrase does not match"),
        ("private.key.passphrase", "other", "passphrase does not match"),
        ("template.file", "/none.json", "/none.json: No such file"),
        ("file", "/none.jwt", "/none.jwt: No such file"),
    ],
)
def test_unusable_assertion_sends_nothing(provider, signing, name, value, reason):
    with pytest.raises(SaslError, match=reason):
        retrieve(provider, signing | {ASSERTION + name: value})
    assert provider.requests == []


def test_https_request_is_tunnelled_through_the_proxy(provider, monkeypatch, tmp_path):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    provider.tunnel_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("issuer.invalid").configure_cert(provider.tunnel_tls)
    monkeypatch.setenv("KAFKA_OPTS", f"-Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort={provider.server_port}")
    trust = f'ssl.truststore.type=PEM ssl.truststore.location="{tmp_path}/ca.pem"'
    jaas = f"{PACKAGE}.OAuthBearerLoginModule required {trust};"

    retrieve(provider, {ENDPOINT: "https://issuer.invalid/token", "sasl.jaas.config": jaas})

    tunnel, request = provider.requests
    assert (tunnel.target, tunnel.authorization) == ("issuer.invalid:443", None)
    assert request.target == "/token"


@pytest.mark.parametrize(
    ("options", "host", "proxy"),
    [
        ("-Dhttps.proxyHost=p", "a.example", Address("p", 443)),
        ("-DproxyHost=p -Dhttps.proxyPort=81", "a.example", Address("p", 81)),
        ("-Dhttp.proxyHost=p", "a.example", None),
        ("-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=b|*.EXAMPLE", "a.example", None),
        ("-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=b", "::1", None),
        ("-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=", "localhost", Address("p", 443)),
    ],
)
def test_proxy_follows_the_rules_of_java(monkeypatch, options, host, proxy):
    monkeypatch.setenv("KAFKA_OPTS", options)
    assert find_proxy("https", host) == proxy


@pytest.mark.parametrize("option", ["socksProxyHost=p", "http.proxyHost=http://p", "proxyPort=8a -DproxyHost=p"])
def test_unusable_proxy_is_rejected_by_name(provider, monkeypatch, option):
    monkeypatch.setenv("KAFKA_OPTS", f"-D{option}")
    with pytest.raises(ConfigError, match=option.split("=")[0]):
        ClientConfig.from_properties(provider.client_settings | {ENDPOINT: "http://issuer.invalid"})
