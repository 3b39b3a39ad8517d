"""Tests the reproduction of librdkafka's hang, so that an upgrade of confluent-kafka shows whether it still occurs."""

import subprocess
import sys

import pytest

from tests.support.clients.installation import DRIVERS_DIRECTORY


@pytest.mark.parametrize(
    ("arguments", "outcome"),
    [
        pytest.param(["--timeout", "5"], "hung", id="defaults"),
        pytest.param(["--timeout", "60", "metadata.recovery.strategy=none"], "committed", id="workaround"),
    ],
)
def test_lost_produce_response_hangs_a_transaction_unless_rebootstrap_is_disabled(arguments, outcome):
    command = [sys.executable, str(DRIVERS_DIRECTORY / "confluent_hang.py"), *arguments]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert result.stdout.strip() == outcome, result.stderr
