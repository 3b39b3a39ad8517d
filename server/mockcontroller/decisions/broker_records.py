"""Registration lookup and record builders that the broker APIs share."""

from __future__ import annotations

from kafkaproto import messages
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.log import PendingBatch, Record
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.messages.base import Message
from mockcontroller.state.node import NodeState

# The values of ``fenced`` in a BrokerRegistrationChangeRecord, where 0 means no change.
FENCED = 1
UNFENCED = -1


def current_broker(node: NodeState, broker_id: int, broker_epoch: int) -> BrokerRegistration | None:
    """Return the broker's registration, or ``None`` if the broker is not registered with this epoch."""
    broker = node.pending.brokers.get(broker_id)
    if broker is None or broker.epoch != broker_epoch:
        return None
    return broker


def data_batch(node: NodeState, *records: Message) -> PendingBatch:
    """Build a batch of the records, each in the version that the finalized metadata.version requires."""
    level = node.pending.features.metadata_version or 0
    return PendingBatch(tuple(Record(record, record_version(record, level)) for record in records))


def shutdown_record(broker: BrokerRegistration) -> messages.BrokerRegistrationChangeRecord:
    """Build the record that begins a broker's controlled shutdown."""
    return messages.BrokerRegistrationChangeRecord(
        broker_id=broker.broker_id, broker_epoch=broker.epoch, in_controlled_shutdown=1
    )


def fencing_record(broker: BrokerRegistration, change: int) -> messages.BrokerRegistrationChangeRecord:
    """Build the record that fences or unfences a broker. ``change`` is `FENCED` or `UNFENCED`."""
    return messages.BrokerRegistrationChangeRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch, fenced=change)
