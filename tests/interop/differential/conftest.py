"""Fixtures of the differential tests."""

import logging

import pytest


@pytest.fixture
def silent_mock_log(caplog: pytest.LogCaptureFixture) -> None:
    # The mock logs every rejection, and a failure message already has the requests and responses.
    caplog.set_level(logging.CRITICAL, "mockcontroller")
