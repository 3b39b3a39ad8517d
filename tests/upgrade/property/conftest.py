"""Fixtures for all properties of the planner."""

import logging

import pytest


@pytest.fixture(autouse=True)
def _no_mock_errors(caplog):
    """An error in the mock would otherwise look like a node that does not respond."""
    caplog.set_level(logging.ERROR, "mockcontroller")
    yield
    assert not caplog.get_records("call")
