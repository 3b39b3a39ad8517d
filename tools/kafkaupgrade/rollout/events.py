"""What a run reports. Its last event is also its result."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from kafkaproto.tools.runner import INTERRUPTED
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.rendering.json_report import render_json
from kafkaupgrade.text.document import Section


class EventKind(StrEnum):
    """The kinds of events. docs/reference/apply.md describes each."""

    RESUMED = "resumed"
    PLAN = "plan"
    WOULD_RESTART = "would-restart"
    GATE = "gate"
    WAITING = "waiting"
    RESTARTING = "restarting"
    COMPARED = "compared"
    RESTARTED = "restarted"
    STEP = "step"
    NOTICE = "notice"

    COMPLETED = "completed"
    HELD = "held"
    PAUSED = "paused"
    READY = "ready"
    REFUSED = "refused"
    FAILED = "failed"
    MANUAL = "manual"
    INTERRUPTED = "interrupted"


EXIT_CODES = {
    EventKind.COMPLETED: 0,
    EventKind.HELD: 0,
    EventKind.PAUSED: 0,
    EventKind.READY: 0,
    EventKind.REFUSED: 1,
    EventKind.FAILED: 1,
    # The other commands of kafka-upgrade use 3 for an incomplete report.
    EventKind.MANUAL: 4,
    EventKind.INTERRUPTED: INTERRUPTED,
}


@dataclass(frozen=True)
class Event:
    """One report of a run."""

    kind: EventKind
    message: str
    node_id: int | None = None
    fields: Mapping[str, Any] = field(default_factory=dict)
    """The further keys of its JSON object."""
    sections: Sequence[Section] = field(default=(), repr=False)
    """The content of ``fields``, laid out for a reader."""
    plan: Assessment | None = field(default=None, repr=False)

    @property
    def exit_code(self) -> int | None:
        """The exit code of ``kafka-upgrade apply`` if this is the last event, and otherwise ``None``."""
        return EXIT_CODES.get(self.kind)

    def as_json(self) -> dict[str, Any]:
        """Return the event as a JSON object."""
        event = {"event": str(self.kind), "nodeId": self.node_id, "message": self.message, **self.fields}
        if self.plan is not None:
            event["report"] = render_json(self.plan)
        if self.exit_code is not None:
            event["exitCode"] = self.exit_code
        return event


Listener = Callable[[Event], object]
