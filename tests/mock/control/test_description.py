"""Tests the control port's OpenAPI description (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest
from openapi_spec_validator import validate

from mockcontroller.control.routes import OPERATIONS
from mockcontroller.options.faults import PARAMETERS
from tests.support.mocks.control_port import ControlPortClient


@pytest.fixture(scope="module")
def description(port: ControlPortClient):
    return port.request("GET", "/openapi.json").body


@pytest.mark.extended
def test_description_is_valid_openapi(description) -> None:
    validate(description)


def test_description_has_every_route(description) -> None:
    described = {(method.upper(), path) for path, methods in description["paths"].items() for method in methods}
    assert described == {(operation.method, operation.path) for operation in OPERATIONS}


def test_description_has_every_fault_parameter(description) -> None:
    assert description["components"]["schemas"]["FaultBody"]["properties"].keys() == PARAMETERS.keys()
