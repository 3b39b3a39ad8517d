"""Shortens the waits of ``--reregister`` in the manual's examples."""

import pytest

from kafkaproto.client import decommission


@pytest.fixture(autouse=True)
def _without_waiting_for_fetches(monkeypatch):
    monkeypatch.setattr(decommission, "SILENCE_S", 0.05)
    monkeypatch.setattr(decommission, "READ_BACK_S", 0)
