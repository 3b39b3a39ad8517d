"""Shared fixtures, and the division into quick and extended tests."""

import gc
import logging
import os
from collections.abc import Iterator

import pytest
from hypothesis import settings

from tests import browser as _browser
from tests.seeding import SEED

# No deadline, since a slow machine must not fail a test.
settings.register_profile("untimed", deadline=None, derandomize="KAFKAPROTO_SEED" not in os.environ)
settings.load_profile("untimed")

# Helper modules assert too, and pytest explains a failed assertion only in modules that it rewrites.
pytest.register_assert_rewrite("tests.differential", "tests.golden", "tests.interop", "tests.property", "tests.unit")

pytest_plugins = ["tests.edit_loop"]

browser = _browser.browser

EXTENDED = (
    "tests/differential/",
    "tests/interop/",
    "tests/property/upgrades/test_repairs.py",
    "tests/property/upgrades/test_resumption.py",
    "tests/soak/",
    "tests/unit/docs/test_pages.py",
    "tests/unit/client/test_item_calls_under_every_fault.py",
    "tests/unit/command/test_every_fault.py",
    "tests/unit/command/test_kafka_upgrade_apply.py",
    "tests/unit/config/test_canary_cluster.py",
    "tests/unit/config/test_canary_errors.py",
    "tests/unit/docs/test_scenarios.py",
    "tests/unit/failure_points/test_plugin.py",
    "tests/unit/rollout/",
    "tests/unit/test_native_build.py",
    "tests/unit/test_platforms.py::test_the_code_type_checks",
    "tests/unit/test_type_checkers.py",
    "tests/unit/test_wheel.py",
)
"""Prefixes of the ids of tests that are too slow for `make test`."""
ALWAYS_QUICK = ("tests/interop/test_mock_with_real_tools.py", "tests/interop/test_kafka_cluster_tool.py")
"""The exceptions, so that `make test` includes some tests with real Kafka."""


def pytest_configure(config):
    config.addinivalue_line("markers", "extended: runs in `make test-extended` instead of `make test`")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    for item in items:
        is_slow = (
            item.nodeid.startswith(EXTENDED) or item.get_closest_marker("interop") or "browser" in item.fixturenames
        )
        if is_slow and not item.nodeid.startswith(ALWAYS_QUICK):
            item.add_marker("extended")


@pytest.fixture
def seed() -> int:
    """The seed of a randomized test. It is printed, so that a failure can be reproduced."""
    print(f"KAFKAPROTO_SEED={SEED}")
    return SEED


@pytest.fixture
def provider(monkeypatch):
    """An OAuth provider."""
    from tests.oauth_provider import serve_tokens

    monkeypatch.delenv("KAFKA_OPTS", raising=False)
    with serve_tokens() as server:
        yield server


@pytest.fixture
def pytester(pytester, monkeypatch):
    """Disable pytest-asyncio, which warns unless it is configured. `WITH_ASYNCIO` in ``pages.py`` loads it."""
    monkeypatch.setenv("PYTEST_ADDOPTS", "-p no:asyncio")
    return pytester


@pytest.fixture(autouse=True, scope="module")
def _freeze_long_lived_objects():
    """Keep the collected tests and the cached codecs out of garbage collections, which they make slow.

    This is repeated for each module, because the control port unfreezes all objects when it deletes a cluster.
    """
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True)
def _restore_logging() -> Iterator[None]:
    """Undo the logging configuration of commands that a test runs in this process."""
    root = logging.getLogger()
    mock_logger = logging.getLogger("mockcontroller")
    handlers = list(root.handlers)
    level = root.level
    mock_level = mock_logger.level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)
    mock_logger.setLevel(mock_level)
    logging.raiseExceptions = True


@pytest.fixture
def short_guard_waits(monkeypatch):
    """Shorten the waits of ``--reregister``."""
    monkeypatch.setattr("kafkaproto.client.decommission.SILENCE_S", 0.02)
    monkeypatch.setattr("kafkaproto.client.decommission.READ_BACK_S", 0)
    monkeypatch.setattr("kafkaproto.client.observer._WAIT_MS", 0)
