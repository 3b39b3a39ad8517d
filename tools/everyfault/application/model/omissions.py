"""What a trial has not tried."""

from __future__ import annotations

from typing import NamedTuple


class Omission(NamedTuple):
    """Something that a trial has not tried, as an entry of the report's ``not_tried``.

    The text report shows only the entries on which the user of this application can act.
    """

    text: str
    line: str | None = None
    """The line for the text report, which names the option that would try the omitted case.

    The value is ``None`` for a limit that every trial has. The reference documents those limits.
    """

    @classmethod
    def build_shown(cls, text: str) -> Omission:
        """Return an omission that the text report shows as ``text``, which must already name the option to use."""
        return cls(text, text)

    @classmethod
    def build_with_option(cls, text: str, option: str) -> Omission:
        """Return an omission that the text report shows together with the ``option`` that would try it."""
        return cls(text, f"{text} ({option})")
