"""Each built-in scenario shows its problem, and its remedy works (P4 in docs/dev/requirements.md)."""

from __future__ import annotations

from pathlib import Path

import pytest

from mockcontroller.options.scenario import list_scenarios
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader

pytestmark = pytest.mark.extended


TRANSCRIPTS = Path(__file__).with_name("scenarios")
"""The commands and output for each scenario, in the form of the manual's examples."""


@pytest.mark.parametrize("name", list_scenarios())
def test_commands_print_what_the_transcript_shows(name: str, tmp_path: Path) -> None:
    transcript = (TRANSCRIPTS / f"{name}.txt").read_text("utf-8")
    assert f"$ mock-controller --scenario {name} " in transcript
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(transcript)
