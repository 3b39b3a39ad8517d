"""Tests the version ranges of message definitions, such as "0-4" and "2+". Versions end at 32767, the int16 maximum."""

from __future__ import annotations

import pytest

from kafkaproto.schema.versions import NO_VERSIONS, Versions


@pytest.mark.parametrize(("range_text", "low", "high"), [("3", 3, 3), ("0-4", 0, 4), ("2+", 2, 32767)])
def test_version_range_is_parsed_with_inclusive_bounds(range_text: str, low: int, high: int) -> None:
    versions = Versions.parse(range_text)
    assert versions.lowest == low
    assert versions.highest == high
    assert str(versions) == range_text
    assert list(versions) == list(range(low, high + 1))
    assert versions
    assert low in versions
    assert high + 1 not in versions
    assert "3" not in versions


def test_version_range_none_is_empty() -> None:
    versions = Versions.parse(" none ")
    assert versions.lowest == 0
    assert versions.highest == -1
    assert str(versions) == "none"
    assert list(versions) == []
    assert not versions
    assert 0 not in versions
    assert "3" not in versions


def test_version_ranges_intersect() -> None:
    assert Versions.parse("0-4") & Versions.parse("2+") == Versions.parse("2-4")
    assert Versions.parse("0-1") & Versions.parse("2+") == NO_VERSIONS
