"""Generates the tables of ``docs/reference/upgrade-notes.md`` from ``upgrade_notes.toml`` and the planner's notices."""

from __future__ import annotations

import tomllib
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from kafkaupgrade.checks.notes.table import NOTICES
from scripts.pages import REFERENCE, render_table, replace_generated_part

NOTES_PAGE = REFERENCE / "upgrade-notes.md"
_NOTES_FILE = Path(__file__).with_name("upgrade_notes.toml")


class Note(NamedTuple):
    """An item in Kafka's upgrade notes. The TOML file describes the fields."""

    version: str
    change: str
    rule: str = ""
    notices: Sequence[str] = ()
    feature: str = ""
    patch: str = ""
    reason: str = ""

    @property
    def release(self) -> str:
        """The version without its patch number."""
        return self.version.rpartition(".")[0]


def read_notes() -> list[Note]:
    """Return all notes, with the text of each reason in place of its key."""
    document = tomllib.loads(_NOTES_FILE.read_text("utf-8"))
    notes = [Note(version, **fields) for version, entries in document["notes"].items() for fields in entries]
    return [note._replace(reason=document["reasons"][note.reason]) if note.reason else note for note in notes]


def render_notes_page() -> str:
    """Return the page with a table for each release after its introduction.

    The tables leave out the notes that do not apply, and the defects of patch releases, which another page lists.
    """
    listed_notes = [note for note in read_notes() if not note.reason and not note.patch]
    sections = []
    for release, notes in groupby(listed_notes, key=lambda note: note.release):
        rows = [(note.version, note.change, _describe_handling(note)) for note in notes]
        sections.append(f"## Kafka {release}\n\n" + render_table(("Version", "Change", "The planner"), rows))
    return replace_generated_part(NOTES_PAGE, "\n".join(sections))


def _describe_handling(note: Note) -> str:
    if note.rule:
        return f"**Rule** `{note.rule}`"
    if note.feature:
        return f"**Step** that raises {note.feature}"
    notices = [NOTICES[name] for name in note.notices]
    return " ".join(f"**Notice** for {notice.release}: {notice.text}" for notice in notices)
