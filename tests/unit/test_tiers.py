"""Tests the division into quick, core and extended tests."""

import pytest

from tests import tiers

pytest_plugins = ["pytester"]

SOAK_TESTS = """
def test_core(): pass
def test_slow(): pass
"""
UNIT_TESTS = """
import pytest

def test_quick(): pass

@pytest.mark.extended
def test_marked(): pass
"""


@pytest.fixture
def run_tier(pytester, monkeypatch):
    """A function that runs a small tree of tests with a marker expression."""
    monkeypatch.setattr(tiers, "_CORE_PREFIXES", ("tests/soak/test_a.py::test_core",))
    pytester.makepyfile(**{"tests/soak/test_a": SOAK_TESTS, "tests/unit/test_b": UNIT_TESTS})
    return lambda expression: pytester.inline_run("-m", expression, plugins=[tiers])


@pytest.mark.parametrize(
    ("expression", "names"),
    [
        (tiers.QUICK_EXPRESSION, ["test_quick"]),
        (tiers.CORE_EXPRESSION, ["test_core"]),
        ("extended", ["test_core", "test_marked", "test_slow"]),
    ],
)
def test_each_test_is_quick_or_extended(run_tier, expression, names):
    passes, _, _ = run_tier(expression).listoutcomes()

    assert sorted(report.head_line for report in passes) == names


def test_core_fails_if_one_of_its_tests_is_missing(run_tier, monkeypatch):
    monkeypatch.setattr(tiers, "_CORE_PREFIXES", ("tests/soak/test_a.py::test_core", "tests/soak/test_renamed.py"))

    assert run_tier(tiers.CORE_EXPRESSION).ret == pytest.ExitCode.USAGE_ERROR
