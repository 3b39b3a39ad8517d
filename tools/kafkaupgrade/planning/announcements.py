"""The unavoidable outages that a plan has announced, in the form of the values of ``ok-to-stop --announced``.

A value is ``quorum``, or ``KIND=TOPIC,...``. A long list of topics is replaced by its digest, which matches only the
very same list.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Sequence

from kafkaupgrade.checks.findings import Outage, OutageKind
from kafkaupgrade.facts.goal import GoalError

_MAX_LISTED_TOPICS = 50
"""Keeps a command readable, and far below the length that a shell accepts."""
_DIGEST_PREFIX = "sha256:"
"""No topic name has a colon."""
_DIGEST_LENGTH = 16


def format_announcement(outage: Outage) -> str:
    """Return the value that announces this outage."""
    if outage.kind is OutageKind.QUORUM:
        return str(outage.kind)
    topic_list = ",".join(outage.topics)
    if len(outage.topics) > _MAX_LISTED_TOPICS:
        topic_list = _compute_digest(outage.topics)
    return f"{outage.kind}={topic_list}"


def _compute_digest(topics: Sequence[str]) -> str:
    digest = hashlib.sha256(",".join(sorted(topics)).encode()).hexdigest()
    return _DIGEST_PREFIX + digest[:_DIGEST_LENGTH]


class Announcements:
    """The announced outages of one stop. Raises ``GoalError`` for an invalid value."""

    def __init__(self, values: Iterable[str]) -> None:
        self._topics_by_kind: dict[OutageKind, set[str]] = {}
        for value in values:
            kind, _, topic_list = value.partition("=")
            has_topics = kind in (OutageKind.OFFLINE, OutageKind.UNDER_MIN_ISR) and bool(topic_list)
            if not has_topics and value != OutageKind.QUORUM:
                raise GoalError(f"--announced {value!r}: expected quorum, offline=TOPIC,... or under-min-isr=TOPIC,...")
            self._topics_by_kind.setdefault(OutageKind(kind), set()).update(topic_list.split(","))

    def expand_digests(self, outages: Iterable[Outage]) -> None:
        """Add the topics of each outage whose digest was announced."""
        for outage in outages:
            announced = self._topics_by_kind.get(outage.kind, set())
            if _compute_digest(outage.topics) in announced:
                announced.update(outage.topics)

    def find_unannounced(self, outage: Outage) -> Outage | None:
        """Return the part of the outage that was not announced, if any."""
        if outage.kind is OutageKind.QUORUM:
            return None if outage.kind in self._topics_by_kind else outage
        # A topic that may go offline may also have the milder outage.
        announced = self._topics_by_kind.get(outage.kind, set()) | self._topics_by_kind.get(OutageKind.OFFLINE, set())
        topics = tuple(topic for topic in outage.topics if topic not in announced)
        return outage._replace(topics=topics) if topics else None
