"""Runs the examples of the documentation pages that need curl, Java, Go or Node.js.

Covers P2 and P3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.programs import require_program


@pytest.mark.parametrize(
    ("page", "programs"),
    [
        ("guides/testing/real-brokers", "mvn curl jq"),
        ("guides/testing/java", "mvn"),
        ("guides/testing/go", "go"),
        ("guides/libraries/fixtures", "go"),
        ("dev/codec-tests", "go"),
        ("guides/testing/nodejs", "node"),
        pytest.param("reference/control", "curl", marks=pytest.mark.core),
        ("dev/client-fault-results", "mvn"),
    ],
)
def test_examples_print_the_documented_output(page: str, programs: str, tmp_path: Path) -> None:
    for program in programs.split():
        require_program(program)
    with Session(tmp_path) as session:
        # Runs each example, and compares its output with the page.
        Reader(tmp_path, session).read((ROOT / f"docs/{page}.md").read_text("utf-8"))


def test_released_go_example_passes_on_todays_fixtures(tmp_path: Path) -> None:
    require_program("go")
    shutil.copy(ROOT / "tests/compatibility/data/3cc53e9_fixtures_test.go", tmp_path)
    assert main(["fixtures", "--out", str(tmp_path / "testdata")]) == 0
    subprocess.run(["go", "mod", "init", "example.com/fixtures"], cwd=tmp_path, check=True)
    subprocess.run(["go", "get", "github.com/twmb/franz-go/pkg/kmsg@v1.15.1"], cwd=tmp_path, check=True)
    result = subprocess.run(["go", "test", "-v"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert " agrees:" in result.stdout
