"""Tests that ``.properties`` files are read as Java reads them, in linear time (K5 in docs/dev/requirements.md)."""

from __future__ import annotations

import pytest

from kafkaproto.common.properties import Entry, EscapeError, entries
from tests.support.growth import grows_in_proportion

pytestmark = pytest.mark.debian


def test_entries_are_unescaped_and_keep_their_line_numbers() -> None:
    text = (
        "# a=1\n"  # 1: a comment
        "\n"
        " a : b c \\\n"  # 3: a colon as the separator, and a continuation
        "   # d\\u00e9\\\\\r\n"  # 4: not a comment here; an escaped backslash does not continue the line
        "!no\n"  # 5: the other form of comment
        "key\\ one=\\\n"  # 6: an escaped space in the key, and a continuation onto an empty line
        "\n"
        "=\n"  # 8: an empty key and value
        "last\\"  # 9: a continuation at the end of the file
    )
    assert list(entries(text)) == [
        Entry("a", "b c # dé\\", line=3),
        Entry("key one", "", line=6),
        Entry("", "", line=8),
        Entry("last", "", line=9),
    ]


def test_invalid_escape_is_reported_without_the_value() -> None:
    with pytest.raises(EscapeError) as caught:
        list(entries("a=1\npassword=\\u12secret"))
    assert caught.value.line == 2
    assert "12" not in str(caught.value)


@pytest.mark.extended
@pytest.mark.parametrize("line", ["a=b\\\n", "\\\n", "a=b\n", "#\\\n", "\\", "\\u0041", " ", "="])
def test_parsing_takes_linear_time(line: str) -> None:
    """Regression: 60 KB of lines that continue each other took half a minute."""
    assert grows_in_proportion(lambda size: line * size, lambda text: list(entries(text)), size=2000)
