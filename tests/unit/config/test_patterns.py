"""Tests that config patterns match as ``re`` does, in linear time.

Covers K5, C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re

import pytest

from kafkaproto.config.patterns import MAX_REPEATED, Pattern
from tests.growth import grows_in_proportion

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
    """A backtracking matcher takes polynomial or exponential time for these patterns."""
    compiled = Pattern(pattern)

    def match_repeatedly(text: str) -> None:
        # A single match is too fast to measure.
        for _ in range(10):
            compiled.matches(text)

    assert grows_in_proportion(make=lambda size: "a" * size, work=match_repeatedly, size=3)


@pytest.mark.parametrize(
    ("pattern", "reason"),
    [
        pytest.param("(", "'(' is not a valid pattern: ", id="unclosed group"),
        pytest.param("(" * 5000 + ")" * 5000, "is not a valid pattern: ", id="too deep to parse"),
        pytest.param("(" * 300 + "a" + ")*" * 300, "has too many nested groups", id="nested repetitions"),
        pytest.param(r"(a)\1", "refers to a group", id="backreference"),
        pytest.param("(a)?(?(1)b|c)", "refers to a group", id="conditional"),
        pytest.param("a*+b", "has a possessive repetition", id="possessive"),
        pytest.param("(?>a*)b", "has an atomic group", id="atomic group"),
        pytest.param("(?<=a)b", "looks ahead or behind elsewhere than at its beginning", id="lookbehind"),
        pytest.param("a(?!b).*", "looks ahead or behind elsewhere than at its beginning", id="inner lookahead"),
        pytest.param(f"a{{{MAX_REPEATED + 10}}}", "repeats more than 4096 parts", id="large count"),
        pytest.param("((a{1,100}){1,100}){1,100}", "repeats more than 4096 parts", id="product of counts"),
        pytest.param("(((){60000}){60000}){60000}", "repeats more than 4096 parts", id="repeated empty group"),
    ],
)
def test_invalid_or_unsupported_pattern_reports_reason(pattern: str, reason: str) -> None:
    with pytest.raises(ValueError, match=re.escape(reason)):
        Pattern(pattern)
