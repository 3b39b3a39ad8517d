"""The part of the pytest plugin that provides ``--real-nodes``. It follows the import rules of `plugin`."""

from __future__ import annotations

import os
from collections.abc import Generator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from pluggy import Result


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options that run every cluster on real Kafka."""
    group = parser.getgroup("mockcontroller")
    group.addoption(
        "--real-nodes",
        action="store_true",
        help="run the nodes of every mock as processes of Apache Kafka, and skip the tests that need the mock",
    )
    group.addoption(
        "--kafka-home",
        metavar="DIR",
        help="a build of Kafka for --real-nodes; write --kafka-home=DIR, or pytest takes DIR for a test path",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Apply ``--real-nodes`` through the environment, so that it also reaches the mocks of subprocesses."""
    real_nodes, kafka_home = config.getoption("real_nodes"), config.getoption("kafka_home")
    if not real_nodes and kafka_home is None:
        return
    from kafkaproto.common.command_options import OptionError
    from mockcontroller.node.real_nodes.environment import build_environment

    try:
        variables = build_environment(real_nodes=real_nodes, kafka_home=kafka_home)
    except OptionError as error:
        raise pytest.UsageError(str(error)) from None
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    for name, value in variables.items():
        patch.setenv(name, value)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, Result[pytest.TestReport], None]:
    """Skip a test that needs what real nodes lack."""
    outcome = yield
    if outcome.excinfo:
        return
    report = outcome.get_result()
    if report.failed and call.excinfo is not None and (reason := _find_skip_reason(call.excinfo.value)):
        # pytest-trio has replaced the test's function by now, so only the stored location is still right.
        _, line_index, _ = item.location
        report.outcome = "skipped"
        report.longrepr = (os.fspath(item.path), (line_index or 0) + 1, f"Skipped: {reason}")


def _find_skip_reason(error: BaseException) -> str | None:
    """Return the text of a ``MockOnlyError``, which nurseries may have wrapped. Any further error makes a failure."""
    from mockcontroller.options.table import MockOnlyError

    if isinstance(error, BaseExceptionGroup):
        reasons = list(map(_find_skip_reason, error.exceptions))
        return reasons[0] if all(reasons) else None
    return str(error) if isinstance(error, MockOnlyError) else None
