"""``--part`` divides the selected tests among machines."""

import pytest

pytest_plugins = ["pytester"]

FILE = """
import pytest

pytestmark = pytest.mark.{marker}

def test_first(): pass
def test_second(): pass
"""


def collect(pytester, *options):
    result = pytester.runpytest("-p", "tests.parts", "-o", "markers=slow\nquick", "--collect-only", "-q", *options)
    return [line for line in result.outlines if "::" in line]


def test_parts_have_each_selected_file_once_and_whole(pytester):
    markers = {"test_a": "slow", "test_b": "quick", "test_c": "slow", "test_d": "slow"}
    pytester.makepyfile(**{name: FILE.format(marker=marker) for name, marker in markers.items()})

    parts = [collect(pytester, "-m", "slow", "--part", part) for part in ("1/2", "2/2")]

    assert parts == [
        ["test_a.py::test_first", "test_a.py::test_second", "test_d.py::test_first", "test_d.py::test_second"],
        ["test_c.py::test_first", "test_c.py::test_second"],
    ]


@pytest.mark.parametrize("part", ["0/2", "3/2", "2", "1/0", "a/b"])
def test_invalid_part_is_rejected(pytester, part):
    result = pytester.runpytest("-p", "tests.parts", "--part", part)

    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*--part: expected a part and the number of parts*"])
