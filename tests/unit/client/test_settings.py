"""Tests the validation of client settings."""

import pytest

from kafkaproto.client import ClientConfig, ConfigError

PLAIN = {"sasl.mechanism": "PLAIN"}
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"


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
        ({}, "the default, GSSAPI, can't be used"),
        (PLAIN, "sasl.jaas.config: is missing"),
        (PLAIN | {"sasl.login.class": "com.example.Login"}, "is a Java class"),
        (PLAIN | {"sasl.jaas.config": f'{LOGIN_MODULE} tokenauth="true";'}, "delegation tokens are not supported"),
        (PLAIN | {"sasl.jaas.config": f'{LOGIN_MODULE} username="alice";'}, "must have password="),
    ],
)
def test_unusable_sasl_setting_reports_reason(monkeypatch, settings, reason):
    monkeypatch.delenv("KAFKA_OPTS", raising=False)
    with pytest.raises(ConfigError, match=reason):
        ClientConfig.from_properties({"security.protocol": "SASL_PLAINTEXT"} | settings)
