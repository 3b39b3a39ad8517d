"""Reads the history of a broker's registration from the log of a real controller."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import BrokerRegistrationChangeRecord, RegisterBrokerRecord
from kafkaproto.records.entries import Entry, read_entries
from kafkaproto.records.log import read_log
from tests.support.real_kafka.nodes import RealController

FENCING_CHANGES = {1: "fenced", -1: "unfenced"}
"""The values of ``fenced`` in a BrokerRegistrationChangeRecord that change the broker's state."""


def read_log_entries(controller: RealController) -> Iterator[Entry]:
    """Yield the entries of the controller's metadata log."""
    partition = next(controller.folder.rglob(METADATA_PARTITION))
    # With `tail`, a last batch that the controller is still writing is skipped.
    for batch in read_log(partition, tail=[]):
        yield from read_entries(batch)


def list_broker_states(controller: RealController, broker_id: int) -> list[str]:
    """Return the broker's state changes according to the controller's log."""
    states = []
    for record in (entry.message for entry in read_log_entries(controller)):
        if not isinstance(record, RegisterBrokerRecord | BrokerRegistrationChangeRecord):
            continue
        if record.broker_id != broker_id:
            continue
        if isinstance(record, RegisterBrokerRecord):
            states.append("registered")
        elif record.fenced in FENCING_CHANGES:
            states.append(FENCING_CHANGES[record.fenced])
    return states
