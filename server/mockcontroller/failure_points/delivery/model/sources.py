"""The inputs and outputs that are not topics. Their names stand where a topic's is expected."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

LINES = ""
"""The compared lines."""
HTTP_OUTPUT = "--output-http"
"""The requests that the stand-in for an API has stored."""
ACCEPTED_CALLS = "--input-command"
"""The lines that the caller of a service has printed."""


class Outputs(NamedTuple):
    """What is compared between runs: topics, requests and the lines of a command, or else the printed lines."""

    topics: Sequence[str] = ()
    has_command: bool = False
    is_undecided: bool = False
    """Whether the runs without faults are yet to show the topics."""
    has_http: bool = False

    @property
    def is_external(self) -> bool:
        """Whether the options name an output outside Kafka."""
        return self.has_command or self.has_http

    @property
    def is_printed(self) -> bool:
        """Whether the printed lines are compared."""
        return not self.topics and not self.is_external

    @property
    def keyed_sources(self) -> list[str]:
        """The outputs whose records have a key and an order."""
        return [*self.topics, HTTP_OUTPUT] if self.has_http else list(self.topics)

    @property
    def sources(self) -> list[str]:
        """All outputs, including `LINES` if lines are compared."""
        return [*self.keyed_sources, LINES] if self.has_command or self.is_printed else self.keyed_sources

    def label(self, source: str, text: str) -> str:
        """Return a record's text, with its topic unless that is the only output."""
        return text if source in (LINES, HTTP_OUTPUT) or self.sources == [source] else f"topic={source} {text}"
