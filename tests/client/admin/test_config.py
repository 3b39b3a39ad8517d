"""Tests how ``ClientConfig`` reads and validates Kafka's client properties."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.client import ClientConfig, ConfigError


def test_defaults_match_kafka() -> None:
    config = ClientConfig.from_properties({})
    assert config == ClientConfig()
    assert config.request_timeout_ms == 30_000
    assert config.default_api_timeout_ms == 60_000
    assert config.retry_backoff_ms == 100


def test_properties_file_is_parsed_and_unknown_settings_are_collected(tmp_path: Path) -> None:
    file = tmp_path / "admin.properties"
    file.write_text(
        "# comment\nrequest.timeout.ms=1000\ndefault.api.timeout.ms : 1500\nretries=2\nclient.id=op\n"
        "metadata.max.age.ms=1\nsasl.mechanism=PLAIN\nsecurity.protocol=plaintext\nno.such.setting=\\\n  1\n"
    )
    config = ClientConfig.from_file(file)
    assert config == ClientConfig(
        request_timeout_ms=1000,
        default_api_timeout_ms=1500,
        retries=2,
        client_id="op",
        unknown_settings=("no.such.setting",),
    )


@pytest.mark.parametrize(
    "properties", [{"metadata.cluster.check.enable": "false"}, {"bootstrap.resolve.timeout.ms": "1000"}]
)
def test_tuning_setting_is_known_and_has_no_effect(properties: dict[str, str]) -> None:
    config = ClientConfig.from_properties(properties)
    assert config.unknown_settings == ()
    assert config == ClientConfig()


def test_long_request_timeout_raises_the_default_api_timeout() -> None:
    config = ClientConfig.from_properties({"request.timeout.ms": "90000"})
    assert config.default_api_timeout_ms == 90_000


@pytest.mark.parametrize(
    ("properties", "text"),
    [
        ({"security.protocol": "x"}, "f: security.protocol: must be one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"),
        ({"security.protocol": "sSl", "ssl.client.auth": "x", "ssl.truststore.location": "/no"}, "f: ssl.truststore."),
        ({"request.timeout.ms": "abc"}, "f: request.timeout.ms: not an integer: 'abc'"),
        ({"request.timeout.ms": "-1"}, "f: request.timeout.ms: not from 0 to 2147483647"),
        ({"default.api.timeout.ms": "1"}, "f: default.api.timeout.ms: 1 is below request.timeout.ms"),
    ],
)
def test_invalid_setting_is_reported_with_file_and_name(properties: dict[str, str], text: str) -> None:
    with pytest.raises(ConfigError) as caught:
        ClientConfig.from_properties(properties, "f")
    assert str(caught.value).startswith(text)


def test_missing_file_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="absent: No such file"):
        ClientConfig.from_file(tmp_path / "absent")


def test_malformed_file_is_reported(tmp_path: Path) -> None:
    (tmp_path / "bad").write_text("a=\\u12")
    with pytest.raises(ConfigError, match="bad: not a properties file"):
        ClientConfig.from_file(tmp_path / "bad")


def test_negative_value_is_rejected_with_its_property_name() -> None:
    with pytest.raises(ConfigError, match=r"retry\.backoff\.ms: -1 is below 0"):
        ClientConfig(retry_backoff_ms=-1)
