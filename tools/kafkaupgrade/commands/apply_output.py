"""The terminal of ``kafka-upgrade apply``: its events as text or JSON lines, and its question."""

from __future__ import annotations

import json
import os
import shlex
import sys
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime

from kafkaproto.common.wording import format_names
from kafkaproto.tools.output_errors import redirect_to_devnull
from kafkaproto.tools.runner import visible
from kafkaproto.tools.status_line import StatusLine
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import RuleResult
from kafkaupgrade.commands.terminal import fit_paragraph, measure_width
from kafkaupgrade.inspection.wait_clock import WaitStatus
from kafkaupgrade.rendering.report import render_text
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.processes.command_output import write_to_stderr
from kafkaupgrade.text import document
from kafkaupgrade.text.phrases import capitalize

_STDIN = 0
_MAX_ANSWER_BYTES = 1024
_MAX_NODES_IN_PREFIX = 4
_INDENT = " " * len("00:00:00 ")


class EventPrinter:
    """Prints each event at once. ``form`` is the value of ``--format``."""

    def __init__(self, form: str, *, verbose: bool) -> None:
        self._form = form
        self._verbose = verbose
        self._streams = [sys.stdout, sys.stderr]
        self._previous_kind: EventKind | None = None
        self._status_line = StatusLine()
        self._is_in_line = False
        """Whether COMMAND has begun a line, which the status line would overwrite."""
        self.has_terminal = self._status_line.is_terminal

    def show_wait(self, status: WaitStatus) -> None:
        """Show the times of a wait on a terminal."""
        if not self._is_in_line:
            self._status_line.show(status.format_line())

    def erase_wait(self) -> None:
        """Make room for other output."""
        self._status_line.erase()

    def copy_output(self, text: str) -> None:
        """Print output of COMMAND."""
        self.erase_wait()
        write_to_stderr(text)
        self._is_in_line = not text.endswith("\n")

    def ask_about_changes(self) -> bool:
        """Ask whether the changed configs of the first node are intended."""
        self.erase_wait()
        return _ask("Values that are set have changed on this node. Go on with the other nodes?")

    def __call__(self, event: Event) -> None:
        is_on_screen = self._status_line.is_shown and self._form != "json" and sys.stdout.isatty()
        if is_on_screen and event.fields.get("isReminder"):
            return
        self.erase_wait()
        if self._is_in_line:
            self.copy_output("\n")
        now = datetime.now(UTC)
        if self._form == "json":
            text = json.dumps({**event.as_json(), "time": now.isoformat(timespec="milliseconds")})
        else:
            text = "\n".join(self._iter_lines(event, now))
        self._previous_kind = event.kind
        self._print(text)
        try:
            # Output of COMMAND that cannot be written would otherwise replace the run's exit code.
            sys.stderr.flush()
        except OSError:
            redirect_to_devnull(sys.stderr)

    def _print(self, text: str) -> None:
        """Use stderr once stdout has failed, as when Ctrl-C ends tee. No lost output may abort a restart."""
        while self._streams:
            try:
                print(text, file=self._streams[0], flush=True)
                return
            except OSError:
                redirect_to_devnull(self._streams.pop(0))

    def _iter_lines(self, event: Event, now: datetime) -> Iterator[str]:
        # A terminal may be resized during a run.
        terminal_width = measure_width(self._streams[0]) if self._streams else None
        width = terminal_width or document.WIDTH
        if event.plan is not None:
            yield render_text(_hide_manual_work(event.plan), verbose=self._verbose, width=terminal_width)
        elif event.kind is EventKind.WOULD_RESTART:
            if self._previous_kind is not event.kind:
                yield "\nCOMMAND"
            values = [f"{{{name}}}={value}" for name, value in event.fields["placeholders"].items()]
            suffix = f", with {' '.join(values)}" if values else ""
            yield f"  node {event.node_id}: {visible(shlex.join(event.fields['command']) + suffix)}"
        elif event.exit_code is not None:
            yield ""
            yield from document.wrap_paragraph(f"{capitalize(event.kind)}: {event.message}", width)
            yield from document.render_text(event.sections, width)
        else:
            if self._previous_kind in (EventKind.PLAN, EventKind.WOULD_RESTART):
                yield ""
            yield from _iter_progress_lines(event, now, terminal_width)


def _hide_manual_work(plan: Assessment) -> Assessment:
    """Leave out the commands of the gated steps, and the warnings about those, which would look like work to do."""
    steps = [replace(step, is_managed=True) if step.restarts or step.health else step for step in plan.checked_steps]
    results = [
        RuleResult(rule, tuple(finding for finding in findings if not finding.is_for_manual_work))
        for rule, findings in plan.results
    ]
    return replace(plan, steps=tuple(steps), results=tuple(results))


def _iter_progress_lines(event: Event, now: datetime, terminal_width: int | None) -> Iterator[str]:
    width = terminal_width or document.WIDTH
    prefix = f"{now.astimezone():%H:%M:%S} "
    if event.node_id is not None:
        prefix += f"[node {event.node_id}] "
    elif node_ids := event.fields.get("nodeIds"):
        prefix += f"[{format_names('node', node_ids, _MAX_NODES_IN_PREFIX)}] "
    label = "(waiting) " if event.kind is EventKind.WAITING else ""
    yield from document.wrap_paragraph(label + event.message, width, prefix)
    for section in event.sections:
        yield from document.wrap_paragraph(f"{section.title}:", terminal_width, _INDENT)
        for item in section.items:
            yield from document.wrap_paragraph(item.text, width, f"{_INDENT}- ")
            yield from (f"{_INDENT}    {visible(command)}" for command in item.commands)


def ask_operator(_outlook: str) -> bool:
    """Ask whether to carry out the plan."""
    return _ask("Carry out this plan?")


def has_terminal_input() -> bool:
    """Return whether someone can answer a further question. A script that pipes one answer could not."""
    return os.isatty(_STDIN)


def _ask(question: str) -> bool:
    """Ask on stderr. The end of the input means no."""
    print(fit_paragraph(f"{question} [yes/no]", sys.stderr), end=" ", file=sys.stderr, flush=True)
    try:
        # A thread that waits in sys.stdin would keep an interrupted process from exiting.
        answer = os.read(_STDIN, _MAX_ANSWER_BYTES)
    except OSError:
        answer = b""
    if not os.isatty(_STDIN):
        print(file=sys.stderr)
    return answer.partition(b"\n")[0].strip().lower() in (b"y", b"yes")
