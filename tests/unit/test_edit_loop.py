"""Tests the selection of `make check`."""

import pytest

from tests import edit_loop
from tests.paths import ROOT

pytest_plugins = ["pytester"]

TESTS = """
import subprocess
import sys

import pytest

def start():
    subprocess.run([sys.executable, "--version"], check=True)

@pytest.fixture(scope="module")
def started():
    start()

def test_unmarked():
    start()

def test_unmarked_with_fixture(started):
    pass

@pytest.mark.process
def test_marked():
    start()

def test_without_process():
    pass
"""
TESTS_WITH_THREADS = """
import os
from threading import Event, Thread

may_start = Event()

def start():
    may_start.wait()
    os.system("exit")

earlier_thread = Thread(target=start)

def test_leaving_a_thread():
    earlier_thread.start()

def test_beside_that_thread():
    may_start.set()
    earlier_thread.join()

def test_with_own_thread():
    own_thread = Thread(target=start)
    own_thread.start()
    own_thread.join()
"""


@pytest.mark.parametrize(
    ("options", "passed"),
    [(["--edit-loop"], ["test_without_process"]), ([], ["test_excluded", "test_marked", "test_without_process"])],
)
def test_selected_test_that_starts_a_process_fails(pytester, options, passed):
    pytester.makepyfile(**{"tests/unit/codec/test_a": TESTS, "tests/unit/tools/test_b": "def test_excluded(): pass"})

    passes, _, failures = pytester.inline_run(*options, plugins=[edit_loop]).listoutcomes()

    assert sorted(report.head_line for report in passes) == passed
    assert [report.head_line for report in failures] == ["test_unmarked", "test_unmarked_with_fixture"]
    assert all("@pytest.mark.process" in report.longreprtext for report in failures)


def test_process_of_an_earlier_tests_thread_fails_no_test(pytester):
    pytester.makepyfile(**{"tests/unit/codec/test_a": TESTS_WITH_THREADS})

    _, _, failures = pytester.inline_run(plugins=[edit_loop]).listoutcomes()

    assert [report.head_line for report in failures] == ["test_with_own_thread"]


def test_each_directory_exists():
    assert [directory for directory in edit_loop.DIRECTORIES if not (ROOT / directory).exists()] == []
