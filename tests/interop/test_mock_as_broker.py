"""Tests clients that know only the mock's broker listener, and stay open while a real broker joins.

Covers L1 of docs/dev/requirements.md.
"""

from __future__ import annotations

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.testing.plugin import MakeMockController, StartRealNode
from tests.support.real_kafka.broker_clients import BrokerClients, collect_log_warnings
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

pytestmark = pytest.mark.core


PROGRAM = Path(__file__).with_name("open_clients.py")
"""A confluent-kafka program that produces and consumes each of `PROGRAM_VALUES` in turn, and then prints them."""
PROGRAM_VALUES = ["early", "late"]
JAVA_TOPIC = "java"
JAVA_VALUES = ["late"]
RETRIED_APIS = {ApiKey.PRODUCE, ApiKey.FIND_COORDINATOR, ApiKey.INIT_PRODUCER_ID}
"""The requests that clients retry until a real broker is available."""
TAKEOVER_ERROR = "to exist, but it was missing. Creating..."
"""The error that a broker logs for each partition that it takes over from another broker."""
DELIVERY_TIMEOUT_S = 30
"""How long the open clients may take once the real broker serves. Its start does not count."""


@contextmanager
def run_open_clients(bootstrap):
    with subprocess.Popen([sys.executable, PROGRAM, bootstrap], stdout=subprocess.PIPE, text=True) as program:
        try:
            yield program
        finally:
            program.kill()


def test_open_clients_switch_to_a_real_broker(
    make_mock_controller: MakeMockController, real_broker: StartRealNode
) -> None:
    """Covers Java and confluent-kafka clients. A record that was queued before the broker joined is delivered."""
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    with BrokerClients(NEWEST, mock.bootstrap_server) as java:
        java.run("create", JAVA_TOPIC, mock.node_id)  # The mock is the only replica.
        with run_open_clients(mock.bootstrap_server) as program:
            wait_until(
                lambda: {request.api_key for request in mock.received} >= RETRIED_APIS,
                "the clients wait for a real broker",
            )
            broker = real_broker(mock)
            java.run("produce", JAVA_TOPIC, *JAVA_VALUES)
            assert java.run("consume", JAVA_TOPIC, len(JAVA_VALUES)) == JAVA_VALUES
            output, _ = program.communicate(timeout=DELIVERY_TIMEOUT_S)
            assert output.split() == PROGRAM_VALUES
    broker.stop()
    assert [warning for warning in collect_log_warnings(broker) if TAKEOVER_ERROR not in warning] == []
