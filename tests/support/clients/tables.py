"""Formats tables of results by client, and writes them to the generated end of a page."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from scripts.pages import render_table, replace_generated_part


def format_table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a Markdown table. The first cell of each row names a client."""
    return render_table(titles, merge_releases(rows))


def merge_releases(rows: Iterable[Sequence[str]]) -> list[Sequence[str]]:
    """Merge the rows that differ only in the last word of their client, such as "Kafka 4.0.2" and "Kafka 4.1.2"."""
    releases_by_row: dict[tuple[str, ...], list[str]] = {}
    for client, *results in rows:
        name, _, release = client.rpartition(" ")
        releases_by_row.setdefault((name, *results), []).append(release)
    return [(f"{name} {', '.join(releases)}", *results) for (name, *results), releases in releases_by_row.items()]


def replace_generated_text(path: Path, long_form: str, text: str) -> None:
    """Replace everything after the hand-written part of a page. Its marker names the long form that writes it."""
    path.write_text(replace_generated_part(path, text, make_target=f"long NAME={long_form}"), "utf-8")
