"""Runs the examples of the documentation pages that need curl, Java, Go or Node.js.

Covers P2 and P3 of docs/requirements.md.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest

from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

pytestmark = pytest.mark.interop


@pytest.mark.parametrize(
    ("page", "program"),
    [
        ("control", "curl"),
        ("java", "mvn"),
        ("go", "go"),
        ("fixtures", "go"),
        ("nodejs", "node"),
        ("client-fault-results", "mvn"),
    ],
)
def test_examples_print_the_documented_output(page: str, program: str, tmp_path: Path) -> None:
    if shutil.which(program) is None:
        assert "CI" not in os.environ, f"{program} is needed"
        pytest.skip(f"{program} is not installed")
    with Session(tmp_path) as session:
        # Runs each example, and compares its output with the page.
        Reader(tmp_path, session).read((ROOT / f"docs/{page}.md").read_text("utf-8"))
