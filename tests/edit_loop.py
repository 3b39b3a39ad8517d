"""The pytest plugin that selects the tests of `make check`: those in `DIRECTORIES` that start no process.

Such a test fails if it does start one, also in `make test`, until it is marked ``process``.
"""

import os
import subprocess
import threading
from functools import wraps
from multiprocessing.process import BaseProcess

import pytest

DIRECTORIES = (
    "tests/golden/",
    "tests/unit/client/",
    "tests/unit/codec/",
    "tests/unit/decisions/",
    "tests/unit/handlers/",
    "tests/unit/kafkaupgrade/checks/",
    "tests/unit/kafkaupgrade/facts/",
    "tests/unit/kafkaupgrade/inspection/",
    "tests/unit/kafkaupgrade/planning/",
    "tests/unit/kafkaupgrade/rendering/",
    "tests/unit/kafkaupgrade/test_gates.py",
    "tests/unit/kraft/controller_rules/",
    "tests/unit/kraft/metadata/",
    "tests/unit/options/",
)
"""The tests of what a usual change adds: a message, a client call, an API, an option or a planner rule.

All tests that start no process would take almost as long as `make test`.
"""

_process_starts = []
_earlier_threads = []
"""The threads that earlier tests have left, such as the one that starts JVMs to write Kafka's class archive."""


def is_selected(item):
    markers = {marker.name for marker in item.iter_markers()}
    return item.nodeid.startswith(DIRECTORIES) and markers.isdisjoint({"extended", "process"})


def record_calls(function):
    @wraps(function)
    def record(*arguments, **options):
        if threading.current_thread() not in _earlier_threads:
            _process_starts.append(function.__qualname__)
        return function(*arguments, **options)

    return record


def pytest_addoption(parser):
    parser.addoption("--edit-loop", action="store_true", help="run only the tests of `make check`")


def pytest_configure(config):
    config.addinivalue_line("markers", "process: starts a process, so `make check` omits it")
    # An audit hook would be shorter, but would slow down every test.
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    for owner, name in ((subprocess.Popen, "__init__"), (BaseProcess, "start"), (os, "fork"), (os, "system")):
        if hasattr(owner, name):
            patch.setattr(owner, name, record_calls(getattr(owner, name)))


def pytest_ignore_collect(collection_path, config):
    """Save the time that importing the other test modules takes."""
    if config.getoption("edit_loop") and collection_path.is_file():
        path = collection_path.relative_to(config.rootpath).as_posix()
        if not path.startswith(DIRECTORIES):
            return True
    return None


def pytest_collection_modifyitems(config, items):
    if config.getoption("edit_loop"):
        config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
        items[:] = filter(is_selected, items)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup():
    # This precedes the fixtures of every scope, so that their processes count too.
    _process_starts.clear()
    _earlier_threads[:] = [thread for thread in threading.enumerate() if thread is not threading.current_thread()]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    result = yield
    if _process_starts and is_selected(item):
        pytest.fail("this test starts a process: mark it with @pytest.mark.process", pytrace=False)
    return result
