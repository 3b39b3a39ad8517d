"""Runs the jobs of a batch one after another, and decides what a resumed batch keeps."""

from __future__ import annotations

import random
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.execution import execute
from scripts.long_forms.form import INTERRUPTED, Form
from scripts.long_forms.parameters import SEED
from scripts.long_forms.selection import Job
from scripts.long_forms.state import Result, Run, State


@dataclass(frozen=True)
class Runner:
    """The runner of one batch."""

    checkout: Checkout
    state: State
    batch_id: str

    def run_jobs(self, jobs: Sequence[Job]) -> None:
        for job in jobs:
            earlier = self.find_run(job)
            if earlier is not None and not earlier.is_for_code(self.checkout.hash_code()):
                print(f"{job.form.name}: starting over, since its earlier run may have had other code", flush=True)
                earlier = None
            if earlier is not None and earlier.result in (Result.PASSED, Result.FAILED):
                print(f"{job.form.name}: {earlier.result} before the interruption", flush=True)
                continue
            seed = _choose_seed(job) if earlier is None else earlier.seed
            with self.state.lock_form(job.form.name) as lock_descriptor:
                if earlier is None:
                    self.state.locate_parts(job.form.name, self.batch_id).unlink(missing_ok=True)
                self._run_job(job, seed, lock_descriptor)

    def find_run(self, job: Job) -> Run | None:
        """Return the job's last run in this batch."""
        runs = [run for run in self.state.list_runs(job.form.name) if run.batch_id == self.batch_id]
        return runs[-1] if runs else None

    def _run_job(self, job: Job, seed: str | None, lock_descriptor: int) -> None:
        form = job.form
        parts_path = self.state.locate_parts(form.name, self.batch_id)
        run = Run(
            name=form.name,
            start_time=datetime.now(UTC).strftime("%Y%m%dT%H%M%S.%fZ"),
            batch_id=self.batch_id,
            commit=self.checkout.describe_commit(),
            code_hash=self.checkout.hash_code(),
            variables=job.variables,
            seed=seed,
            result=Result.UNFINISHED,
            has_earlier_parts=parts_path.exists(),
        )
        problems = [problem for need in form.needs if (problem := need.find_problem())]
        if problems:
            self.state.save(replace(run, result=Result.COULD_NOT_RUN, note="; ".join(problems)))
            return
        # This record keeps the seed for a resumption.
        self.state.save(run)

        log_path = self.state.locate_log(run)
        print(f"{form.name}: running, with its output in {log_path}", flush=True)
        command = form.build_command(job.values | {SEED: seed or ""})
        old_content = self._read_rewritten_file(form)
        start_time = time.monotonic()
        exit_code = execute(
            command,
            directory=self.checkout.root,
            log_path=log_path,
            parts_path=parts_path,
            lock_descriptor=lock_descriptor,
        )
        if exit_code == INTERRUPTED:
            raise KeyboardInterrupt
        run = replace(run, result=Result.PASSED, duration_s=round(time.monotonic() - start_time, 1))

        if exit_code != 0:
            run = replace(run, result=Result.FAILED, note=f"exit code {exit_code}")
        elif self._read_rewritten_file(form) != old_content:
            action = "run make generate, and review" if form.results else "review"
            run = replace(run, note=f"{action} its changes to {form.page}")
        if not run.is_for_code(self.checkout.hash_code()):
            run = replace(run, code_hash=None)
        self.state.save(run)

    def _read_rewritten_file(self, form: Form) -> bytes | None:
        return None if form.rewritten_file is None else (self.checkout.root / form.rewritten_file).read_bytes()


def _choose_seed(job: Job) -> str | None:
    if not job.form.takes_seed(job.values):
        return None
    return job.values.get(SEED) or str(random.getrandbits(32))
