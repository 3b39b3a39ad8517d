"""Tests that config patterns match as ``re`` does, in linear time (K5, C3)."""

from __future__ import annotations

import re

import pytest

from kafkaproto.config.builtin import definitions
from kafkaproto.config.patterns import MAX_REPEATED, Pattern
from tests.growth import grows_in_proportion

LATEST_LEVEL = 33
DNS_LABEL = "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"

TEXTS_BY_PATTERN = {
    "gold|silver": ("gold", "silver", "golden", "", "gold "),
    "^gold$|^silver$": ("gold", "silver", "bronze", "gold\n"),
    "(?i)yes|no": ("YES", "No", "maybe"),
    "(?i:a)b(?-i:c)": ("Abc", "ABc"),
    r"\d+(\.\d+)?": ("12", "1.5", "1.", "٣"),
    r"(?a)\d+": ("12", "٣"),
    r"https?://[^/\s]+(/.*)?": ("https://example.com", "http://a/b c", "ftp://a", "http:// a"),
    rf"{DNS_LABEL}(\.{DNS_LABEL})*": ("broker-1.example.com", "-a", "a..b", "a" * 63, "a" * 64),
    "([^,]+,)*[^,]+": ("a,b,c", "a,,b", ","),
    ".*SSL.*": ("SASL_SSL", "PLAINTEXT", "a\nSSL"),
    "(?s).*SSL.*": ("a\nSSL",),
    "(?!.*PLAINTEXT).*": ("SASL_SSL", "SASL_PLAINTEXT", ""),
    r"^(?=.*[A-Z])(?=.*\d).{8,}$": ("Passw0rd", "password", "Short1"),
    r"\bword\b": ("word", "words"),
    "[a-zA-Z0-9._-]{1,249}": ("topic", "a" * 249, "a" * 250, "a/b"),
    "(a?b?)*?c": ("ababc", "c", "abd"),
    "(a*)*": ("", "aaa", "b"),
    "[^a]{2,}": ("bc", "b", "ba"),
    "": ("", "a"),
    "(?!)": ("", "a"),
}


@pytest.mark.parametrize(("pattern", "texts"), TEXTS_BY_PATTERN.items(), ids=list(TEXTS_BY_PATTERN))
def test_pattern_matches_the_same_texts_as_re(pattern: str, texts: tuple[str, ...]) -> None:
    compiled = Pattern(pattern)
    for text in texts:
        assert compiled.matches(text) == bool(re.fullmatch(pattern, text)), text


@pytest.mark.parametrize("pattern", ["(a+)+b", "(a|a)*b", "(a|aa)+b", ".*a.*a.*b", "(a*)*b", "(?!(a+)+b).*c"])
def test_matching_takes_linear_time(pattern: str) -> None:
    """Regression: ``(a+)+b`` took seconds for 26 letters, and twice as long for each letter more."""
    compiled = Pattern(pattern)
    assert grows_in_proportion(
        lambda size: "a" * size, lambda text: [compiled.matches(text) for _ in range(10)], size=3
    )


@pytest.mark.parametrize(
    ("pattern", "reason"),
    [
        ("(", "'(' is not a valid pattern: "),
        ("(" * 5000 + ")" * 5000, "is not a valid pattern: "),
        ("(" * 300 + "a" + ")*" * 300, "has too many nested groups"),
        (r"(a)\1", "refers to a group"),
        ("(a)?(?(1)b|c)", "refers to a group"),
        ("a*+b", "has a possessive repetition"),
        ("(?>a*)b", "has an atomic group"),
        ("(?<=a)b", "looks ahead or behind elsewhere than at its beginning"),
        ("a(?!b).*", "looks ahead or behind elsewhere than at its beginning"),
        (f"a{{{MAX_REPEATED + 10}}}", "repeats more than 4096 parts"),
        ("((a{1,100}){1,100}){1,100}", "repeats more than 4096 parts"),
        ("(((){60000}){60000}){60000}", "repeats more than 4096 parts"),
    ],
)
def test_invalid_or_unsupported_pattern_reports_reason(pattern: str, reason: str) -> None:
    with pytest.raises(ValueError, match=re.escape(reason)):
        Pattern(pattern)


def test_patterns_of_client_metrics_are_not_compiled(monkeypatch: pytest.MonkeyPatch) -> None:
    """Regression: 32 KB of ``[Ā-￿]`` in the config ``match``, which any client may send, took eleven seconds."""

    def fail_to_compile(*_: object) -> None:
        raise AssertionError

    configs = definitions("client_metrics")
    monkeypatch.setattr("re._compiler.compile", fail_to_compile)
    assert configs.violations("match", "client_id=[\u0100-\uffff]+", LATEST_LEVEL) == []
    assert configs.violations("match", "client_id=[", LATEST_LEVEL) != []


def test_unclosed_character_properties_are_validated_in_linear_time() -> None:
    """The input repeats the start of Java's ``\\p{L}``."""
    configs = definitions("client_metrics")
    assert grows_in_proportion(
        lambda size: "client_id=" + r"\p{" * size,
        lambda text: configs.violations("match", text, LATEST_LEVEL),
        size=2000,
    )
