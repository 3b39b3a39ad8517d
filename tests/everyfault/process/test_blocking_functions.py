"""``every_fault`` runs a blocking function in up to ``jobs`` threads.

The function unregisters controller 9990, which is one of `STALE_CONTROLLERS`.
"""

from __future__ import annotations

import threading

import pytest

from kafkaproto.client import blocking
from mockcontroller import MockCluster, every_fault
from tests.everyfault.controller_clients import STALE_CONTROLLERS


class ConcurrencyProbe:
    """A blocking client that records the highest number of its simultaneous runs."""

    def __init__(self) -> None:
        self.peak = 0
        self._running_threads: list[int] = []

    def run(self, cluster: MockCluster) -> None:
        self._running_threads.append(threading.get_ident())
        self.peak = max(self.peak, len(self._running_threads))
        with blocking.AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            admin.unregister_controller(9990)
        self._running_threads.remove(threading.get_ident())


@pytest.mark.parametrize(("jobs", "possible_peaks"), [(1, {1}), (4, {2, 3, 4})])
def test_blocking_function_runs_in_parallel_unless_there_is_one_job(jobs: int, possible_peaks: set[int]) -> None:
    probe = ConcurrencyProbe()
    report = every_fault(probe.run, register=STALE_CONTROLLERS, faults="elect,drop=after", jobs=jobs)
    assert report.wrong == [], str(report)
    # Two faults at each of ApiVersions, DescribeCluster and UnregisterController.
    assert len(report.results) == 2 * 3
    assert probe.peak in possible_peaks
