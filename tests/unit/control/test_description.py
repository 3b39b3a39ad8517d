"""P2: the OpenAPI description is valid, and covers every route and fault parameter."""

from __future__ import annotations

from openapi_spec_validator import validate

from mockcontroller.control.routes import OPERATIONS
from mockcontroller.options.faults import PARAMETERS
from tests.unit.control.harness import ControlPortClient


def test_the_description_is_valid_and_complete(port: ControlPortClient) -> None:
    description = port.request("GET", "/openapi.json").body
    validate(description)
    described = {(method.upper(), path) for path, item in description["paths"].items() for method in item}
    assert described == {(operation.method, operation.path) for operation in OPERATIONS}
    assert description["components"]["schemas"]["FaultBody"]["properties"].keys() == PARAMETERS.keys()
