"""The names that the ``mockcontroller`` package exports."""

from __future__ import annotations

import pytest

import mockcontroller


def test_package_resolves_each_exported_name() -> None:
    for name in mockcontroller.__all__:
        assert getattr(mockcontroller, name).__name__ == name


def test_package_rejects_an_unknown_name() -> None:
    with pytest.raises(AttributeError):
        mockcontroller.nonsense  # noqa: B018
