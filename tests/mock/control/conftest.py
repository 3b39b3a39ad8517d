"""The control port that the tests of this directory share."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.mocks.control_port import ControlPortClient, control_port, control_port_with_token


@pytest.fixture(scope="package")
def port() -> Iterator[ControlPortClient]:
    with control_port() as shared_port:
        yield shared_port


@pytest.fixture(scope="package")
def token_port() -> Iterator[ControlPortClient]:
    """A port that takes files too, since it has a token."""
    with control_port_with_token() as shared_port:
        yield shared_port
