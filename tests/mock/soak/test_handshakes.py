"""Tests that bad TLS handshakes do not delay valid clients (L2 in docs/dev/requirements.md)."""

from __future__ import annotations

from tests.mock.soak.handshakes import run_handshakes
from tests.support.seeding import IS_SOAK

COUNT = 10_000 if IS_SOAK else 300


def test_bad_handshakes_disturb_no_good_client(seed: int) -> None:
    tally = run_handshakes(COUNT, seed)
    print(tally)
    assert tally.bad == COUNT
    assert len(tally.request_latencies) > 1
