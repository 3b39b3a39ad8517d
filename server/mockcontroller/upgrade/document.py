"""The layout of a report, rendered as text or Markdown here and as HTML by the live page."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple


class Item(NamedTuple):
    """A paragraph, followed by a list of details and by command lines."""

    text: str
    commands: Sequence[str] = ()
    details: Sequence[str] = ()


class Section(NamedTuple):
    """A list, or a table whose first row is its header."""

    title: str
    items: Sequence[Item] = ()
    rows: Sequence[Sequence[str]] = ()
    numbered: bool = False

    def as_json(self) -> dict[str, object]:
        return {**self._asdict(), "items": [item._asdict() for item in self.items]}


def render_text(sections: Iterable[Section]) -> Iterator[str]:
    return map(_escape_controls, _text_lines(sections))


def render_markdown(sections: Iterable[Section]) -> Iterator[str]:
    return map(_escape_controls, _markdown_lines(sections))


def _escape_controls(line: str) -> str:
    """Keep a line break or a terminal escape sequence in a name or value from taking effect."""
    return line if line.isprintable() else "".join(char if char.isprintable() else repr(char)[1:-1] for char in line)


def _text_lines(sections: Iterable[Section]) -> Iterator[str]:
    for section in sections:
        yield from ("", section.title)
        widths = [max(map(len, column)) for column in zip(*section.rows, strict=True)]
        for row in section.rows:
            yield "  " + "  ".join(map(str.ljust, row, widths)).rstrip()
        for bullet, item in _bullets(section):
            yield f"  {bullet}{item.text}"
            yield from (f"  {' ' * len(bullet)}- {detail}" for detail in item.details)
            yield from (f"    {' ' * len(bullet)}{command}" for command in item.commands)


def _markdown_lines(sections: Iterable[Section]) -> Iterator[str]:
    for section in sections:
        yield from ("", f"### {section.title}", "")
        for index, row in enumerate(section.rows):
            yield f"| {' | '.join(map(escape_markdown, row))} |"
            if index == 0:
                yield "|" + " --- |" * len(row)
        for bullet, item in _bullets(section):
            yield bullet + escape_markdown(item.text)
            yield from (f"{' ' * len(bullet)}- {escape_markdown(detail)}" for detail in item.details)
            if item.commands:
                yield from (" " * len(bullet) + line for line in ("```sh", *item.commands, "```"))


def escape_markdown(text: str) -> str:
    """Escape everything that Markdown could read as formatting, a link, an image or an entity."""
    return re.sub(r"[\\`*_<>|\[\]&~$@]|:(?=//)|(?<=www)\.", r"\\\g<0>", text)


def _bullets(section: Section) -> Iterator[tuple[str, Item]]:
    return ((f"{number}. " if section.numbered else "- ", item) for number, item in enumerate(section.items, 1))
