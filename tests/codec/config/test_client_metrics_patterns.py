"""Tests that validating the patterns in the client metrics config ``match`` is cheap.

Covers K5, C3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.config.builtin import definitions
from tests.support.growth import grows_in_proportion

LATEST_LEVEL = 33  # metadata.version 4.4-IV2


def test_patterns_of_client_metrics_are_not_compiled(monkeypatch: pytest.MonkeyPatch) -> None:
    """Any client may send ``match``, and compiling 32 KB of wide character ranges takes seconds."""

    def fail_to_compile(*_: object) -> None:
        raise AssertionError("the pattern was compiled")

    configs = definitions("client_metrics")
    monkeypatch.setattr("re._compiler.compile", fail_to_compile)
    assert configs.violations("match", "client_id=[\u0100-\uffff]+", LATEST_LEVEL) == []
    assert configs.violations("match", "client_id=[", LATEST_LEVEL) != []


def test_unclosed_character_properties_are_validated_in_linear_time() -> None:
    """The input repeats the start of Java's ``\\p{L}``."""
    configs = definitions("client_metrics")
    assert grows_in_proportion(
        make=lambda size: "client_id=" + r"\p{" * size,
        work=lambda text: configs.violations("match", text, LATEST_LEVEL),
        size=2000,
    )
