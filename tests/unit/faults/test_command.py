"""``mock-controller --fault`` (P1)."""

from __future__ import annotations

import pytest
import trio

from mockcontroller.options.faults import PARAMETERS
from tests.unit.command.process import MockProcess, run_mock_controller
from tests.unit.faults.unregistration import unregister


def test_faults_of_the_command_line_are_injected_or_reported_as_untriggered() -> None:
    error_fault = 'UnregisterController where={"controllerId": 9990} error=NOT_CONTROLLER'
    options = ["--register", "9990=4.0"]
    # An API key may stand for the name: 94 is UnregisterController, and 58 is Envelope.
    for fault in (error_fault, "94 commit=fail skip=1", "58 hold"):
        options += ["--fault", fault]
    with MockProcess(*options) as mock:
        failures = trio.run(unregister, mock.ready["bootstrap_controller"])
        result = mock.end()
    assert len(failures) == 2
    assert all("NOT_CONTROLLER" in str(failure) for failure in failures)
    assert result.returncode == 0
    assert result.stderr.count(f"UnregisterController v0 triggers a fault: {error_fault}") == 1
    assert "WARNING no request triggered the fault Envelope hold" in result.stderr


@pytest.mark.parametrize(
    ("parameter", "reason"), [("eror=NOT_CONTROLLER", "did you mean error?"), ("kill=3009", "the nodes are 3000")]
)
def test_invalid_fault_is_reported_in_one_line(parameter: str, reason: str) -> None:
    result = run_mock_controller("--fault", f"UnregisterController {parameter}")
    assert result.returncode == 2
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1
    assert reason in result.stderr


def test_help_lists_every_fault_parameter() -> None:
    help_text = run_mock_controller("--help").stdout
    assert [name for name in PARAMETERS if f"\n  {name}" not in help_text] == []
