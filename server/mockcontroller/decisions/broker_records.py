"""Shared by the broker APIs: finding a registration, and building records about it."""

from __future__ import annotations

from kafkaproto import messages
from kafkaproto.messages.base import Message
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.log import PendingBatch, Record
from mockcontroller.metadata.record_versions import record_version
from mockcontroller.state.node import NodeState

FENCED, UNFENCED = 1, -1
"""Values of ``fenced`` in a BrokerRegistrationChangeRecord. 0 means no change."""


def current_broker(node: NodeState, broker_id: int, broker_epoch: int) -> BrokerRegistration | None:
    """The broker's registration, if it has that epoch."""
    found = node.pending.brokers.get(broker_id)
    return found if found is not None and found.epoch == broker_epoch else None


def data_batch(node: NodeState, *records: Message) -> PendingBatch:
    """A batch of records, each in the version that the finalized metadata.version requires."""
    level = node.pending.features.metadata_version or 0
    return PendingBatch(tuple(Record(record, record_version(record, level)) for record in records))


def fencing_record(broker: BrokerRegistration, change: int) -> messages.BrokerRegistrationChangeRecord:
    """``change`` is ``FENCED`` or ``UNFENCED``."""
    return messages.BrokerRegistrationChangeRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch, fenced=change)
