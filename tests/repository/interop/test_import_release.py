"""Tests that importing real Kafka releases reproduces the files in schemas/ (K1 and K2 in docs/dev/requirements.md).

These are the message definitions and config facts of the newest release, and the "facts" of each release, such as its
APIs and feature ranges.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from kafkaproto.schema import config_facts
from kafkaproto.schema.text import load_object
from scripts.import_release import definitions, facts
from scripts.import_release.__main__ import main
from scripts.import_release.jars import iter_definition_texts
from tests.support.paths import ROOT
from tests.support.real_kafka.release_jars import require_release
from tests.support.releases import NEWEST

SCHEMAS = ROOT / "schemas"
# The first line of the importer's report, which counts what it finds in the release's jars.
SUMMARY_OF_NEWEST = "Kafka 4.4.0: 286 definitions, 95 API keys"
SUMMARY_OF_4_2 = "Kafka 4.2.1: 279 definitions, 93 API keys"


def read_files(directory: Path) -> dict[str, str]:
    return {
        path.relative_to(directory).as_posix(): path.read_text(encoding="utf-8")
        for path in sorted(directory.rglob("*"))
        if path.is_file()
    }


def collect_descriptions(source: str, file: str) -> set[str]:
    """Return a definition's ``about`` texts, in lower case and without the final period."""
    abouts = definitions.collect_abouts(load_object(source, file))
    return {text.strip(" .").lower() for text in abouts.values()}


def test_import_into_empty_directory_writes_the_bundled_definitions_and_config_facts(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    require_release(NEWEST)
    assert main([NEWEST, "--schemas", str(tmp_path)]) == 0
    assert capsys.readouterr().out.startswith(f"{SUMMARY_OF_NEWEST}\nWritten to ")
    bundled = definitions.read_directory(SCHEMAS / f"kafka-{NEWEST}")
    expected = {file: definitions.render(definitions.strip_abouts(definition)) for file, definition in bundled.items()}
    assert read_files(tmp_path / f"kafka-{NEWEST}") == expected
    assert (tmp_path / config_facts.FILE).read_text("utf-8") == (SCHEMAS / config_facts.FILE).read_text("utf-8")


def test_reimporting_the_bundled_release_changes_nothing(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    require_release(NEWEST)
    shutil.copytree(SCHEMAS, tmp_path, dirs_exist_ok=True)
    assert main([NEWEST, "--schemas", str(tmp_path)]) == 0
    _summary, definitions_line, facts_line, *_ = capsys.readouterr().out.splitlines()
    assert definitions_line == f"Definitions, against those of {NEWEST} in schemas: no changes"
    assert facts_line == f"Facts, against those of {NEWEST} in schemas: no changes"
    assert read_files(tmp_path) == read_files(SCHEMAS)


def test_dry_run_reports_differences_and_writes_nothing(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    require_release("4.2.1")
    shutil.copytree(SCHEMAS, tmp_path, dirs_exist_ok=True)
    assert main(["4.2.1", "--dry-run", "--schemas", str(tmp_path)]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[:2] == [
        SUMMARY_OF_4_2,
        f"Definitions, against those of {NEWEST} in schemas: as below",
    ]
    assert "  - message/UnregisterControllerRequest" in lines
    assert "Facts, against those of 4.2.1 in schemas: no changes" in lines
    assert "  - api 94 UnregisterController" in lines
    assert lines[-1] == "Nothing was written."
    assert read_files(tmp_path) == read_files(SCHEMAS)


@pytest.mark.parametrize("release", ["4.0.2", "4.2.1", NEWEST])
def test_queried_facts_match_the_bundled_facts(release: str) -> None:
    release_facts = facts.query(require_release(release))
    assert facts.render(release_facts) == (SCHEMAS / "releases" / f"kafka-{release}.json").read_text(encoding="utf-8")


def test_bundled_descriptions_are_not_copied_from_kafka() -> None:
    kafka_descriptions = set()
    for _, file, source in iter_definition_texts(require_release(NEWEST).jars, NEWEST):
        kafka_descriptions |= collect_descriptions(source, file)
    assert len(kafka_descriptions) > 500, "too few descriptions were found for a meaningful comparison"

    for directory in (f"kafka-{NEWEST}", "overlays/decommission", "overlays/static-configs"):
        for path in (SCHEMAS / directory).rglob("*.json"):
            descriptions = collect_descriptions(path.read_text(encoding="utf-8"), path.name)
            assert descriptions & kafka_descriptions == set(), path
