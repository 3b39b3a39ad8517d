"""The help of ``mock-controller every-fault``."""

from tests.unit.command.every_fault_runs import run_every_fault


def test_the_help_omits_real_brokers():
    assert "  --real-broker" not in run_every_fault("--help").stdout
