"""The library's functions, which validate their arguments and take the lock for a run."""

from __future__ import annotations

import math
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, aclosing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import trio

from kafkaupgrade.facts.gate_terms import LEADER_WAIT_S
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.run_options import LEADER_CHOICES, RunOptions
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.wait_clock import WaitClock, WaitStatus
from kafkaupgrade.rollout.approval.acceptances import Acceptances
from kafkaupgrade.rollout.command_line import CommandLine
from kafkaupgrade.rollout.context import RunContext, build_reminder
from kafkaupgrade.rollout.errors import RolloutError
from kafkaupgrade.rollout.events import Event, Listener
from kafkaupgrade.rollout.loop.opening import Confirmation
from kafkaupgrade.rollout.loop.run import Run
from kafkaupgrade.rollout.processes.command_output import write_to_stderr
from kafkaupgrade.rollout.processes.command_template import NodeRestart
from kafkaupgrade.rollout.processes.interruption import Interruption
from kafkaupgrade.rollout.processes.locks import StateLocks
from kafkaupgrade.rollout.processes.restarters import CommandRestarter, FunctionRestarter, Restarter
from kafkaupgrade.rollout.processes.verifiers import CommandVerifier, FunctionVerifier, Verifier
from kafkaupgrade.rollout.progress import RunProgress
from kafkaupgrade.rollout.state.journal import Journal
from kafkaupgrade.rollout.verification.check_table import RECORD_TYPES

RestartMethod = Callable[[NodeRestart], object] | Sequence[str | Path] | None
_DEFAULT_OPTIONS = RunOptions()


class Console(NamedTuple):
    """What ``kafka-upgrade apply`` shows besides the events."""

    command_line: CommandLine | None = None
    on_tick: Callable[[WaitStatus], object] | None = None
    on_output: Callable[[str], object] = write_to_stderr
    """Receives the output of COMMAND."""
    confirm_changes: Callable[[], bool] | None = None


_NO_CONSOLE = Console()


def apply_plan(goal: Goal, restart: RestartMethod, options: RunOptions = _DEFAULT_OPTIONS, **arguments: Any) -> Event:
    """Run `apply_plan_async`. This blocks, and in the main thread takes SIGINT, SIGTERM and SIGHUP as Ctrl-C."""

    async def run() -> Event:
        interruption = Interruption()
        with _forward_signals(interruption):
            return await apply_plan_async(goal, restart, options, interruption=interruption, **arguments)

    return trio.run(run)


@contextmanager
def _forward_signals(interruption: Interruption) -> Iterator[None]:
    token = trio.lowlevel.current_trio_token()
    with ExitStack() as stack:
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGINT, signal.SIGTERM):
                previous_handler = signal.signal(number, lambda *_: token.run_sync_soon(interruption.request))
                stack.callback(signal.signal, number, previous_handler)
            # nohup ignores a hangup, and a closing terminal may send it twice.
            if sys.platform != "win32" and signal.getsignal(signal.SIGHUP) is signal.SIG_DFL:
                signal.signal(signal.SIGHUP, lambda *_: token.run_sync_soon(interruption.request_once))
                stack.callback(signal.signal, signal.SIGHUP, signal.SIG_DFL)
        yield


async def apply_plan_async(
    goal: Goal,
    restart: RestartMethod,
    options: RunOptions = _DEFAULT_OPTIONS,
    *,
    on_event: Listener = lambda _: None,
    confirm: Confirmation | None = None,
    verify: RestartMethod = None,
    interruption: Interruption | None = None,
    _console: Console = _NO_CONSOLE,
    **connection: Any,
) -> Event:
    """Carry out the plan for the goal, and return the last event. A failed step is such an event, not an exception.

    ``restart`` stops, installs and starts one node. It is a function, which may be async, or the arguments of COMMAND.
    With the goal's ``batch_size``, it is called for several nodes at once.
    ``confirm`` is asked in a thread before the first change; without it, the plan counts as approved. ``verify`` is
    the check of ``--verify``, in the forms of ``restart``; a function fails by raising or by returning ``False``.
    ``connection`` has the options of `inspect_cluster`.

    Before any change, this may raise ``RolloutError``, ``GoalError`` and the errors of `inspect_cluster`.
    """
    _validate(goal, options)
    acceptances = Acceptances(options.accept)
    # Each name of a file must lead to the same lock.
    state_file = Path(os.path.realpath(options.state_file))  # noqa: ASYNC240, like all access to this small file
    locks = StateLocks(state_file)
    restarter = _make_restarter(restart, locks, _console, names_nodes=goal.batch_size > 1)
    verifier = _make_verifier(verify)
    inputs = Inputs(**{"leader_wait_s": LEADER_WAIT_S, **connection, "release_version": goal.release_version})
    progress = RunProgress()
    with locks.hold_for_run():
        context = RunContext(
            goal=goal,
            options=replace(options, wait_s=0) if options.dry_run else options,
            acceptances=acceptances,
            inputs=inputs,
            restarter=restarter,
            verifier=verifier,
            interruption=interruption or Interruption(),
            on_event=on_event,
            state_file=state_file,
            journal=Journal.open(state_file, RECORD_TYPES, is_dry_run=options.dry_run),
            clock=_make_clock(on_event, _console, progress),
            progress=progress,
            command_line=_console.command_line,
            confirm_changes=_console.confirm_changes,
        )
        async with aclosing(context):
            return await Run(context, confirm).execute()


def _make_clock(on_event: Listener, console: Console, progress: RunProgress) -> WaitClock:
    def remind(status: WaitStatus) -> None:
        on_event(build_reminder(status))

    def tick(status: WaitStatus) -> None:
        assert console.on_tick is not None
        console.on_tick(status._replace(progress=progress.describe()))

    return WaitClock("Reading the cluster.", remind, None if console.on_tick is None else tick)


def _validate(goal: Goal, options: RunOptions) -> None:
    if goal.release_version is None and not goal.restart_all:
        raise RolloutError("apply needs --release-version or --restart-all")
    if goal.downgrade or goal.predicts_kafka:
        raise RolloutError("apply takes no goal with downgrade or predicts_kafka")
    if options.max_nodes is not None and (type(options.max_nodes) is not int or options.max_nodes < 1):
        raise RolloutError(f"max_nodes: expected a positive integer, not {options.max_nodes!r}")
    durations = {"wait_s": options.wait_s, "stable_for_s": options.stable_for_s, "max_time_s": options.max_time_s or 0}
    for name, seconds in durations.items():
        if not 0 <= seconds < math.inf:
            raise RolloutError(f"{name}: expected a number of seconds, not {seconds!r}")
    if options.leaders not in (None, *LEADER_CHOICES):
        raise RolloutError(f"leaders: expected {' or '.join(LEADER_CHOICES)}, not {options.leaders!r}")
    for node_id, host in options.hosts.items():
        if not host or host.startswith("-") or not host.isprintable():
            raise RolloutError(f"--host {node_id}: {host!r} is not a host")


def _make_restarter(
    restart: RestartMethod, locks: StateLocks, console: Console, *, names_nodes: bool
) -> Restarter | None:
    if callable(restart):
        return FunctionRestarter(restart)
    if not restart:
        return None
    return CommandRestarter(_list_arguments("restart", restart), locks, console.on_output, names_nodes=names_nodes)


def _make_verifier(verify: RestartMethod) -> Verifier | None:
    if callable(verify):
        return FunctionVerifier(verify)
    return CommandVerifier(_list_arguments("verify", verify)) if verify else None


def _list_arguments(name: str, command: Sequence[str | Path]) -> list[str]:
    if isinstance(command, str):
        raise RolloutError(f"{name}: expected a function or a list of arguments, since no shell splits a string")
    return list(map(str, command))
