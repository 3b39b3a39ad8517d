"""``kill -9`` of a mock in the middle of writes.

In each round several connections continuously register and unregister their own controllers. At a random moment the
process is killed and restarted on the same directory. Every acknowledged change must survive, a change in flight may
or may not, and nothing else may appear. Snapshots and segment rolls are frequent enough to be interrupted too.

Each registration has a random port, so a controller's port shows which change was the last to be stored.
"""

from __future__ import annotations

import random
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.controller_process import MockProcess
from tests.support.mocks.expected_ports import ExpectedPort, make_random_change, verify_and_settle

WRITERS = 4
IDS_PER_WRITER = 6
FIRST_CONTROLLER_ID = 100
CONTROLLER_IDS = range(FIRST_CONTROLLER_ID, FIRST_CONTROLLER_ID + WRITERS * IDS_PER_WRITER)
MIN_KILL_DELAY_S = 0.02
MAX_KILL_DELAY_S = 0.4

OPTIONS = (
    "--release", "4.4", "--log-level", "warning",
    "--metadata-log-segment-bytes", "60000",
    "--metadata-log-max-record-bytes-between-snapshots", "40000",
    "--metadata-max-retention-bytes", "150000",
)  # fmt: skip


@dataclass
class Tally:
    """The totals of a run. ``acknowledged`` and ``in_flight`` count changes."""

    rounds: int = 0
    acknowledged: int = 0
    in_flight: int = 0
    torn_logs: int = 0

    def __str__(self) -> str:
        return (
            f"{self.rounds} kills: {self.acknowledged:,} acknowledged changes, none lost; {self.in_flight} were in "
            f"flight when the process died, {self.torn_logs} logs had a torn tail"
        )


class Writer(threading.Thread):
    """Changes its own controllers until the connection breaks."""

    def __init__(self, port: int, expected: dict[int, ExpectedPort], seed: int) -> None:
        super().__init__(daemon=True)
        self._port = port
        self._expected = expected
        self._rng = random.Random(seed)
        self.acknowledged = 0
        self.error: str | None = None

    def run(self) -> None:
        try:
            with Client(self._port) as client:
                while True:
                    self._change(client)
        except OSError:
            # The kill has closed the connection.
            return
        except Exception as error:
            self.error = repr(error)

    def _change(self, client: Client) -> None:
        error_code = make_random_change(client, self._expected, self._rng)
        assert error_code == ErrorCode.NONE, f"error code {error_code}"
        self.acknowledged += 1


def _create_writers(port: int, expected: dict[int, ExpectedPort], rng: random.Random) -> list[Writer]:
    """Divide the controllers among the writers, so that the changes to each controller have a known order."""
    writers = []
    for writer_index in range(WRITERS):
        own_ids = CONTROLLER_IDS[writer_index::WRITERS]
        own_ports = {controller_id: expected[controller_id] for controller_id in own_ids}
        writers.append(Writer(port, own_ports, seed=rng.randrange(2**32)))
    return writers


def _request_ports(mock: MockProcess) -> dict[int, int]:
    with Client(mock.port) as client:
        return client.list_controller_ports()


def _kill_during_writes(mock: MockProcess, writers: list[Writer], *, delay_s: float) -> None:
    for writer in writers:
        writer.start()
    time.sleep(delay_s)
    mock.process.kill()
    for writer in writers:
        writer.join()
        assert writer.error is None, f"{writer.error}\n{mock.log()}"
    mock.process.wait()


class KillTest:
    """The state that lasts across the rounds: the data directory, its expected registrations and the totals."""

    def __init__(self, directory: Path, seed: int) -> None:
        self._directory = directory
        self._rng = random.Random(seed)
        self._expected = {controller_id: ExpectedPort() for controller_id in CONTROLLER_IDS}
        self.tally = Tally()

    def run_round(self) -> None:
        """Start the mock, check its registrations, kill it during writes, and check its files."""
        with self._start_mock() as mock:
            verify_and_settle(_request_ports(mock), self._expected)
            writers = _create_writers(mock.port, self._expected, self._rng)
            _kill_during_writes(mock, writers, delay_s=self._rng.uniform(MIN_KILL_DELAY_S, MAX_KILL_DELAY_S))
        self.tally.rounds += 1
        self.tally.acknowledged += sum(writer.acknowledged for writer in writers)
        self.tally.in_flight += sum(len(state.pending) for state in self._expected.values())
        self._inspect_files()

    def restart_and_verify(self) -> None:
        with self._start_mock() as mock:
            verify_and_settle(_request_ports(mock), self._expected)

    def _start_mock(self) -> MockProcess:
        return MockProcess("--data-dir", str(self._directory), *OPTIONS)

    def _inspect_files(self) -> None:
        """Count a torn tail and verify the stored registrations, before the next start modifies the files."""
        metadata = load(MetadataDirectory.of(self._directory))
        has_torn_tail = metadata.dropped is not None
        if has_torn_tail:
            self.tally.torn_logs += 1
        registrations = metadata.image.registrations
        stored_ports = {node_id: registration.endpoints[0].port for node_id, registration in registrations.items()}
        verify_and_settle(stored_ports, self._expected)


def run_kills(directory: Path, rounds: int, seed: int) -> Tally:
    """Kill and restart a mock ``rounds`` times. Raises ``AssertionError`` if a change is lost."""
    test = KillTest(directory, seed)
    for _ in range(rounds):
        test.run_round()
    test.restart_and_verify()
    return test.tally
