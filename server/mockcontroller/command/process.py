"""The lifecycle of a ``mock-controller`` server process: logging, the ready line and signals.

Nothing is imported before it is needed, since tests wait for the ready line.
"""

from __future__ import annotations

import contextlib
import gc
import os
import signal
from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING, Any, NoReturn, Protocol

from kafkaproto.common.command_options import OptionError
from kafkaproto.errors import describe_missing_extra
from mockcontroller.logs import stdio
from mockcontroller.options.table import OPTIONS, Scope

if TYPE_CHECKING:
    import argparse

    import trio

    from mockcontroller.command.stdin_watch import StdinWatch
    from mockcontroller.node.plan import Plan

PROGRAM = "mock-controller"
EXIT_FAILED = 1

_OLDEST_GENERATION = 2
"""The garbage collector's oldest generation. Collecting it is a full collection."""
_FREEZE_THRESHOLD = 50_000
"""If more objects than this survive a full collection, they are frozen."""


def exit_on_signal() -> None:
    """Exit with 0 on a signal that arrives before the event loop handles signals."""
    for signal_number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(signal_number, _exit_immediately)


class Service(Protocol):
    """The interface through which the process runs a cluster or a control port."""

    async def start_in(self, nursery: trio.Nursery) -> None:
        """Start serving in the nursery, and return once clients can connect."""

    def stop(self) -> None:
        """Begin a graceful shutdown."""

    def take_unmet_faults(self) -> list[str]:
        """Remove the required faults that no request triggered, and return a description of each."""

    @property
    def ready_facts(self) -> dict[str, object]:
        """The fields of the ready line."""


class Process:
    """Configures logging, and runs a service until a signal arrives."""

    def __init__(self, parser: argparse.ArgumentParser, options: dict[str, Any]) -> None:
        """Take the options that concern the whole process out of ``options``, the parsed command line.

        An invalid option is reported through ``parser``, which exits with code 2.
        """
        import logging

        from mockcontroller.logs import formatters

        self._options: dict[str, Any] = {}
        for option in OPTIONS.values():
            if option.scope is Scope.PROCESS:
                self._options[option.name] = options.pop(option.name, option.default)

        log_level = getattr(logging, self._options["log_level"].upper())
        formatters.configure(self._options["log_format"], level=log_level)
        if self._options["control"] is not None:
            try:
                self._parse_control_address()
            except ValueError as error:
                parser.error(str(error))

        self._stdin_watch: StdinWatch | None = None
        if self._options["end_with_stdin"]:
            from mockcontroller.command import stdin_watch

            self._stdin_watch = stdin_watch.StdinWatch()

    def _parse_control_address(self) -> None:
        """Replace the text of ``--control`` by an ``Address``. Raises ``OptionError`` if the option can't be used."""
        from kafkaproto.protocol.addresses import Address

        try:
            from mockcontroller.control.auth import check_token
        except ModuleNotFoundError as error:
            raise OptionError(f"--control: {describe_missing_extra('control', error)}") from None

        try:
            address = Address.parse(self._options["control"])
        except ValueError as error:
            raise OptionError(f"--control: {error}") from None
        self._options["control"] = address
        check_token(address, self._options["control_token"])

    def run(self, plan: Plan | None) -> int:
        """Run the plan until a signal arrives, and return the exit code.

        Without a plan, only the control port is served.
        """
        import trio

        return trio.run(self._run, plan)

    async def _run(self, plan: Plan | None) -> int:
        import logging

        import trio

        service = self._create_service(plan)
        # The exit code stays None until the startup has succeeded or failed.
        exit_code: int | None = None

        def stop() -> None:
            if exit_code is None:
                # A start may wait for a long time: for a download, for real brokers or for its quorum.
                process_nursery.cancel_scope.cancel()
            else:
                service.stop()

        with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
            async with trio.open_nursery() as process_nursery:
                process_nursery.start_soon(_stop_on_signal, signals, stop, process_nursery.cancel_scope)
                if plan is not None and (plan.real_brokers or plan.real_nodes):
                    # Real processes take longer to start than the watch would wait.
                    self._stop_with_stdin(stop)
                async with trio.open_nursery() as service_nursery:
                    try:
                        await service.start_in(service_nursery)
                    except _list_start_errors() as error:
                        exit_code = fail(str(error))
                        process_nursery.cancel_scope.cancel()
                    else:
                        exit_code = 0
                        _enable_garbage_collection()
                        _print_ready(service)
                        self._stop_with_stdin(stop)
                process_nursery.cancel_scope.cancel()

            if exit_code:
                return exit_code
            for fault in service.take_unmet_faults():
                logging.getLogger("mockcontroller").warning("no request triggered the fault %s", fault)
        return 0

    def _stop_with_stdin(self, stop: Callable[[], None]) -> None:
        """With ``--end-with-stdin``, call ``stop`` in this trio run once stdin is closed."""
        if self._stdin_watch is None:
            return
        import trio

        token = trio.lowlevel.current_trio_token()

        def stop_from_thread() -> None:
            with contextlib.suppress(trio.RunFinishedError):
                token.run_sync_soon(stop)

        self._stdin_watch.arm(stop_from_thread)

    def _create_service(self, plan: Plan | None) -> Service:
        """Create the control service if ``--control`` is set, and otherwise a plain cluster."""
        if self._options["control"] is None:
            from mockcontroller.node.cluster import create_cluster

            assert plan is not None, "without a control port, there must be a cluster to serve"
            return create_cluster(plan)

        from mockcontroller.control.service import ControlService

        return ControlService(
            address=self._options["control"],
            token=self._options["control_token"],
            plan=plan,
            max_request_history=self._options["max_request_history"],
        )


async def _stop_on_signal(signals: AsyncIterator[int], stop: Callable[[], None], scope: trio.CancelScope) -> None:
    """Stop gracefully at the first signal, and cancel ``scope`` at the second."""
    is_stopping = False
    async for _ in signals:
        if is_stopping:
            scope.cancel()
        is_stopping = True
        stop()


def _list_start_errors() -> tuple[type[Exception], ...]:
    """Return the errors of a start that one line explains. Only a start that has failed imports them."""
    from kafkaproto.kraft.log_reading.errors import DirectoryError
    from mockcontroller.node.errors import RealNodeError
    from mockcontroller.node.ports import ListenError

    return DirectoryError, ListenError, RealNodeError


def _enable_garbage_collection() -> None:
    """Turn on the garbage collector, which is off during the startup."""
    # Everything loaded so far lasts as long as the process, so the garbage collector can skip it.
    gc.freeze()
    gc.enable()
    gc.callbacks.append(_freeze_if_large)


def _print_ready(service: Service) -> None:
    import json

    stdio.print_line(json.dumps({"event": "ready", **service.ready_facts}))


def _freeze_if_large(phase: str, info: dict[str, int]) -> None:
    """Freeze the survivors of a full collection if there are many, so that later collections skip them.

    Otherwise each collection would pause all clients for longer as the state grows. Reference counting still frees
    frozen objects, and the control port unfreezes them when it discards a cluster.
    """
    ended_full_collection = phase == "stop" and info["generation"] == _OLDEST_GENERATION
    if ended_full_collection and len(gc.get_objects(_OLDEST_GENERATION)) > _FREEZE_THRESHOLD:
        gc.freeze()


def _exit_immediately(*_: object) -> NoReturn:
    """Exit without cleanup, which is safe because nothing is open before or after the event loop runs."""
    os._exit(0)


def fail(message: str) -> int:
    """Print a one-line error, and return the exit code."""
    from kafkaproto.tools.runner import print_error

    print_error(PROGRAM, message)
    return EXIT_FAILED
