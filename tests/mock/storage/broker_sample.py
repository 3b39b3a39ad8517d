"""A sample broker registration with an address."""

from __future__ import annotations

from kafkaproto.messages import (
    RegisterBrokerRecord,
)
from kafkaproto.messages.register_broker_record import BrokerEndpoint

COPIED_HOST = "there.example"
BROKER = RegisterBrokerRecord(
    broker_id=70, end_points=[BrokerEndpoint(name="PLAINTEXT", host=COPIED_HOST, port=9092)], fenced=False
)
