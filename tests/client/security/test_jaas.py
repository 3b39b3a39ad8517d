"""Tests that sasl.jaas.config is parsed as Java parses it (L3).

The text holds passwords, so no error or repr may show a value, such as "canary".
Ids such as L3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.config import ConfigError
from kafkaproto.security.jaas import parse_jaas

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"


@pytest.mark.parametrize(
    ("text", "options"),
    [
        # Quotes protect delimiters. Escapes apply only within them.
        ('username="alice" password="a b;c=d"', {"username": "alice", "password": "a b;c=d"}),
        (r'password="a\"b\\c\x\n\101\0" ', {"password": 'a"b\\cx\nA\0'}),
        (r"password=a\nb", {"password": r"a\nb"}),
        ("password=1234", {"password": "1234"}),
        # Comments. Even a single slash starts one, up to the end of the line.
        ("password=a/b\n user_a='x' user_b=\"y\"", {"password": "a", "user_a": "x", "user_b": "y"}),
        ("/* a=b */ a = c // d=e", {"a": "c"}),
        # A quoted name, and an empty value.
        ('"a b"=c password=""', {"a b": "c", "password": ""}),
        # The last value of a name wins.
        ("a=b a=c", {"a": "c"}),
        ("password=ключ€", {"password": "ключ€"}),
        ("", {}),
    ],
)
def test_options_are_parsed(text: str, options: dict[str, str]) -> None:
    login = parse_jaas(f"{PLAIN} Required {text}\n;")
    assert login.module == PLAIN
    assert login.options == options


def test_doubled_quote_is_not_an_escape() -> None:
    with pytest.raises(ConfigError):
        parse_jaas(f"{PLAIN} Required username=alice password='it''s'\n;")


@pytest.mark.parametrize(
    ("text", "rule"),
    [
        ("", "must begin with the name of a login module"),
        (";", "must begin with the name of a login module"),
        ("M", "must have required, requisite, sufficient or optional"),
        ("M password=x;", "must have required, requisite, sufficient or optional"),
        ("M required password=canary", "must end with a semicolon"),
        ("M required a=b canary;", "must have NAME=VALUE as its option 2"),
        ("M required password=;", "must have NAME=VALUE as its option 1"),
        ("M required password='canary;", "has a quote that isn't closed"),
        ("M required password='canary\n';", "has a quote that isn't closed"),
        ("M required; M required;", "must have a single login module"),
    ],
)
def test_c8_errors_do_not_quote_the_text(text: str, rule: str) -> None:
    with pytest.raises(ConfigError) as error:
        parse_jaas(text)
    assert str(error.value).startswith(f"sasl.jaas.config: {rule}")
    assert "canary" not in str(error.value)


def test_c8_repr_has_no_values() -> None:
    assert repr(parse_jaas("M required user_a=canary;")) == "LoginModule(module='M', options=['user_a'])"
