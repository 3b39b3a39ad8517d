"""Runs checks in worker processes. Each attempt keeps its result, its commands and its nodes' logs in a directory."""

from __future__ import annotations

import json
import multiprocessing
import shutil
import signal
import sys
import time
import traceback

import pytest

from .batch_cases import BATCH_CHECKS
from .cases import CASES
from .claims import HAZARD_CHECKS
from .client_cases import CLIENT_CHECKS
from .cluster import Cluster
from .effective_cases import EFFECTIVE_CHECKS
from .ending_cases import ENDING_CHECKS
from .fallback import FALLBACK_CHECKS
from .feature_cases import FEATURE_CHECKS
from .file_cases import FILE_CHECKS
from .gates import GATE_CHECKS
from .listener_cases import LISTENER_CHECKS
from .own_check_cases import OWN_CHECKS
from .peer_cases import PEER_CHECKS
from .placement_cases import PLACEMENT_CHECKS
from .random_clusters import make_random_cases
from .replacement_cases import REPLACEMENT_CHECKS
from .reports import REPORT_CHECKS
from .rollouts import ROLLOUT_CHECKS
from .sabotage import SABOTAGE_CHECKS
from .scenario_pages import PAGE_CHECKS
from .segment_cases import SEGMENT_CHECKS
from .service_cases import SERVICE_CHECKS
from .stability_cases import STABILITY_CHECKS
from .start_cases import START_CHECKS
from .tickets import TICKET_CHECKS
from .voter_cases import VOTER_CHECKS


def list_checks(seed, random_count):
    """Return all checks by name. Each takes an empty cluster, and may return its row of the summary table."""
    random_cases = make_random_cases(seed, random_count)
    return (
        REPORT_CHECKS
        | TICKET_CHECKS
        | CLIENT_CHECKS
        | GATE_CHECKS
        | ROLLOUT_CHECKS
        | BATCH_CHECKS
        | SABOTAGE_CHECKS
        | STABILITY_CHECKS
        | SERVICE_CHECKS
        | SEGMENT_CHECKS
        | ENDING_CHECKS
        | OWN_CHECKS
        | LISTENER_CHECKS
        | START_CHECKS
        | FILE_CHECKS
        | FEATURE_CHECKS
        | PEER_CHECKS
        | EFFECTIVE_CHECKS
        | PLACEMENT_CHECKS
        | VOTER_CHECKS
        | REPLACEMENT_CHECKS
        | random_cases
        | CASES
        | HAZARD_CHECKS
        | PAGE_CHECKS
        | FALLBACK_CHECKS
    )


def read_attempts(directory):
    """The results of a check, oldest first. An interrupted attempt has none."""
    return [json.loads(path.read_text()) for path in sorted(directory.glob("attempt-*/result.json"))]


def run_checks(directories, seed, random_count, jobs):
    """Make one more attempt at the check that each directory is named after."""
    tasks = [(directory, seed, random_count) for directory in directories]
    _unwind_on_sigterm()
    context = multiprocessing.get_context("spawn")
    with context.Pool(jobs, initializer=_unwind_on_sigterm, maxtasksperchild=1) as pool:
        for line in pool.imap_unordered(_attempt, tasks):
            print(line, flush=True)


def _unwind_on_sigterm():
    """Turn SIGTERM into SystemExit, so that the context managers stop the nodes."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


def _attempt(task):
    """Run a check in a new attempt directory, store its result, and return a status line."""
    parent, seed, random_count = task
    check = list_checks(seed, random_count)[parent.name]
    directory = parent / f"attempt-{len(read_attempts(parent)) + 1:02}"
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    started = time.monotonic()
    try:
        with Cluster(directory) as cluster:
            result = {"passed": True, "row": check(cluster)}
    except (Exception, pytest.fail.Exception):
        (directory / "traceback.txt").write_text(traceback.format_exc())
        result = {"passed": False, "row": None}
    result["seconds"] = round(time.monotonic() - started)
    (directory / "result.json").write_text(json.dumps(result))
    status = "passed" if result["passed"] else "failed"
    return f"{status} {directory} ({result['seconds']} s)"
