"""Tests that config values are parsed and formatted as in Kafka.

Covers C3, C7 of docs/dev/requirements.md.
"""

from __future__ import annotations

import math
import sys

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from kafkaproto.config.values import ConfigError, ConfigType, ConfigValue, Password, parse_value, text_of

ROUND_TRIP_TYPES = [config_type for config_type in ConfigType if config_type is not ConfigType.PASSWORD]

# Each row was compared with ConfigDef.parseType and convertToString of Kafka 4.4.0.
VALID_TEXTS = [
    pytest.param(ConfigType.BOOLEAN, " TRUE\n", True, "true", id="padded upper case"),
    pytest.param(ConfigType.BOOLEAN, "False", False, "false", id="mixed case"),
    pytest.param(ConfigType.STRING, "  a b ", "a b", "a b", id="string is trimmed"),
    pytest.param(ConfigType.STRING, "\u00a0a", "\u00a0a", "\u00a0a", id="no-break space is kept"),
    pytest.param(ConfigType.STRING, "", "", "", id="empty string"),
    pytest.param(ConfigType.INT, "+007", 7, "7", id="sign and leading zeros"),
    pytest.param(ConfigType.INT, "-2147483648", -(2**31), "-2147483648", id="smallest int"),
    pytest.param(ConfigType.INT, "0" * 5000, 0, "0", id="many zeros"),
    pytest.param(ConfigType.INT, "\u0663", 3, "3", id="Arabic-Indic digit"),
    pytest.param(ConfigType.SHORT, "32767", 32767, "32767", id="largest short"),
    pytest.param(ConfigType.LONG, "9223372036854775807", 2**63 - 1, "9223372036854775807", id="largest long"),
    pytest.param(ConfigType.DOUBLE, "1", 1.0, "1.0", id="whole double"),
    pytest.param(ConfigType.DOUBLE, " .5e1d ", 5.0, "5.0", id="Java type suffix"),
    pytest.param(ConfigType.DOUBLE, "10000000", 1e7, "1.0E7", id="exponent from 1e7"),
    pytest.param(ConfigType.DOUBLE, "9999999", 9999999.0, "9999999.0", id="no exponent below 1e7"),
    pytest.param(ConfigType.DOUBLE, "0.001", 0.001, "0.001", id="no exponent from 1e-3"),
    pytest.param(ConfigType.DOUBLE, "0.00012", 0.00012, "1.2E-4", id="exponent below 1e-3"),
    pytest.param(
        ConfigType.DOUBLE, "1.7976931348623157E308", sys.float_info.max, "1.7976931348623157E308", id="largest double"
    ),
    pytest.param(ConfigType.DOUBLE, "1e999", math.inf, "Infinity", id="overflow"),
    pytest.param(ConfigType.DOUBLE, "-Infinity", -math.inf, "-Infinity", id="negative infinity"),
    pytest.param(ConfigType.DOUBLE, "0x1p4", 16.0, "16.0", id="hexadecimal"),
    pytest.param(ConfigType.DOUBLE, "-0", -0.0, "-0.0", id="negative zero"),
    pytest.param(ConfigType.DOUBLE, "5.960464477539063e-08", 2**-24, "5.960464477539063E-8", id="power of two"),
    pytest.param(ConfigType.DOUBLE, "123456789012", 123456789012.0, "1.23456789012E11", id="many digits"),
    pytest.param(ConfigType.LIST, "", (), "", id="empty list"),
    pytest.param(ConfigType.LIST, "a", ("a",), "a", id="one entry"),
    pytest.param(ConfigType.LIST, " a , b,,c ", ("a", "b", "", "c"), "a,b,,c", id="entries are trimmed"),
    pytest.param(ConfigType.LIST, ",", ("", ""), ",", id="only empty entries"),
    pytest.param(ConfigType.CLASS, "org.x.Y", "org.x.Y", "org.x.Y", id="class name"),
    pytest.param(ConfigType.PASSWORD, " pw ", Password("pw"), "[hidden]", id="password"),
]

RECOGNIZABLE_TEXTS = [
    pytest.param(ConfigType.BOOLEAN, "yes", id="unknown boolean"),
    pytest.param(ConfigType.INT, "1_0", id="underscore in an int"),
    pytest.param(ConfigType.INT, "1.0", id="fraction"),
    pytest.param(ConfigType.INT, "2147483648", id="int overflow"),
    pytest.param(ConfigType.INT, "--1", id="two signs"),
    pytest.param(ConfigType.INT, "9" * 5000, id="many digits"),
    pytest.param(ConfigType.SHORT, "32768", id="short overflow"),
    pytest.param(ConfigType.LONG, "9223372036854775808", id="long overflow"),
    pytest.param(ConfigType.DOUBLE, "one", id="word"),
    pytest.param(ConfigType.DOUBLE, "infinity", id="lower-case infinity"),
    pytest.param(ConfigType.DOUBLE, "1_0", id="underscore in a double"),
    pytest.param(ConfigType.DOUBLE, "\u0663", id="Arabic-Indic digit in a double"),
    pytest.param(ConfigType.DOUBLE, "0x1", id="hexadecimal without exponent"),
]
"""Invalid texts that would not occur in an error message by chance."""
INVALID_TEXTS = [
    *RECOGNIZABLE_TEXTS,
    pytest.param(ConfigType.BOOLEAN, "", id="empty boolean"),
    pytest.param(ConfigType.INT, "", id="empty int"),
    pytest.param(ConfigType.DOUBLE, ".", id="no digits"),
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
    assert formatted in ("Infinity", "-Infinity") or formatted.count(".") == 1


@given(config_type=st.sampled_from(ROUND_TRIP_TYPES), text=st.text())
def test_any_text_is_rejected_or_round_trips(config_type: ConfigType, text: str) -> None:
    try:
        value = parse_value("a", config_type, text)
    except ConfigError:
        return
    formatted = text_of(value)
    assert formatted is not None
    assume(not (isinstance(value, float) and math.isnan(value)))  # NaN does not equal itself.
    assert parse_value("a", config_type, formatted) == value


@given(text=st.text())
def test_any_password_is_formatted_as_hidden(text: str) -> None:
    assert text_of(parse_value("a", ConfigType.PASSWORD, text)) == "[hidden]"


def test_nan_and_null_are_preserved() -> None:
    assert text_of(parse_value("a", ConfigType.DOUBLE, "NaN")) == "NaN"
    assert text_of(None) is None


def test_password_hides_its_value_and_equals_only_passwords() -> None:
    secret = Password("canary")
    assert "canary" not in f"{secret} {secret!r} {[secret]}"
    assert len({secret, Password("canary")}) == 1
    assert secret != "canary"
