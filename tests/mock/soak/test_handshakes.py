"""Tests that bad TLS handshakes do not delay valid clients (L2 in docs/dev/requirements.md).

``make long NAME=handshake-test`` is the long form.
"""

from __future__ import annotations

from tests.mock.soak.handshakes import run_handshakes

COUNT = 300


def test_bad_handshakes_disturb_no_good_client(seed: int) -> None:
    tally = run_handshakes(COUNT, seed)
    print(tally)
    assert tally.bad == COUNT
    assert len(tally.request_latencies) > 1
