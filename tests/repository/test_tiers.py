"""Directories and markers decide which target runs a test."""

import pytest

from tests.support import tiers
from tests.support.paths import ROOT

pytest_plugins = ["pytester"]

FILES = {
    "tests/a/soak/test_a": "def test_slow(): pass\n@pytest.mark.core\ndef test_core(): pass",
    "tests/a/test_e": "@pytest.mark.soak_only\ndef test_long(): pass",
    "tests/a/property/test_f": "def test_random(): pass",
    "tests/a/interop/test_b": "pytestmark = pytest.mark.quick\ndef test_excepted(): pass\n"
    "@pytest.mark.extended\ndef test_not_excepted(): pass",
    "tests/a/test_c": "def test_quick(): pass\n@pytest.mark.extended\ndef test_marked(): pass",
    "tests/a/user_files/test_d": "def test_parser(): pass",
}


@pytest.mark.parametrize(
    ("expression", "names"),
    [
        ("not extended", ["test_excepted", "test_parser", "test_quick", "test_random"]),
        ("soak", ["test_core", "test_long", "test_random", "test_slow"]),
        ("extended and not soak_only", ["test_core", "test_marked", "test_not_excepted", "test_slow"]),
        ("core", ["test_core"]),
        ("debian", ["test_parser"]),
    ],
)
def test_each_tier_selects_its_tests(pytester, monkeypatch, expression, names):
    monkeypatch.setattr(tiers, "IS_SOAK", expression == "soak")
    pytester.makepyfile(**{name: f"import pytest\n{text}" for name, text in FILES.items()})
    pytester.makeini("[pytest]\nmarkers =\n extended\n quick\n core\n debian\n soak\n soak_only")

    passes, _, _ = pytester.inline_run("-m", expression, plugins=[tiers]).listoutcomes()

    assert sorted(report.head_line for report in passes) == names


def test_each_directory_with_markers_exists():
    paths = [path.as_posix() for path in (ROOT / "tests").rglob("test_*.py")]

    assert [name for name in tiers.MARKERS_BY_DIRECTORY if not any(f"/{name}/" in path for path in paths)] == []
