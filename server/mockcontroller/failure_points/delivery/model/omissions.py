"""What a trial has not tried."""

from __future__ import annotations

from typing import NamedTuple


class Omission(NamedTuple):
    """An entry of ``not_tried``. The text report has only the entries on which the user of this application can act."""

    text: str
    line: str | None = None
    """The line in the text report, with its option. A limit of every trial has none, and is in the reference."""

    @classmethod
    def build_shown(cls, text: str) -> Omission:
        """Return an omission whose text already has its option."""
        return cls(text, text)

    @classmethod
    def build_with_option(cls, text: str, option: str) -> Omission:
        """Return an omission that this option would try."""
        return cls(text, f"{text} ({option})")
