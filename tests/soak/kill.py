"""``python -m tests.soak.kill [--rounds N] [--seed N]``: ``kill -9`` of a mock controller in the middle of writes.

In each round several connections continuously register and unregister their own controllers. At a random moment the
process is killed and restarted on the same directory. Every acknowledged change must survive, a change in flight may
or may not, and nothing else may appear. Snapshots and segment rolls are frequent enough to be interrupted too.
"""

from __future__ import annotations

import argparse
import random
import shutil
import sys
import tempfile
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from tests.unit.command.process import MockProcess
from tests.unit.storage.client import Client

WRITERS = 4
IDS_PER_WRITER = 6
MIN_KILL_DELAY_S = 0.02
MAX_KILL_DELAY_S = 0.4

MOCK_NODE_ID = 3000
UNREGISTERED = None

OPTIONS = (
    "--release", "4.4", "--log-level", "warning",
    "--metadata-log-segment-bytes", "60000",
    "--metadata-log-max-record-bytes-between-snapshots", "40000",
    "--metadata-max-retention-bytes", "150000",
)  # fmt: skip


@dataclass
class ExpectedPort:
    """The ports that a controller may have: the last acknowledged one, or any that was requested since."""

    acknowledged: int | None = UNREGISTERED
    pending: list[int | None] = field(default_factory=list)

    @property
    def possible(self) -> list[int | None]:
        return [self.acknowledged, *self.pending]


@dataclass
class Tally:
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
            return
        except Exception as error:
            self.error = repr(error)

    def _change(self, client: Client) -> None:
        error_code = make_random_change(client, self._expected, self._rng)
        if error_code:
            self.error = f"error code {error_code}"
            raise ConnectionError
        self.acknowledged += 1


def make_random_change(client: Client, expected: dict[int, ExpectedPort], rng: random.Random) -> int:
    """Register or unregister one of these controllers, and return the error code."""
    controller_id, state = rng.choice(list(expected.items()))
    # A random port distinguishes each registration from the previous ones.
    delete = state.acknowledged is not UNREGISTERED and rng.random() < 0.3
    port = UNREGISTERED if delete else rng.randrange(1, 65536)
    state.pending.append(port)
    error_code = client.retire(controller_id) if delete else client.register(controller_id, port or 0)
    if not error_code:
        state.acknowledged = port
        state.pending = []
    return error_code


def verify_and_settle(ports: dict[int, int], expected: dict[int, ExpectedPort]) -> None:
    """Check that each controller has a possible port, and expect exactly that port from now on."""
    for controller_id, state in expected.items():
        port = ports.get(controller_id)
        assert port in state.possible, f"controller {controller_id} has {port}, which is none of {state.possible}"
        state.acknowledged = port
        state.pending = []
    assert set(ports) - set(expected) == {MOCK_NODE_ID}


def _kill_during_writes(mock: MockProcess, writers: list[Writer], *, delay_s: float) -> None:
    for writer in writers:
        writer.start()
    time.sleep(delay_s)
    mock.process.kill()
    for writer in writers:
        writer.join()
        assert writer.error is None, f"{writer.error}\n{mock.log()}"
    mock.process.wait()


def run_kills(directory: Path, rounds: int, seed: int) -> Tally:
    """Kill and restart a mock ``rounds`` times. Raises ``AssertionError`` if a change is lost."""
    rng = random.Random(seed)
    expected = {100 + number: ExpectedPort() for number in range(WRITERS * IDS_PER_WRITER)}
    writer_shares = [dict(list(expected.items())[start::WRITERS]) for start in range(WRITERS)]
    tally = Tally()
    for _ in range(rounds):
        with MockProcess("--data-dir", str(directory), *OPTIONS) as mock:
            with Client(mock.port) as client:
                verify_and_settle(client.list_controller_ports(), expected)
            writers = [Writer(mock.port, share, rng.randrange(2**32)) for share in writer_shares]
            _kill_during_writes(mock, writers, delay_s=rng.uniform(MIN_KILL_DELAY_S, MAX_KILL_DELAY_S))
        tally.acknowledged += sum(writer.acknowledged for writer in writers)
        tally.in_flight += sum(len(state.pending) for state in expected.values())

        # Check the files before the next start modifies them.
        metadata = load(MetadataDirectory.of(directory))
        if metadata.dropped is not None:
            tally.torn_logs += 1
        registrations = metadata.image.registrations
        stored_ports = {node_id: registration.endpoints[0].port for node_id, registration in registrations.items()}
        verify_and_settle(stored_ports, expected)
        tally.rounds += 1
    with MockProcess("--data-dir", str(directory), *OPTIONS) as mock, Client(mock.port) as client:
        verify_and_settle(client.list_controller_ports(), expected)
    return tally


def main() -> int:
    """Print the seed and the totals. The directory is kept after a failure."""
    parser = argparse.ArgumentParser(prog="make kill-test", description=__doc__)
    parser.add_argument("--rounds", type=int, default=100, metavar="N", help="kills; default: %(default)s")
    parser.add_argument("--seed", type=int, default=random.randrange(2**32), metavar="N", help="default: random")
    options = parser.parse_args()
    directory = Path(tempfile.mkdtemp(prefix="kill-test-"))
    print(f"seed {options.seed}, directory {directory}", flush=True)
    started = time.monotonic()
    tally = run_kills(directory, options.rounds, options.seed)
    print(f"{tally}; {time.monotonic() - started:.0f} s")
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
