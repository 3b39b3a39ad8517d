"""Shared fixtures and settings."""

import gc
import logging
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import settings

# Collecting the tests creates millions of objects that stay. By default, they would be examined every 700 objects.
gc.set_threshold(50_000)

# No deadline, since a slow machine must not fail a test.
settings.register_profile("untimed", deadline=None, derandomize="KAFKAPROTO_SEED" not in os.environ)
settings.load_profile("untimed")

# Helper modules assert too, and pytest explains a failed assertion only in modules that it rewrites.
_DIRECTORIES = Path(__file__).parent.glob("*/__init__.py")
pytest.register_assert_rewrite(*(f"tests.{path.parent.name}" for path in _DIRECTORIES))

pytest_plugins = ["tests.support.browser", "tests.support.tiers"]


@pytest.fixture
def seed() -> int:
    """The seed of a randomized test. It is printed, so that a failure can be reproduced."""
    from tests.support.seeding import SEED

    print(f"KAFKAPROTO_SEED={SEED}")
    return SEED


@pytest.fixture
def provider(monkeypatch):
    """An OAuth provider."""
    from tests.support.oauth_provider import serve_tokens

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


@pytest.fixture(autouse=True, scope="module")
def _hold_killed_ports():
    """Keep a killed node's ports from the mocks of parallel tests, which would get the retries of this test's clients.

    That is not the default of a mock, since a user's program may bind such a port without SO_REUSEADDR.
    """
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("mockcontroller.node.plan.Plan.holds_killed_ports", True)
        yield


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
def short_guard_waits(monkeypatch, pytestconfig):
    """Shorten the waits of the checks that Kafka's tools make before and after a change."""
    if pytestconfig.getoption("real_nodes"):
        # An idle real node fetches only twice a second, so a shorter check would take it for a dead one.
        return
    monkeypatch.setattr("kafkaproto.client.fetch_activity.WATCH_S", 0.1)
    monkeypatch.setattr("kafkaproto.client.fetch_activity.DETECTION_S", 0)
    monkeypatch.setattr("kafkaproto.client.controller_status._PUBLISH_S", 0)
    monkeypatch.setattr("kafkaproto.client.metadata_lag.CATCH_UP_S", 0.5)
    monkeypatch.setattr("kafkaproto.client.decommission.SILENCE_S", 0.02)
    monkeypatch.setattr("kafkaproto.client.decommission.READ_BACK_S", 0)
    monkeypatch.setattr("kafkaproto.client.observer._WAIT_MS", 0)
