"""Tests the parsers of a fault's parameter values."""

import pytest

from mockcontroller.options.fault_values import parse_seconds


@pytest.mark.parametrize("value", [-1, "inf", "nan", True, pytest.param(10**400, id="too large for a float")])
def test_invalid_duration_is_rejected(value):
    with pytest.raises(ValueError, match="expected a number of seconds"):
        parse_seconds(value)
