"""The mock's own tests that ``portable_tests.txt`` lists also pass on real nodes."""

import subprocess
import sys

import pytest

from tests.support.paths import ROOT
from tests.support.releases import NEWEST
from tests.support.seeding import build_ordinary_environment


def test_selection_names_only_tests_that_exist():
    missing_ids = []
    for test_id in (ROOT / "tests/mock/portable_tests.txt").read_text("utf-8").splitlines():
        path, _, name = test_id.partition("[")[0].partition("::")
        if f"def {name}(" not in (ROOT / path).read_text("utf-8"):
            missing_ids.append(test_id)

    assert missing_ids == []


@pytest.mark.soak_only
def test_selection_passes_on_real_nodes(kafka_tools):
    kafka_tools(NEWEST)
    command = [sys.executable, "-m", "pytest", "-q", "--real-nodes", "@tests/mock/portable_tests.txt"]
    assert subprocess.run(command, cwd=ROOT, env=build_ordinary_environment(), check=False).returncode == 0
