"""The reproductions of defects in Kafka and kio print what the page on those defects shows."""

import re
import subprocess
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.clients.installation import DRIVERS_DIRECTORY
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.seeding import ROUNDS

PAGE = (ROOT / "docs/dev/upstream-defects.md").read_text("utf-8")
PROGRAM = DRIVERS_DIRECTORY / "KafkaDefects.java"
DOCUMENTED_RELEASE = "4.4.0"
# A row has its case in the first cell, and the output in the third.
OUTPUTS = dict(re.findall(r"^\| `([a-z-]+)` \|[^|]+\| `([^`]+)` \|", PAGE, re.MULTILINE))
FEW_CASES = ["offline-directory"]
"""Each case starts its own nodes, so only ``make soak`` runs them all."""


def test_program_has_exactly_the_cases_of_the_page() -> None:
    assert set(OUTPUTS) == set(re.findall(r'cases\.put\("(.+?)"', PROGRAM.read_text("utf-8")))


@pytest.mark.parametrize("case", OUTPUTS if ROUNDS > 1 else FEW_CASES)
def test_case_prints_the_documented_output(case: str, kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    tools = kafka_tools(DOCUMENTED_RELEASE)
    command = [tools.java, f"-Djava.io.tmpdir={tmp_path}", "-cp", tools.distribution.classpath, PROGRAM, case]

    result = subprocess.run(command, capture_output=True, text=True, check=False)

    assert result.stdout.strip() == OUTPUTS[case], result.stderr


def test_kio_rejects_the_documented_responses(tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(PAGE)
