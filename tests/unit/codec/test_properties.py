"""K5: ``.properties`` files are read as Java reads them, in one pass."""

from __future__ import annotations

import pytest

from kafkaproto.properties import Entry, EscapeError, entries
from tests.growth import grows_in_proportion


def test_entries_are_unescaped_and_keep_their_line_numbers() -> None:
    text = "# a=1\n\n a : b c \\\n   # d\\u00e9\\\\\r\n!no\nkey\\ one=\\\n\n=\nlast\\"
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


@pytest.mark.parametrize("line", ["a=b\\\n", "\\\n", "a=b\n", "#\\\n", "\\", "\\u0041", " ", "="])
def test_parsing_takes_linear_time(line: str) -> None:
    """Regression: 60 KB of lines that continue each other took half a minute."""
    assert grows_in_proportion(lambda size: line * size, lambda text: list(entries(text)), size=2000)
