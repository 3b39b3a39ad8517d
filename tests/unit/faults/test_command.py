"""``mock-controller --fault`` (P1)."""

from __future__ import annotations

import trio

from mockcontroller.options.faults import PARAMETERS
from tests.unit.command.process import MockProcess, run
from tests.unit.faults.unregistration import unregister


def test_requests_meet_the_faults_of_the_command_line() -> None:
    first = 'UnregisterController where={"controllerId": 9990} error=NOT_CONTROLLER'
    options = ("--register", "9990=4.0", "--fault", first, "--fault", "94 commit=fail skip=1", "--fault", "58 hold")
    with MockProcess(*options) as mock:
        failures = trio.run(unregister, mock.ready["bootstrap_controller"])
        ended = mock.end()
    assert ["NOT_CONTROLLER" in str(one) for one in failures] == [True, True]
    assert ended.returncode == 0
    assert ended.stderr.count(f"UnregisterController v0 triggers a fault: {first}") == 1
    assert "WARNING no request triggered the fault Envelope hold" in ended.stderr


def test_a_wrong_one_is_one_line() -> None:
    for options, reason in (
        (["UnregisterController eror=NOT_CONTROLLER"], "did you mean error?"),
        (["UnregisterController kill=3009"], "the nodes are 3000"),
    ):
        ended = run("--fault", *options)
        assert ended.returncode == 2
        assert ended.stdout == ""
        assert ended.stderr.count("\n") == 1
        assert reason in ended.stderr


def test_the_help_has_every_word() -> None:
    told = run("--help").stdout
    assert [name for name in PARAMETERS if f"\n  {name}" not in told] == []
