"""A trial in which no fault has triggered has no verdict."""

import pytest

from everyfault.cases.errors import BaselineFailedError
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server
from tests.everyfault.command.every_fault_runs import UNREGISTER_COMMAND, run_every_fault
from tests.support.mocks.requests import send

UNMET_FAULT = "error=LEADER_NOT_AVAILABLE"
"""A request for all topics names no topic that could carry this error."""


def list_topics(mock):
    send(get_server(mock), "Metadata", version=9, topics=None)


@pytest.mark.extended
def test_command_exits_with_2(tmp_path):
    unmet_case = "delay=0.001@UnregisterController#1+drop=after@UnregisterController#2"
    options = ("--register", "9990=4.0", "--faults", unmet_case, "--junit-xml", str(tmp_path / "junit.xml"))

    result = run_every_fault(*options, "--", *UNREGISTER_COMMAND)

    assert result.returncode == 2
    assert "no fault triggered, so nothing was tested" in result.stderr
    assert "<error " in (tmp_path / "junit.xml").read_text()


def test_python_interface_raises():
    with pytest.raises(BaselineFailedError, match="no fault triggered"):
        every_fault(list_topics, faults=UNMET_FAULT, **BROKER_OPTIONS)


def test_one_triggered_fault_is_enough_for_a_verdict():
    report = every_fault(list_topics, faults=f"{UNMET_FAULT},elect", **BROKER_OPTIONS)

    assert [result.shown for result in report.results] == ["not-met", "ok"]
    assert report.error is None
