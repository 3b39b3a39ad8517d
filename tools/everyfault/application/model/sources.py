"""The inputs and outputs that are not topics. Each has a constant that is used in place of a topic name."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

LINES = ""
"""The source name of the compared lines, which the application or ``--output-command`` prints."""
HTTP_OUTPUT = "--output-http"
"""The source name of the requests that the application has sent to ``--output-http``."""
ACCEPTED_CALLS = "--input-command"
"""The source name of the lines that ``--input-command`` prints, one for each call that the service has accepted."""


class Outputs(NamedTuple):
    """The outputs that are compared between runs.

    These are topics, the requests to ``--output-http`` and the lines of ``--output-command``. If there is none of
    those, the lines that the application prints are compared.
    """

    topics: Sequence[str] = ()
    has_command: bool = False
    is_undecided: bool = False
    """Whether the output topics are still to be chosen, from the topics that the application writes in the baseline."""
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
        """Return a record's text for a report, prefixed with its topic unless that topic is the only output."""
        return text if source in (LINES, HTTP_OUTPUT) or self.sources == [source] else f"topic={source} {text}"


def name_outputs(sources: Sequence[str]) -> str:
    """Return the names of these outputs for a report, separated by commas."""
    return ", ".join("the lines" if source == LINES else source for source in sources)
