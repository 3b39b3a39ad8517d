"""The control port that the tests of this directory share."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.mocks.control_port import ControlPortClient, control_port


@pytest.fixture(scope="package")
def port() -> Iterator[ControlPortClient]:
    with control_port() as shared_port:
        yield shared_port
