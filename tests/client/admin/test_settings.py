"""Tests the validation of client settings."""

import sys

import pytest

from kafkaproto.client import ClientConfig, ConfigError
from kafkaproto.tools.runner import read_config
from tests.support.oauth_provider import ASSERTION, PACKAGE, write_properties

pytestmark = pytest.mark.debian


PLAIN = {"sasl.mechanism": "PLAIN"}
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
JAAS = "sasl.jaas.config"
SASL = {"security.protocol": "SASL_PLAINTEXT"}
ALICE = PLAIN | {JAAS: f"{LOGIN_MODULE} username=alice password=canary;"}
KERBEROS_MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
KERBEROS = {"sasl.kerberos.service.name": "kafka", JAAS: f"{KERBEROS_MODULE} useTicketCache=true;"}


@pytest.fixture(autouse=True)
def _without_java_options(monkeypatch):
    monkeypatch.delenv("KAFKA_OPTS", raising=False)


def test_address_mapping_is_stored_as_entries():
    assert ClientConfig(connect_to={"kafka-0:9090": "127.0.0.1:19090"}).connect_to == ("kafka-0:9090=127.0.0.1:19090",)


def test_invalid_address_mapping_is_rejected():
    with pytest.raises(ConfigError, match="connect_to"):
        ClientConfig(connect_to=["kafka-0:9090"])


def test_config_providers_is_a_known_setting():
    assert ClientConfig.from_properties({"config.providers": ""}).unknown_settings == ()


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({JAAS: ALICE[JAAS]}, "GSSAPI, the default, requires .*Krb5LoginModule instead of .*PlainLoginModule"),
        ({"sasl.mechanism": "AWS_MSK_IAM"}, "AWS_MSK_IAM is not supported"),
        ({"sasl.mechanisms": "PLAIN"}, "librdkafka's names, use Java's: sasl.mechanism for sasl.mechanisms"),
        (PLAIN | {"sasl.password": "canary"}, "password= in sasl.jaas.config for sasl.password$"),
        (PLAIN | {JAAS: "com.example.Vault required;"}, "com.example.Vault can't supply"),
        ({JAAS: KERBEROS[JAAS]}, "sasl.kerberos.service.name: must be"),
        (KERBEROS | {JAAS: f"{KERBEROS_MODULE} serviceName=other;"}, "differs from the JAAS option serviceName"),
        (KERBEROS | {JAAS: f"{KERBEROS_MODULE} principal=a;"}, "useKeyTab=true or useTicketCache=true"),
        (KERBEROS | {JAAS: f"{KERBEROS_MODULE} useTicketCache=true keyTab=a;"}, "requires useKeyTab=true"),
        (KERBEROS | {JAAS: f"{KERBEROS_MODULE} useKeyTab=true;"}, "must have principal="),
        (PLAIN, "sasl.jaas.config: is missing"),
        (PLAIN | {"sasl.login.class": "com.example.Login"}, "is a Java class"),
        (PLAIN | {"sasl.jaas.config": f'{LOGIN_MODULE} tokenauth="true";'}, "delegation tokens are not supported"),
        (PLAIN | {"sasl.jaas.config": f'{LOGIN_MODULE} username="alice";'}, "must have password="),
    ],
)
def test_unusable_sasl_setting_reports_reason(settings, reason):
    with pytest.raises(ConfigError, match=reason):
        ClientConfig.from_properties(SASL | settings)


@pytest.mark.parametrize("name", ["java.security.krb5.kdc", "java.security.krb5.conf"])
def test_unusable_kerberos_property_is_named(monkeypatch, name):
    monkeypatch.setenv("KAFKA_OPTS", f"-D{name}=/none")
    with pytest.raises(ConfigError, match=f"KAFKA_OPTS: {name}"):
        ClientConfig.from_properties(SASL | KERBEROS)


def test_missing_kerberos_extra_is_named(monkeypatch):
    monkeypatch.setitem(sys.modules, "gssapi", None)
    monkeypatch.delitem(sys.modules, "kafkaproto.client.kerberos_tickets", raising=False)
    with pytest.raises(ConfigError, match=r"gssapi is missing.*\[kerberos\]"):
        ClientConfig.from_properties(SASL | KERBEROS)


@pytest.mark.parametrize(
    ("settings", "names"),
    [
        (ALICE, "sasl.mechanism, sasl.jaas.config"),
        (SASL | ALICE | {"ssl.keystore.location": "a"}, "ssl.keystore.location"),
        (SASL | ALICE | {"sasl.login.callback.handler.class": "a.B"}, "sasl.login.callback.handler.class"),
        (SASL | PLAIN | {JAAS: f"{LOGIN_MODULE} username=a password='b' role=canary;"}, "JAAS option role"),
        (
            SASL | PLAIN | {JAAS: f"{LOGIN_MODULE} username=a password=b canary=c;"},
            "a JAAS option that may be part of an unquoted value",
        ),
        (SASL | PLAIN | {JAAS: "a.B required username=a password=b;"}, "the JAAS login module (a.B)"),
        (
            {"ssl.key.pem": "canary"},
            "ssl.key.pem; instead of librdkafka's names, use Java's: ssl.keystore.key for ssl.key.pem",
        ),
    ],
)
def test_setting_without_effect_gets_a_warning(tmp_path, capsys, settings, names):
    path = write_properties(tmp_path / "client.properties", settings)
    read_config(path, "tool")
    assert capsys.readouterr().err == f"tool: warning: {path}: settings that have no effect: {names}\n"


def test_assertion_leaves_the_secret_unused(provider, monkeypatch):
    monkeypatch.setenv("KAFKA_OPTS", "-Dhttps.proxyPassword=canary")
    config = ClientConfig.from_properties(provider.client_settings | {"sasl.oauthbearer.assertion.file": "a"})
    assert config.unused_settings == (
        "https.proxyPassword in KAFKA_OPTS",
        "sasl.oauthbearer.client.credentials.client.secret",
    )


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        (ASSERTION + "file", "eyJcanary.a.b", "must be a path"),
        (ASSERTION + "private.key.file", "MIIE/canary" * 40, "must be a path"),
        ("sasl.oauthbearer.token.endpoint.url", "file:eyJcanary.a.b", "must be a path"),
        ("sasl.oauthbearer.token.endpoint.url", "file:///eyJcanary.a.b", "must be a path"),
        ("sasl.oauthbearer.jwt.retriever.class", f"{PACKAGE}.FileJwtRetriever", "must begin with file:"),
    ],
    ids=lambda text: text[-20:],
)
def test_unusable_oauth_setting_is_rejected_without_its_value(provider, name, value, reason):
    with pytest.raises(ConfigError, match=reason) as caught:
        ClientConfig.from_properties(provider.client_settings | {ASSERTION + "claim.iss": "a", name: value})
    assert "canary" not in str(caught.value)


def test_default_login_class_is_accepted():
    login_class = {"sasl.login.class": "org.apache.kafka.common.security.authenticator.DefaultLogin"}
    assert ClientConfig.from_properties(SASL | ALICE | login_class) == ClientConfig.from_properties(SASL | ALICE)
