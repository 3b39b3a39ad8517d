"""The client under test: a command or a function that runs against a cluster."""

from __future__ import annotations

import asyncio
import inspect
import os
import re
import traceback
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol

import trio

from everyfault.process.client_process import ClientProcess, decode_tail
from everyfault.process.client_result import ClientResult
from everyfault.process.placeholders import select_run_placeholders
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import is_asyncio_running
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.trio_bridge import TrioBridge
from mockcontroller.embedded.cluster import AsyncMockCluster, MockCluster
from mockcontroller.options.table import suggest_name

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan

AnyCluster = AsyncMockCluster | MockCluster

ADDRESSES = ("bootstrap_controller", "bootstrap_server")
"""The names of the placeholders that stand for an address of the cluster."""
_PLACEHOLDER = re.compile(
    r"\{(?P<name>bootstrap_controller|bootstrap_server|client_properties|directory:(?P<voter_id>\d+))\}"
)
_POSSIBLE_PLACEHOLDER = re.compile(r"(?<!\$)\{((?i:boo)[\w.-]+)\}")

_DISCONNECT_TIMEOUT_S = 1.0

# The errors of an async function that runs in the wrong library.
_NEEDS_ASYNCIO = re.compile("no (running|current) event loop|unrecognized yield message")
_NEEDS_TRIO = re.compile("must be called from async context|Task got bad yield|requires trio; with asyncio")


class AsyncLibraryError(Exception):
    """An async function was run in trio but needs asyncio, or the reverse. The caller retries on a new cluster."""


class ClientUnderTest(Protocol):
    """A client that can be run repeatedly, each time against a new cluster."""

    @property
    def usual_jobs(self) -> int:
        """The default number of runs that may be busy at once."""
        ...

    @property
    def most_waiting(self) -> int:
        """The number of additional runs that may be in progress while they are idle, such as during a retry backoff."""
        ...

    def cluster(self, plan: Plan, nursery: trio.Nursery) -> AnyCluster:
        """Create the kind of cluster handle that the client needs, without starting it."""
        ...

    async def run(self, cluster: Any, seconds: float, *, keeps_stdout: bool = False) -> ClientResult:
        """Run the client once against the cluster, with a timeout of ``seconds``.

        With ``keeps_stdout``, a command's standard output is the ``value`` of the result. Its lines then lose their
        order among those of standard error.
        """
        ...


class Command:
    """A command, whose placeholders are replaced by the cluster's addresses before each run."""

    usual_jobs = os.cpu_count() or 1
    # An idle process needs no CPU, but it still takes memory.
    most_waiting = 6 * usual_jobs

    def __init__(self, words: Sequence[str], *, needs_address: bool = True) -> None:
        """Store the command's arguments.

        Raises `OptionError` if ``needs_address`` is true and no argument has a placeholder for the cluster's address.
        """
        self.words = words
        placeholders = {match["name"] for argument in words for match in _PLACEHOLDER.finditer(argument)}
        if needs_address and placeholders.isdisjoint(ADDRESSES):
            self.reject_misspelled_address()
            raise OptionError(
                "the command must contain {bootstrap_controller} or {bootstrap_server}; otherwise it would run "
                "repeatedly against some other cluster; with --service or --real-brokers before the two dashes, "
                "--broker-listen can give its fixed address"
            )
        if not words:
            raise OptionError("the command is empty")
        self.wants_broker = "bootstrap_server" in placeholders
        self.run_placeholders = {
            placeholder for word in words for placeholder in select_run_placeholders(word).findall(word)
        }

    def reject_misspelled_address(self) -> None:
        """Raise `OptionError` if the command seems to misspell an address placeholder, as in ``{bootstrap_servers}``.

        Use this method only for a command that lacks the placeholder that it needs.
        """
        for name in _POSSIBLE_PLACEHOLDER.findall(" ".join(self.words)):
            if name not in ADDRESSES and (suggestion := suggest_name(name, ADDRESSES)):
                raise OptionError(f"unknown placeholder {{{name}}}{suggestion}")

    def cluster(self, plan: Plan, _: trio.Nursery) -> AsyncMockCluster:
        """Create a cluster in this trio run, without starting it."""
        return AsyncMockCluster(plan)

    async def run(self, cluster: AsyncMockCluster, seconds: float, *, keeps_stdout: bool = False) -> ClientResult:
        """Run the command in its own process group, and kill the rest of that group when the command exits.

        Raises `OptionError` if the command cannot start.
        """
        result = await ClientProcess(seconds).run(self.resolve(cluster), keeps_stdout=keeps_stdout)
        await _wait_until_disconnected(cluster)
        return result

    def resolve(self, cluster: AsyncMockCluster) -> list[str]:
        """Return the command's arguments, with each placeholder replaced by its value for the given cluster."""
        resolve = partial(_resolve_placeholder, cluster)
        return [_PLACEHOLDER.sub(resolve, argument) for argument in self.words]


class Function:
    """A Python function as the client under test. The function gets the mock cluster, and fails by raising an error.

    A trio function runs in the same trio event loop as the mock. Any other function runs in a thread. Only running an
    async function shows whether it needs trio or asyncio, so its first run may raise `AsyncLibraryError`.
    """

    # A Python client mostly waits for I/O and needs no process, so many can run at once.
    usual_jobs = 20
    most_waiting = 100

    def __init__(self, function: Callable[[Any], object]) -> None:
        self._function = function
        self._is_async = inspect.iscoroutinefunction(function)
        # Inside an asyncio loop, a first run in trio would leave the function's tasks in that blocked loop.
        self._in_trio = self._is_async and not is_asyncio_running()
        self._is_library_known = not self._is_async

    def cluster(self, plan: Plan, nursery: trio.Nursery) -> AnyCluster:
        """Create an async handle for a trio function, and a blocking one for any other."""
        if self._in_trio:
            return AsyncMockCluster(plan)
        return MockCluster(plan, TrioBridge(nursery))

    async def run(self, cluster: AnyCluster, seconds: float, *, keeps_stdout: bool = False) -> ClientResult:
        """Call the function. After a timeout its thread is abandoned."""
        result = await self._run_once(cluster, seconds)
        was_known = self._is_library_known
        self._is_library_known = True
        wrong_library_pattern = _NEEDS_ASYNCIO if self._in_trio else _NEEDS_TRIO
        if not was_known and wrong_library_pattern.search(result.output):
            self._in_trio = not self._in_trio
            raise AsyncLibraryError
        return result

    async def _run_once(self, cluster: AnyCluster, seconds: float) -> ClientResult:
        with trio.move_on_after(seconds):
            if not self._in_trio:
                # Each thread gets its own limiter, since abandoned threads would use up trio's default limiter.
                return await trio.to_thread.run_sync(
                    self._call_in_thread, cluster, seconds, abandon_on_cancel=True, limiter=trio.CapacityLimiter(1)
                )
            try:
                value = await self._function(cluster)  # type: ignore[misc]
            except Exception as error:
                return _describe_failure(error)
            return ClientResult(exit=0, value=value)
        return ClientResult(exit=None)

    def _call_in_thread(self, cluster: AnyCluster, seconds: float) -> ClientResult:
        try:
            value: Any = self._function(cluster)
            if self._is_async:
                # This asyncio timeout serves only to end the thread. It expires after the timeout in _run_once, which
                # is the one that reports the hang.
                value = asyncio.run(asyncio.wait_for(value, seconds + 1))
        except BaseException as error:
            # pytest's outcomes do not derive from Exception.
            return _describe_failure(error)
        if inspect.iscoroutine(value):
            value.close()
            return ClientResult(exit=1, output="pass the async function itself, not a function that calls it")
        return ClientResult(exit=0, value=value)


def _describe_failure(error: BaseException) -> ClientResult:
    stack_trace = "".join(traceback.format_exception(error))
    return ClientResult(exit=1, output=decode_tail(stack_trace.encode("utf-8", "backslashreplace")))


def _resolve_placeholder(cluster: AsyncMockCluster, match: re.Match[str]) -> str:
    placeholder = match[0]
    if match["voter_id"] is None:
        facts = cluster.cluster.ready_facts
        if match["name"] not in facts:
            raise OptionError(f"{placeholder}: this file requires --tls auto")
        return str(facts[match["name"]])
    voter_id = int(match["voter_id"])
    directory_ids = _list_initial_directory_ids(cluster.cluster.plan)
    if voter_id not in directory_ids:
        voters = ", ".join(map(str, directory_ids)) or "not in the metadata log"
        raise OptionError(f"{placeholder}: the voters are {voters}")
    return directory_ids[voter_id]


def _list_initial_directory_ids(plan: Plan) -> dict[int, str]:
    """Return the directory id that each voter had when the cluster started, by voter id.

    The current voters are not used, since the command may run again after it has removed a voter.
    """
    image = None if plan.beginning is None else plan.beginning.raft.image
    if image is None:
        return {}
    return {voter.voter_id: uuid_to_text(voter.directory_id) for voter in image.quorum.recorded_voters}


async def _wait_until_disconnected(cluster: AsyncMockCluster) -> None:
    """Wait briefly until the nodes have closed all connections of an exited client, and so handled its last request."""
    with trio.move_on_after(_DISCONNECT_TIMEOUT_S):
        for node in cluster.cluster.nodes.values():
            await node.server.wait_until_disconnected()
