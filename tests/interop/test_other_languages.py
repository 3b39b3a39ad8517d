"""P2, P3: pages that need more than Python are right: what is on them does as they say."""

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
def test_it_is_as_the_page_says(page: str, program: str, tmp_path: Path) -> None:
    if shutil.which(program) is None:
        assert "CI" not in os.environ, f"{program} is needed"
        pytest.skip(f"{program} is not installed")
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read((ROOT / f"docs/{page}.md").read_text("utf-8"))
