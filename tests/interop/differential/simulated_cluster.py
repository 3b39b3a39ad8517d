"""Simulates the same brokers at a real controller and at a mock, by sending their registrations and heartbeats."""

import time
import uuid
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

from kafkaproto.messages import BrokerHeartbeatRequest, BrokerRegistrationRequest
from kafkaproto.messages.base import Message
from kafkaproto.messages.broker_registration_request import Feature, Listener
from tests.interop.differential.metadata_logs import MetadataLogs, NewRecords, NormalizedRecord
from tests.interop.differential.pair import Pair
from tests.support.differential.responses import Response
from tests.support.differential.steps import (
    FAR_AHEAD,
    NO_EPOCH,
    RANGES,
    Step,
    View,
    build_heartbeat,
    build_uuid,
    fixed_step,
)
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST_RELEASE

SESSION_MS = 2000
"""The controllers' broker session timeout, for tests that wait for sessions to expire."""
_HEARTBEAT_INTERVAL_S = SESSION_MS / 1000 / 5
_MAX_SHUTDOWN_HEARTBEATS = 3
_FENCE = 1
"""The value of ``fenced`` in a BrokerRegistrationChangeRecord that fences the broker."""

# Each broker has its own blocks of numbers, from which its UUIDs are built.
_INCARNATIONS_PER_BROKER = 100
_DIRECTORIES_PER_BROKER = 10
_FIRST_DIRECTORY_NUMBER = 1000


@dataclass(slots=True)
class Broker:
    """A simulated broker."""

    broker_id: int
    is_running: bool = False
    start_count: int = 0
    stopped_cleanly: bool = False
    directories: list[uuid.UUID] = field(default_factory=list)

    def reset_directories(self) -> None:
        # Brokers with an odd id have two directories, so that they can lose one.
        count = 2 if self.broker_id % 2 == 1 else 1
        first_number = _FIRST_DIRECTORY_NUMBER + _DIRECTORIES_PER_BROKER * self.broker_id
        self.directories = [build_uuid(first_number + index) for index in range(count)]

    def build_registration(self, view: View) -> Message:
        return BrokerRegistrationRequest(
            broker_id=self.broker_id,
            cluster_id=view.cluster_id,
            incarnation_id=build_uuid(_INCARNATIONS_PER_BROKER * self.broker_id + self.start_count),
            listeners=[Listener(name="PLAINTEXT", host="127.0.0.1", port=1)],
            features=[
                Feature(name=name, min_supported_version=low, max_supported_version=high)
                for name, (low, high) in RANGES[NEWEST_RELEASE].items()
            ],
            log_dirs=self.directories,
            previous_broker_epoch=view.get_broker_epoch(self.broker_id) if self.stopped_cleanly else NO_EPOCH,
        )


class SimulatedCluster:
    """A pair of controllers with simulated brokers. Each request must give the same response and records on both.

    With ``periodic_heartbeats``, the running brokers send any heartbeats that are due before each request.
    """

    def __init__(self, pair: Pair, broker_ids: Iterable[int], *, periodic_heartbeats: bool = True) -> None:
        self.pair = pair
        self.brokers = {broker_id: Broker(broker_id) for broker_id in broker_ids}
        self._logs = MetadataLogs(pair)
        self._periodic_heartbeats = periodic_heartbeats
        self._last_heartbeat_time = 0.0

    def list_running(self) -> list[int]:
        return [broker.broker_id for broker in self.brokers.values() if broker.is_running]

    def send_and_compare(self, message: Message | Callable[[View], Message], *, version: int) -> Response | None:
        """Compare both sides' responses and new records. Returns the real response, or None for an avoided request."""
        if self._is_heartbeat_due():
            self.send_heartbeats()
        step = Step(version, message) if callable(message) else fixed_step(version, message)
        response = self.pair.compare(step)
        self._logs.assert_same_records(self.pair.history[-1], self._logs.read_new_records())
        return response

    def send_heartbeat(self, broker_id: int, *, offset: int = FAR_AHEAD, **fields: object) -> Response | None:
        """Send a heartbeat with these request fields. By default, it reports a caught-up broker and unfences it."""

        def build_request(view: View) -> Message:
            return BrokerHeartbeatRequest(
                broker_id=broker_id,
                broker_epoch=view.brokers[broker_id],
                current_metadata_offset=offset,
                **fields,
            )

        return self.send_and_compare(build_request, version=1)

    def send_heartbeats(self, without: int | None = None) -> None:
        self._last_heartbeat_time = time.monotonic()
        for broker_id in self.list_running():
            if broker_id != without:
                self.send_heartbeat(broker_id)

    def register_broker(self, broker_id: int) -> None:
        """Send the registration of a new incarnation of the broker."""
        broker = self.brokers[broker_id]
        broker.start_count += 1
        broker.reset_directories()
        self.send_and_compare(broker.build_registration, version=4)

    def start_broker(self, broker_id: int) -> None:
        """Register a new incarnation of the broker, and unfence it."""
        self.register_broker(broker_id)
        self.brokers[broker_id].is_running = True
        self.send_heartbeat(broker_id)

    def stop_broker(self, broker_id: int) -> None:
        """Request a controlled shutdown, and wait until the broker's session expires, which needs 4.0 or later.

        The shutdown of a leader stays incomplete unless the other brokers send heartbeats in between.
        """
        for _ in range(_MAX_SHUTDOWN_HEARTBEATS):
            response = self.send_heartbeat(broker_id, want_shut_down=True)
            if response["shouldShutDown"]:
                break
        self.brokers[broker_id].stopped_cleanly = True
        self._expire_session(broker_id)

    def kill_broker(self, broker_id: int) -> None:
        """Stop the broker without notice, and wait until its session expires."""
        self.brokers[broker_id].stopped_cleanly = False
        self._expire_session(broker_id)

    def _is_heartbeat_due(self) -> bool:
        return self._periodic_heartbeats and time.monotonic() - self._last_heartbeat_time > _HEARTBEAT_INTERVAL_S

    def _expire_session(self, broker_id: int) -> None:
        """End the broker's heartbeats, and keep the other sessions alive until both controllers have fenced it."""
        self.brokers[broker_id].is_running = False
        records = NewRecords()

        def poll_for_fencing() -> bool:
            if self._is_heartbeat_due():
                self._renew_sessions()
            latest = self._logs.read_new_records()
            records.real += latest.real
            records.mock += latest.mock
            return _has_fencing(records.real, broker_id) and _has_fencing(records.mock, broker_id)

        description = f"the session of broker {broker_id} ends"
        wait_until(poll_for_fencing, description)
        self._logs.assert_same_records(description, records)

    def _renew_sessions(self) -> None:
        """Send heartbeats without comparing records, since a session may have expired on only one side so far."""
        self._last_heartbeat_time = time.monotonic()
        for broker_id in self.list_running():
            for side in self.pair.sides:
                side.send(build_heartbeat(broker_id))


def _has_fencing(records: Sequence[NormalizedRecord], broker_id: int) -> bool:
    changes = [record for record in records if record["record"] == "BrokerRegistrationChangeRecord"]
    return any(change["brokerId"] == broker_id and change["fenced"] == _FENCE for change in changes)
