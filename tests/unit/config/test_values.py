"""Tests that config values are parsed and formatted as in Kafka (C3, C7)."""

from __future__ import annotations

import math
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kafkaproto.config.values import ConfigError, ConfigType, ConfigValue, Password, parse_value, text_of

# Each row was compared with ConfigDef.parseType and convertToString of Kafka 4.4.0.
VALID_TEXTS: list[tuple[ConfigType, str, ConfigValue, str]] = [
    (ConfigType.BOOLEAN, " TRUE\n", True, "true"),
    (ConfigType.BOOLEAN, "False", False, "false"),
    (ConfigType.STRING, "  a b ", "a b", "a b"),
    (ConfigType.STRING, "\u00a0a", "\u00a0a", "\u00a0a"),
    (ConfigType.STRING, "", "", ""),
    (ConfigType.INT, "+007", 7, "7"),
    (ConfigType.INT, "-2147483648", -(2**31), "-2147483648"),
    (ConfigType.INT, "0" * 5000, 0, "0"),
    (ConfigType.INT, "\u0663", 3, "3"),
    (ConfigType.SHORT, "32767", 32767, "32767"),
    (ConfigType.LONG, "9223372036854775807", 2**63 - 1, "9223372036854775807"),
    (ConfigType.DOUBLE, "1", 1.0, "1.0"),
    (ConfigType.DOUBLE, " .5e1d ", 5.0, "5.0"),
    (ConfigType.DOUBLE, "10000000", 1e7, "1.0E7"),
    (ConfigType.DOUBLE, "9999999", 9999999.0, "9999999.0"),
    (ConfigType.DOUBLE, "0.001", 0.001, "0.001"),
    (ConfigType.DOUBLE, "0.00012", 0.00012, "1.2E-4"),
    (ConfigType.DOUBLE, "1.7976931348623157E308", sys.float_info.max, "1.7976931348623157E308"),
    (ConfigType.DOUBLE, "1e999", math.inf, "Infinity"),
    (ConfigType.DOUBLE, "-Infinity", -math.inf, "-Infinity"),
    (ConfigType.DOUBLE, "0x1p4", 16.0, "16.0"),
    (ConfigType.DOUBLE, "-0", -0.0, "-0.0"),
    (ConfigType.DOUBLE, "5.960464477539063e-08", 2**-24, "5.960464477539063E-8"),
    (ConfigType.DOUBLE, "123456789012", 123456789012.0, "1.23456789012E11"),
    (ConfigType.LIST, "", (), ""),
    (ConfigType.LIST, "a", ("a",), "a"),
    (ConfigType.LIST, " a , b,,c ", ("a", "b", "", "c"), "a,b,,c"),
    (ConfigType.LIST, ",", ("", ""), ","),
    (ConfigType.CLASS, "org.x.Y", "org.x.Y", "org.x.Y"),
    (ConfigType.PASSWORD, " pw ", Password("pw"), "[hidden]"),
]

INVALID_TEXTS = [
    (ConfigType.BOOLEAN, "yes"),
    (ConfigType.BOOLEAN, ""),
    (ConfigType.INT, ""),
    (ConfigType.INT, "1_0"),
    (ConfigType.INT, "1.0"),
    (ConfigType.INT, "2147483648"),
    (ConfigType.INT, "--1"),
    (ConfigType.INT, "9" * 5000),
    (ConfigType.SHORT, "32768"),
    (ConfigType.LONG, "9223372036854775808"),
    (ConfigType.DOUBLE, "one"),
    (ConfigType.DOUBLE, "infinity"),
    (ConfigType.DOUBLE, "1_0"),
    (ConfigType.DOUBLE, "\u0663"),
    (ConfigType.DOUBLE, "."),
    (ConfigType.DOUBLE, "0x1"),
]


@pytest.mark.parametrize(("config_type", "text", "value", "formatted"), VALID_TEXTS)
def test_valid_text_is_parsed_and_normalized(
    config_type: ConfigType, text: str, value: ConfigValue, formatted: str
) -> None:
    parsed = parse_value("a", config_type, text)
    assert parsed == value
    assert type(parsed) is type(value)
    assert text_of(parsed) == formatted


@pytest.mark.parametrize(("config_type", "text"), INVALID_TEXTS)
def test_invalid_text_is_rejected(config_type: ConfigType, text: str) -> None:
    with pytest.raises(ConfigError, match=r"^a: must be ") as error:
        parse_value("a", config_type, text)
    assert error.value.config == "a"
    assert error.value.__context__ is None


# An empty text or a full stop could occur in any message.
RECOGNIZABLE_TEXTS = [(config_type, text) for config_type, text in INVALID_TEXTS if text not in ("", ".")]


@pytest.mark.parametrize(("config_type", "text"), RECOGNIZABLE_TEXTS)
def test_error_does_not_repeat_the_invalid_text(config_type: ConfigType, text: str) -> None:
    with pytest.raises(ConfigError) as error:
        parse_value("a", config_type, text)
    assert text not in str(error.value)


@given(st.floats(allow_nan=False))
def test_any_double_round_trips(number: float) -> None:
    formatted = text_of(number)
    assert formatted is not None
    assert parse_value("a", ConfigType.DOUBLE, formatted) == number
    assert formatted.count(".") + formatted.count("Infinity") == 1


@given(st.sampled_from(ConfigType), st.text())
def test_any_text_is_rejected_or_round_trips(config_type: ConfigType, text: str) -> None:
    try:
        value = parse_value("a", config_type, text)
    except ConfigError:
        return
    formatted = text_of(value)
    assert formatted is not None
    # A password is formatted as "[hidden]", and NaN does not equal itself.
    is_nan = isinstance(value, float) and math.isnan(value)
    if config_type is not ConfigType.PASSWORD and not is_nan:
        assert parse_value("a", config_type, formatted) == value


def test_nan_and_null_are_preserved() -> None:
    assert text_of(parse_value("a", ConfigType.DOUBLE, "NaN")) == "NaN"
    assert text_of(None) is None


def test_password_hides_its_value_and_equals_only_passwords() -> None:
    secret = Password("canary")
    assert "canary" not in f"{secret} {secret!r} {[secret]}"
    assert len({secret, Password("canary")}) == 1
    assert secret != "canary"
