"""A pytest plugin that writes the id of each failed test to a pipe, as soon as the test has ended."""

from __future__ import annotations

import os

import pytest

OPTION = "--failure-pipe"


class _FailureWriter:
    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        # Otherwise a leftover program of a test could keep the reader waiting.
        os.set_inheritable(descriptor, False)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed:
            os.write(self._descriptor, f"{report.nodeid}\n".encode())


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(OPTION, type=int, help="the file descriptor that gets the ids of failed tests")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(_FailureWriter(config.getoption(OPTION)))
