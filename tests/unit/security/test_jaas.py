"""L3: the line with a user's name and password is read as Java reads it."""

from __future__ import annotations

import pytest

from kafkaproto.config import ConfigError
from kafkaproto.security.jaas import parse_jaas

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ('username="alice" password="a b;c=d"', {"username": "alice", "password": "a b;c=d"}),
        ("username=alice password='it''s'", None),
        (r'password="a\"b\\c\x\n\101\0" ', {"password": 'a"b\\cx\nA\0'}),
        (r"password=a\nb", {"password": r"a\nb"}),
        ("password=1234", {"password": "1234"}),
        ("password=a/b\n user_a='x' user_b=\"y\"", {"password": "a", "user_a": "x", "user_b": "y"}),
        ("/* a=b */ a = c // d=e", {"a": "c"}),
        ('"a b"=c password=""', {"a b": "c", "password": ""}),
        ("a=b a=c", {"a": "c"}),
        ("password=ключ€", {"password": "ключ€"}),
        ("", {}),
    ],
)
def test_options(text: str, options: dict[str, str] | None) -> None:
    line = f"{PLAIN} Required {text}\n;"
    if options is None:
        with pytest.raises(ConfigError):
            parse_jaas(line)
        return
    login = parse_jaas(line)
    assert login.module == PLAIN
    assert login.options == options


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
def test_errors_have_no_part_of_the_text(text: str, rule: str) -> None:
    """C8."""
    with pytest.raises(ConfigError) as error:
        parse_jaas(text)
    assert str(error.value).startswith(f"sasl.jaas.config: {rule}")
    assert "canary" not in str(error.value)


def test_the_repr_has_no_values() -> None:
    """C8."""
    assert repr(parse_jaas("M required user_a=canary;")) == "LoginModule(module='M', options=['user_a'])"
