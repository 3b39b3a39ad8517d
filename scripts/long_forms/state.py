"""The state under ``build/long``.

``NAME/TIME.json`` records a run of a form, and ``NAME/TIME.log`` has its output. No two runs share a file, so that
simultaneous commands cannot lose each other's results.

A batch is all that one command asks for. Its file in ``batches`` holds an id until the batch has ended. A command that
finds an id there resumes the batch: the runs with that id are its own. ``NAME/ID.parts`` has the results of a form's
parts in that batch.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from pathlib import Path

from scripts.long_forms.errors import UsageError
from scripts.long_forms.selection import Job


class Result(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    COULD_NOT_RUN = "could not run"
    UNFINISHED = "unfinished"
    """It still runs, or was interrupted."""


@dataclass(frozen=True, kw_only=True)
class Run:
    """One attempt at a form."""

    name: str
    start_time: str
    batch_id: str
    commit: str
    code_hash: str | None
    """None if the code is unknown, or has changed during the run."""
    variables: dict[str, str]
    seed: str | None
    result: Result
    duration_s: float | None = None
    has_earlier_parts: bool = False
    """Whether it has kept parts of an interrupted run, which its duration omits."""
    note: str = ""

    def is_for_code(self, code_hash: str | None) -> bool:
        return code_hash is not None and code_hash == self.code_hash


class State:
    """The runs and batches in a directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def locate_log(self, run: Run) -> Path:
        return self._directory / run.name / f"{run.start_time}.log"

    def locate_parts(self, name: str, batch_id: str) -> Path:
        return self._directory / name / f"{batch_id}.parts"

    def list_runs(self, name: str) -> list[Run]:
        """Return the runs of a form, oldest first."""
        return [_read_run(path) for path in sorted((self._directory / name).glob("*.json"))]

    def save(self, run: Run) -> None:
        """Write a run's record, completely or not at all."""
        path = self.locate_log(run).with_suffix(".json")
        path.parent.mkdir(parents=True, exist_ok=True)
        draft = path.with_suffix(".new")
        draft.write_text(json.dumps(asdict(run), indent=2) + "\n", "utf-8")
        draft.replace(path)

    @contextmanager
    def open_batch(self, jobs: Sequence[Job]) -> Iterator[str]:
        """Yield the id of these jobs' batch. It ends with the block, unless an exception interrupts that."""
        identity = json.dumps({job.form.name: job.variables for job in jobs}, sort_keys=True)
        path = self._directory / "batches" / hashlib.sha256(identity.encode()).hexdigest()
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as lock:
            if not _try_lock(lock.fileno()):
                raise UsageError("the same command is already running in this checkout")
            if not path.read_text("utf-8"):
                path.write_text(uuid.uuid4().hex, "utf-8")
            yield path.read_text("utf-8")
            path.write_text("", "utf-8")

    @contextmanager
    def lock_form(self, name: str) -> Iterator[int]:
        """Wait until no other run of a form is left, since they share directories. Yield the lock's descriptor."""
        path = self._directory / name / "lock"
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as lock:
            if not _try_lock(lock.fileno()):
                print(f"{name}: waiting for another run of it to end", flush=True)
                fcntl.flock(lock, fcntl.LOCK_EX)
            yield lock.fileno()


def _try_lock(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _read_run(path: Path) -> Run:
    try:
        run = Run(**json.loads(path.read_bytes()))
        return replace(run, result=Result(run.result))
    except (ValueError, TypeError) as error:
        raise UsageError(f"{path}: expected the record of a run ({error}); delete the file") from error
