"""The layout of a report, and its rendering as text or Markdown. The live page renders the same layout as HTML."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

WIDTH = 100
"""The column at which prose wraps, except on a narrower terminal."""

_MARKDOWN_SPECIAL = (
    r"[\\`*_<>|\[\]&~$@]"  # formatting, links, images, entities and mentions
    r"|:(?=//)"  # the colon of a bare URL, which would become a link
    r"|(?<=www)\."  # the first dot of a bare host name, for the same reason
)


class Detail(NamedTuple):
    """A paragraph, followed by lines to copy, such as settings. Those lines are never wrapped."""

    text: str
    lines: Sequence[str] = ()

    def __str__(self) -> str:
        return "\n".join([self.text, *self.lines])


class Item(NamedTuple):
    """A paragraph, followed by a list of details and by command lines."""

    text: str
    commands: Sequence[str] = ()
    details: Sequence[str | Detail] = ()


class Section(NamedTuple):
    """A titled part of a report: a list of items, or a table whose first row is its header."""

    title: str
    items: Sequence[Item] = ()
    rows: Sequence[Sequence[str]] = ()
    numbered: bool = False

    def as_json(self) -> dict[str, object]:
        """Return the section as a JSON object."""
        items = [{**item._asdict(), "details": list(map(str, item.details))} for item in self.items]
        return {**self._asdict(), "items": items}


def render_text(sections: Iterable[Section], width: int | None = None) -> Iterator[str]:
    """Render the sections as lines of plain text, in which the paragraphs are wrapped if a width is given."""
    return map(_escape_control_characters, _iter_text_lines(sections, width))


def wrap_paragraph(text: str, width: int | None, prefix: str = "") -> list[str]:
    """Return the lines of a paragraph that follows ``prefix``. Names and options are never split."""
    text = _escape_control_characters(text)
    if width is None:
        return [prefix + text]
    indent = " " * len(prefix)
    return textwrap.wrap(
        text, width, initial_indent=prefix, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )


def render_markdown(sections: Iterable[Section]) -> Iterator[str]:
    """Render the sections as lines of Markdown."""
    return map(_escape_control_characters, _iter_markdown_lines(sections))


def _escape_control_characters(line: str) -> str:
    """Keep a line break or a terminal escape sequence in a name or value from taking effect."""
    if line.isprintable():
        return line
    return "".join(map(_escape_character, line))


def _escape_character(character: str) -> str:
    if character.isprintable():
        return character
    # The repr without its quotes is the character's Python escape sequence.
    return repr(character)[1:-1]


def _iter_text_lines(sections: Iterable[Section], width: int | None) -> Iterator[str]:
    for section in sections:
        yield ""
        yield section.title

        columns = zip(*section.rows, strict=True)
        widths = [max(map(len, column)) for column in columns]
        for row in section.rows:
            padded_cells = map(str.ljust, row, widths)
            yield "  " + "  ".join(padded_cells).rstrip()

        for bullet, item in _pair_with_bullets(section):
            indent = " " * len(bullet)
            yield from wrap_paragraph(item.text, width, f"  {bullet}")
            for detail in _list_details(item):
                yield from wrap_paragraph(detail.text, width, f"  {indent}- ")
                for line in detail.lines:
                    yield f"      {indent}{line}"
            if width is not None and item.details and item.commands:
                # Otherwise a command would look like the next line of the last detail.
                yield ""
            for command in item.commands:
                yield f"    {indent}{command}"


def _iter_markdown_lines(sections: Iterable[Section]) -> Iterator[str]:
    for section in sections:
        yield ""
        yield f"### {section.title}"
        yield ""

        for index, row in enumerate(section.rows):
            cells = " | ".join(map(escape_markdown, row))
            yield f"| {cells} |"
            if index == 0:
                yield "|" + " --- |" * len(row)

        for bullet, item in _pair_with_bullets(section):
            indent = " " * len(bullet)
            yield bullet + escape_markdown(item.text)
            for detail in _list_details(item):
                yield f"{indent}- {escape_markdown(detail.text)}"
                yield from _format_code_block(detail.lines, f"{indent}  ", language="")
            yield from _format_code_block(item.commands, indent, language="sh")


def _format_code_block(lines: Sequence[str], indent: str, language: str) -> list[str]:
    if not lines:
        return []
    return [indent + line for line in (f"```{language}", *lines, "```")]


def _list_details(item: Item) -> list[Detail]:
    return [Detail(detail) if isinstance(detail, str) else detail for detail in item.details]


def escape_markdown(text: str) -> str:
    """Escape everything that Markdown could read as formatting, a link, an image or an entity."""
    return re.sub(_MARKDOWN_SPECIAL, r"\\\g<0>", text)


def _pair_with_bullets(section: Section) -> Iterator[tuple[str, Item]]:
    """Yield each item of the section together with the number or dash that precedes it."""
    for number, item in enumerate(section.items, start=1):
        bullet = f"{number}. " if section.numbered else "- "
        yield bullet, item
