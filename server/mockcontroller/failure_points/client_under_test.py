"""The client under test: a command or a function that runs against a cluster."""

from __future__ import annotations

import asyncio
import inspect
import os
import re
import subprocess
import tempfile
import traceback
from collections.abc import Callable, Sequence
from typing import IO, TYPE_CHECKING, Any, NamedTuple, Protocol

import trio

from kafkaproto.event_loops import is_asyncio_running
from kafkaproto.uuids import uuid_to_text
from mockcontroller.embedded.cluster import AsyncMockCluster, MockCluster
from mockcontroller.options.table import OptionError
from mockcontroller.real_kafka.process_group import IN_NEW_GROUP, kill_group

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan

AnyCluster = AsyncMockCluster | MockCluster

ADDRESSES = ("bootstrap_controller", "bootstrap_server")
_IN_BRACES = re.compile(r"\{(bootstrap_controller|bootstrap_server|client_properties|directory:(\d+))\}")

_OUTPUT_BYTES = 20_000
"""How much of the end of a command's output is kept."""
_CONNECTIONS_END_WITHIN_S = 1.0
_NEEDS_ASYNCIO = re.compile("no (running|current) event loop|unrecognized yield message")
_NEEDS_TRIO = re.compile("must be called from async context|Task got bad yield|requires trio; with asyncio")


class AsyncLibraryError(Exception):
    """An async function needs the other one of trio and asyncio. Its next run, on a new cluster, uses that."""


class ClientResult(NamedTuple):
    """How it ended. ``exit`` is 0 for success, and ``None`` if it didn't end in time.

    ``value`` is what ``--compare-output`` compares: a command's standard output, or a function's return value.
    """

    exit: int | None
    output: str = ""
    value: object = None


class ClientUnderTest(Protocol):
    """``usual_jobs`` instances may be busy at once, and ``most_waiting`` more may wait for their timeouts."""

    @property
    def usual_jobs(self) -> int: ...
    @property
    def most_waiting(self) -> int: ...

    def cluster(self, plan: Plan, nursery: trio.Nursery) -> AnyCluster:
        """A cluster in the form that it needs, not started yet."""
        ...

    async def run(self, cluster: Any, seconds: float) -> ClientResult:
        """Run it once against that cluster, with a timeout in seconds."""
        ...


class Command:
    """A command, whose placeholders are replaced by the cluster's addresses before each run."""

    usual_jobs = os.cpu_count() or 1
    most_waiting = 6 * usual_jobs

    def __init__(self, words: Sequence[str], *, keeps_stdout: bool = False) -> None:
        """Raises `OptionError` if the command names no address of the cluster: it would run on some other one."""
        self.words = words
        self._keeps_stdout = keeps_stdout
        named = {found[1] for word in words for found in _IN_BRACES.finditer(word)}
        if not named & {*ADDRESSES}:
            raise OptionError(
                "the command must contain {bootstrap_controller} or {bootstrap_server}; otherwise it would run "
                "repeatedly against some other cluster"
            )
        self.wants_broker = "bootstrap_server" in named

    def cluster(self, plan: Plan, _: trio.Nursery) -> AsyncMockCluster:
        """See `ClientUnderTest`."""
        return AsyncMockCluster(plan)

    async def run(self, cluster: AsyncMockCluster, seconds: float) -> ClientResult:
        """Run it in a process group of its own, which ends with it. `OptionError` if there is no such program."""
        words = [_IN_BRACES.sub(lambda found: _value(cluster, found), word) for word in self.words]
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as separate:
            # One file keeps the order of both streams, but retry warnings must not be compared.
            stdout = separate if self._keeps_stdout else output
            try:
                process = await trio.lowlevel.open_process(
                    words, stdin=subprocess.DEVNULL, stdout=stdout, stderr=output, **IN_NEW_GROUP
                )
            except OSError as error:
                raise OptionError(f"{words[0]}: {error.strerror}") from None
            try:
                with trio.move_on_after(seconds) as limit:
                    await process.wait()
            finally:
                kill_group(process)
                with trio.CancelScope(shield=True):
                    await process.wait()
            await _until_disconnected(cluster)
            exit_code = None if limit.cancelled_caught else process.returncode
            separate.seek(0)
            printed = separate.read().decode("utf-8", "replace")
            return ClientResult(exit_code, printed[-_OUTPUT_BYTES:] + _end_of(output), printed)


class Function:
    """A function that gets a mock of several nodes. It fails by raising an error.

    A trio function runs in the trio run of the mock, any other in a thread. Only running an async function shows which
    library it needs, so its first run may raise `AsyncLibraryError`.
    """

    # Nearly all that a client does in Python is to wait.
    usual_jobs = 20
    most_waiting = 100

    def __init__(self, function: Callable[[Any], object]) -> None:
        self._function = function
        self._is_async = inspect.iscoroutinefunction(function)
        # Inside an asyncio loop, a first run in trio would leave the function's tasks in that blocked loop.
        self._in_trio = self._is_async and not is_asyncio_running()
        self._is_library_known = not self._is_async

    def cluster(self, plan: Plan, nursery: trio.Nursery) -> AnyCluster:
        """See `ClientUnderTest`."""
        if self._in_trio:
            return AsyncMockCluster(plan)
        return MockCluster(plan, trio.lowlevel.current_trio_token(), nursery)

    async def run(self, cluster: AnyCluster, seconds: float) -> ClientResult:
        """Call it. After a timeout its thread is abandoned."""
        result = await self._run_once(cluster, seconds)
        was_known, self._is_library_known = self._is_library_known, True
        needs_other = _NEEDS_ASYNCIO if self._in_trio else _NEEDS_TRIO
        if not was_known and needs_other.search(result.output):
            self._in_trio = not self._in_trio
            raise AsyncLibraryError
        return result

    async def _run_once(self, cluster: AnyCluster, seconds: float) -> ClientResult:
        with trio.move_on_after(seconds):
            if not self._in_trio:
                return await trio.to_thread.run_sync(
                    self._call, cluster, seconds, abandon_on_cancel=True, limiter=trio.CapacityLimiter(1)
                )
            try:
                value = await self._function(cluster)  # type: ignore[misc]
            except Exception as error:
                return _failed(error)
            return ClientResult(0, value=value)
        return ClientResult(None)

    def _call(self, cluster: AnyCluster, seconds: float) -> ClientResult:
        try:
            found: Any = self._function(cluster)
            if self._is_async:
                # The cancellation only ends the thread. It comes later than the timeout, which reports the hang.
                found = asyncio.run(asyncio.wait_for(found, seconds + 1))
        except BaseException as error:
            # pytest's outcomes do not derive from Exception.
            return _failed(error)
        if inspect.iscoroutine(found):
            found.close()
            return ClientResult(1, "pass the async function itself, not a function that calls it")
        return ClientResult(0, value=found)


def _failed(error: BaseException) -> ClientResult:
    return ClientResult(1, "".join(traceback.format_exception(error))[-_OUTPUT_BYTES:])


def _value(cluster: AsyncMockCluster, found: re.Match[str]) -> str:
    if found[2] is None:
        facts = cluster.cluster.ready_facts
        if found[1] not in facts:
            raise OptionError(f"{found[0]}: this file requires --tls auto")
        return str(facts[found[1]])
    # The voters at the start, since the command may run again after it removed one.
    beginning = cluster.cluster.plan.beginning
    image = None if beginning is None else beginning.image
    voters = {} if image is None else {voter.voter_id: voter for voter in image.quorum.recorded_voters}
    if int(found[2]) not in voters:
        raise OptionError(f"{found[0]}: the voters are {', '.join(map(str, voters)) or 'in no record'}")
    return uuid_to_text(voters[int(found[2])].directory_id)


async def _until_disconnected(cluster: AsyncMockCluster) -> None:
    """Return once the last request of a client that is gone was handled."""
    with trio.move_on_after(_CONNECTIONS_END_WITHIN_S):
        for node in cluster.cluster.nodes.values():
            await node.server.until_deserted()


def _end_of(output: IO[bytes]) -> str:
    output.seek(max(0, output.seek(0, os.SEEK_END) - _OUTPUT_BYTES))
    return output.read().decode("utf-8", "replace")
