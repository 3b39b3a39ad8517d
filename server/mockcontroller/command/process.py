"""The lifecycle of a ``mock-controller`` server process: logging, the ready line and signals.

Nothing is imported before it is needed, since tests wait for the ready line.
"""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING, Any, NoReturn, Protocol

from mockcontroller.logs import stdio
from mockcontroller.options.table import OPTIONS, OptionError, Scope

if TYPE_CHECKING:
    import argparse

    import trio

    from mockcontroller.node.plan import Plan

PROGRAM = "mock-controller"
EXIT_FAILED = 1


def exit_on_signal() -> None:
    """Exit with 0 on a signal that arrives before the event loop handles signals."""
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, _leave)


class Service(Protocol):
    """A cluster or a control port, as the process runs it."""

    async def start_in(self, nursery: trio.Nursery) -> None: ...
    def stop(self) -> None: ...
    def take_unmet_faults(self) -> list[str]: ...
    @property
    def ready_facts(self) -> dict[str, object]: ...


class Process:
    """Removes the process options from the given ones. An invalid one exits with code 2."""

    def __init__(self, parser: argparse.ArgumentParser, said: dict[str, Any]) -> None:
        import logging

        from mockcontroller.logs import formatters

        own = [option for option in OPTIONS.values() if option.scope is Scope.PROCESS]
        self._given = {option.name: said.pop(option.name, option.default) for option in own}
        formatters.configure(self._given["log_format"], level=getattr(logging, self._given["log_level"].upper()))
        if self._given["control"] is not None:
            try:
                self._check_control()
            except ValueError as error:
                parser.error(str(error))

    def _check_control(self) -> None:
        from kafkaproto.protocol.addresses import Address

        try:
            from mockcontroller.control.auth import is_loopback
        except ModuleNotFoundError as error:
            # The project is not on PyPI, and pip may belong to another environment than this program.
            text = (
                f"--control: the package {error.name} is missing; reinstall this project with its control extra, "
                'as in: pipx install --force ".[control]"'
            )
            raise OptionError(text) from None
        try:
            address = self._given["control"] = Address.parse(self._given["control"])
        except ValueError as error:
            raise OptionError(f"--control: {error}") from None
        if not self._given["control_token"] and not is_loopback(address.host):
            raise OptionError(f"--control {address}: a non-loopback address requires --control-token")

    def run(self, plan: Plan | None) -> int:
        """Run the plan until a signal arrives, and return the exit code."""
        import trio

        return trio.run(self._run, plan)

    async def _run(self, plan: Plan | None) -> int:
        import logging

        import trio

        from mockcontroller.node.cluster import RealBrokerError
        from mockcontroller.node.ports import ListenError

        served = self._made(plan)
        exit_code: int | None = None

        def stop() -> None:
            served.stop()
            if exit_code is None and plan is not None and plan.real_brokers is not None:
                # Do not wait for a download, or for brokers that are still starting.
                outer.cancel_scope.cancel()

        with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
            async with trio.open_nursery() as outer:
                outer.start_soon(_stop_on_signal, signals, stop, outer.cancel_scope)
                if self._given["end_with_stdin"]:
                    outer.start_soon(_stop_with_stdin, stop)
                async with trio.open_nursery() as inner:
                    try:
                        await served.start_in(inner)
                    except (ListenError, RealBrokerError) as error:
                        exit_code = fail(str(error))
                        outer.cancel_scope.cancel()
                    else:
                        exit_code = 0
                        _print_ready(served)
                outer.cancel_scope.cancel()
            if exit_code:
                return exit_code
            for fault in served.take_unmet_faults():
                logging.getLogger("mockcontroller").warning("no request triggered the fault %s", fault)
        return 0

    def _made(self, plan: Plan | None) -> Service:
        if self._given["control"] is None:
            from mockcontroller.node.cluster import Cluster

            assert plan is not None, "there is something to serve"
            return Cluster(plan)
        from mockcontroller.control.service import ControlService

        return ControlService(
            self._given["control"], self._given["control_token"], plan, self._given["max_request_history"]
        )


async def _stop_on_signal(signals: AsyncIterator[int], stop: Callable[[], None], everything: trio.CancelScope) -> None:
    # The first signal stops gracefully, the second at once.
    requested = False
    async for _ in signals:
        if requested:
            everything.cancel()
        requested = True
        stop()


async def _stop_with_stdin(stop: Callable[[], None]) -> None:
    import trio

    def read_to_the_end() -> None:
        while os.read(0, 65536):
            pass

    # The thread can't be interrupted, so it is left alone when something else ends the process.
    await trio.to_thread.run_sync(read_to_the_end, abandon_on_cancel=True)
    stop()


def _print_ready(served: Service) -> None:
    import json

    # Everything loaded so far lasts as long as the process, so the garbage collector can skip it.
    gc.freeze()
    gc.enable()
    gc.callbacks.append(_freeze_if_large)
    stdio.print_line(json.dumps({"event": "ready", **served.ready_facts}))


def _freeze_if_large(phase: str, info: dict[str, int]) -> None:
    """Exempt many survivors of a full collection from later ones, which would pause all clients ever longer.

    Reference counting still frees them. The control port unfreezes them when it discards a cluster.
    """
    if phase == "stop" and info["generation"] == 2 and len(gc.get_objects(2)) > 50_000:
        gc.freeze()


def _leave(*_: object) -> NoReturn:
    # The process can end at once, since nothing is open yet, or nothing is open any more.
    os._exit(0)


def fail(message: str) -> int:
    """Print a one-line error, and return the exit code."""
    from kafkaproto.tools.runner import print_error

    print_error(PROGRAM, message)
    return EXIT_FAILED
