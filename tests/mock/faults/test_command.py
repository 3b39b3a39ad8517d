"""``mock-controller --fault`` injects faults from the command line (P1 in docs/dev/requirements.md)."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
import trio

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.options.faults import PARAMETERS
from tests.mock.faults.unregistration import STALE, unregister
from tests.support.mocks.controller_process import MockProcess, run_mock_controller

DEFAULT_NODE_ID = 3000
ERROR_FAULT = f'UnregisterController where={{"controllerId": {STALE}}} error=NOT_CONTROLLER'
# An API key may stand for the API's name.
COMMIT_FAULT = f"{ApiKey.UNREGISTER_CONTROLLER.value} commit=fail skip=1"
UNTRIGGERED_FAULT = f"{ApiKey.ENVELOPE.value} hold"


@pytest.fixture(scope="module")
def unregistration():
    """The client's retried ``failures`` and the mock's finished ``process``, after a run with all three faults."""
    options = ["--register", f"{STALE}=4.0"]
    for fault in (ERROR_FAULT, COMMIT_FAULT, UNTRIGGERED_FAULT):
        options += ["--fault", fault]
    with MockProcess(*options) as mock:
        failures = trio.run(unregister, mock.ready["bootstrap_controller"])
        return SimpleNamespace(failures=failures, process=mock.end())


@pytest.mark.extended
def test_each_matching_fault_fails_one_attempt(unregistration) -> None:
    injected_error, failed_commit = unregistration.failures
    assert "NOT_CONTROLLER" in str(injected_error)
    assert "NOT_CONTROLLER" in str(failed_commit)


def test_triggered_fault_is_logged_once(unregistration) -> None:
    assert unregistration.process.stderr.count(f"UnregisterController v0 triggers a fault: {ERROR_FAULT}") == 1


def test_untriggered_fault_is_only_a_warning(unregistration) -> None:
    assert unregistration.process.returncode == 0
    assert "WARNING no request triggered the fault Envelope hold" in unregistration.process.stderr


@pytest.mark.parametrize(
    ("parameter", "reason"),
    [
        pytest.param("eror=NOT_CONTROLLER", "did you mean error?", id="unknown parameter"),
        pytest.param("kill=3009", f"the nodes are {DEFAULT_NODE_ID}", id="unknown node"),
    ],
)
def test_invalid_fault_is_reported_in_one_line(parameter: str, reason: str) -> None:
    result = run_mock_controller("--fault", f"UnregisterController {parameter}")
    assert result.returncode == 2, "a usage error"
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1
    assert reason in result.stderr


def test_help_lists_every_fault_parameter() -> None:
    help_text = run_mock_controller("--help").stdout
    spellings = [parameter.spelling for parameter in PARAMETERS.values()]
    assert [name for name in spellings if f"\n  {name}" not in help_text] == []
