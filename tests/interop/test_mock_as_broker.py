"""L1: clients that know only the mock's broker listener, before and after a real broker joins."""

from __future__ import annotations

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.testing.plugin import MakeMockController, StartRealNode

from .broker_clients import BrokerClients, kinds_of_complaints
from .real_kafka import wait_until

PROGRAM = Path(__file__).with_name("open_clients.py")
WAITING = {ApiKey.PRODUCE, ApiKey.FIND_COORDINATOR, ApiKey.INIT_PRODUCER_ID}
"""What clients ask again and again until a real broker serves."""
TAKES_OVER = "to exist, but it was missing. Creating..."
"""What a broker logs as an error of each partition that it gets from another broker."""
DELIVERY_TIMEOUT_S = 30
"""How long the open clients may take once the real broker serves. Its start does not count."""


@contextmanager
def run_open_clients(bootstrap):
    with subprocess.Popen([sys.executable, PROGRAM, bootstrap], stdout=subprocess.PIPE, text=True) as program:
        try:
            yield program
        finally:
            program.kill()


def test_l1_open_clients_go_on_at_a_real_broker(
    make_mock_controller: MakeMockController, real_broker: StartRealNode
) -> None:
    """Those of Kafka and of confluent-kafka. A message that had waited since before arrives."""
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    with BrokerClients("4.4.0", mock.bootstrap_server) as java:
        java.ask("create", "java", mock.node_id)
        with run_open_clients(mock.bootstrap_server) as program:
            wait_until(lambda: {one.api_key for one in mock.received} >= WAITING, "the clients wait for a real broker")
            broker = real_broker(mock)
            java.ask("produce", "java", "late")
            assert java.ask("consume", "java", 1) == ["late"]
            output, _ = program.communicate(timeout=DELIVERY_TIMEOUT_S)
            assert output.split() == ["early", "late"]
    broker.stop()
    assert [one for one in kinds_of_complaints(broker) if TAKES_OVER not in one] == []
