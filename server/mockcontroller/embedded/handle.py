"""The base of all mock handles: injecting faults and waiting, from another thread or in the mock's trio run.

Waiters do not poll. They wake at each request, commit, leader change and triggered fault.
"""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Generator
from functools import partial
from typing import TYPE_CHECKING, Any, Self, TypeVar, Unpack, overload

import trio

from kafkaproto.event_loops import find_running_loop
from kafkaproto.sets import SchemaSet
from mockcontroller.options.table import OptionError

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from mockcontroller.embedded.portal import Portal
    from mockcontroller.embedded.request_history import ReceivedRequests
    from mockcontroller.faults.fault import Fault
    from mockcontroller.faults.typed import FaultOptions
    from mockcontroller.node.cluster import Cluster

T = TypeVar("T")

TIMEOUT_S = 30.0
"""The default timeout: long enough for a Java client on a busy machine."""


class FaultNotTriggeredError(AssertionError):
    """A fault never triggered, so the test did not exercise what it was written for."""


class FaultFailedError(AssertionError):
    """A fault triggered, but its action failed, so the client did not get the intended response."""


class _Handle:
    """Shared by the sync and async handles. ``node_id`` selects one node, or ``None`` all."""

    def __init__(self, cluster: Cluster, in_its_run: Portal, node_id: int | None = None) -> None:
        self._cluster = cluster
        self._in_its_run = in_its_run
        self._watched_id = node_id

    @property
    def cluster(self) -> Cluster:
        """The running cluster. Use it only in its own trio run."""
        return self._cluster

    @property
    def broker_session_timeout_ms(self) -> int:
        """The time without a heartbeat after which a broker is fenced."""
        value: int = self._cluster.plan.nodes[0].values["broker_session_timeout_ms"]
        return value

    @property
    def ca_file(self) -> str:
        """The path of the certificate to trust, in PEM. Raises LookupError without ``tls="auto"``."""
        return self._client_file("ca_file")

    @property
    def client_properties(self) -> str:
        """For ``--command-config``: the path of client properties that authenticate as the first ``sasl_user``."""
        return self._client_file("client_properties")

    def _client_file(self, name: str) -> str:
        found = self._cluster.client_files.get(name)
        if found is None:
            raise LookupError('the mock has no such file; start it with tls="auto"')
        return found

    @property
    def received(self) -> ReceivedRequests:
        """The requests that arrived."""
        raise NotImplementedError

    def check_faults(self) -> None:
        """Raise `FaultNotTriggeredError`, once per fault, if one that is not ``optional`` never triggered.

        If its action failed, raise `FaultFailedError`. Each test and each block of ``running`` ends with this check.
        """
        failed = self._in_its_run(self._cluster.take_failed_faults)
        untriggered = self._in_its_run(self._cluster.take_unmet_faults)
        if failed:
            error = FaultFailedError(f"the action failed in the fault {', and in '.join(failed)}")
            for fault in untriggered:
                error.add_note(f"no request triggered the fault {fault}")
            raise error
        if untriggered:
            raise FaultNotTriggeredError(
                f"no request triggered the fault {', nor '.join(untriggered)}; {self._arrived()}"
            )

    def _set_fault(self, api: str | int | None, words: FaultOptions) -> Fault:
        from mockcontroller.faults.fault import Fault
        from mockcontroller.options.fault_syntax import split_parameters

        given = split_parameters(api) if isinstance(api, str) else {"api": api}
        own = {} if self._watched_id is None else {"node": self._watched_id}
        fault = Fault.parse({**given, **own, **words})
        self._in_its_run(lambda: self._cluster.faults.add(fault))
        return fault

    def _awaited(self, what: str | int | Callable[[], T]) -> tuple[Callable[[], Any], Callable[[], str]]:
        """A function that finds it, and one that builds the timeout message."""
        if callable(what):
            return what, lambda: "the condition did not become true"
        from mockcontroller.options.api_names import api_keys
        from mockcontroller.options.faults import PARAMETERS
        from mockcontroller.options.table import suggest_name

        keys = api_keys()
        if what in keys or not isinstance(what, str):
            api = PARAMETERS["api"].read(what)
            return lambda: self.received.first(keys[api]), lambda: f"no {api} arrived; {self._arrived()}"
        records = [name for name in SchemaSet.bundled().names if not name.endswith(("Request", "Response"))]
        if what not in records:
            raise OptionError(f"{what} is neither an API nor a record type{suggest_name(what, (*keys, *records))}")
        return lambda: self._in_its_run(lambda: self._record(what)), lambda: f"no {what} was committed"

    def _record(self, name: str) -> Message | None:
        log, end_offset = self._cluster.raft.log, self._cluster.raft.high_watermark
        batches = log.between(max(self.received.records_since, log.start_offset), end_offset)
        return next(
            (record.message for batch in batches for record in batch.records if name == record.message.NAME), None
        )

    def _arrived(self) -> str:
        counts = Counter(request.api for request in list(self.received))
        return f"received: {', '.join(f'{api} ({count})' for api, count in counts.items()) or 'nothing'}"


class _SyncHandle(_Handle):
    """For code without trio."""

    def __await__(self) -> Generator[None, None, Self]:
        """Return the mock, which already runs, so that an asyncio test can await a factory as a trio test does."""
        yield from ()
        return self

    def fault(self, api: str | int | None = None, /, **words: Unpack[FaultOptions]) -> MockFault:
        """Inject a fault: ``fault("UnregisterController", error="NOT_CONTROLLER")``.

        ``mock-controller --help`` lists the parameters. An invalid one raises ``OptionError``, a ValueError.
        """
        return MockFault(self._set_fault(api, words), self._in_its_run, self._until)

    @overload
    def wait_for(self, what: str | int, timeout: float = ...) -> Any: ...
    @overload
    def wait_for(self, what: Callable[[], T], timeout: float = ...) -> T: ...
    def wait_for(self, what: str | int | Callable[[], T], timeout: float = TIMEOUT_S) -> Any:
        """Wait for a request, a record or a state, and return it. Raises TimeoutError after ``timeout`` seconds.

        * An API name, such as ``"DescribeCluster"``, or an API key selects the first such request in `received`.
        * The name of a record, as ``"UnregisterControllerRecord"``, is for one that is committed.
        * A function is for a state: ``lambda: 9990 not in mock.registrations``. It is called again whenever something
          changes, until it returns something that counts as true.

        Requests and records from before the last `clear` don't count.
        """
        return self._until(*self._awaited(what), timeout)

    def _until(self, find: Callable[[], T | None], missing: Callable[[], str], timeout: float) -> T:
        ends = time.monotonic() + timeout
        while True:
            changed = threading.Event()
            self._in_its_run(partial(self._cluster.changes.call_at_next, changed.set))
            found = find()
            if found:
                return found
            if not changed.wait(max(0.0, ends - time.monotonic())):
                # Only now, because blocking the loop is harmless if the client is another thread or process.
                raise TimeoutError(f"{missing()} (after {timeout:g} s){_describe_blocked_loop()}")


def _describe_blocked_loop() -> str:
    """The end of a timeout message, if the wait has blocked an event loop in which the client may run."""
    library = find_running_loop()
    if library is None:
        return ""
    to_thread = "asyncio.to_thread" if library == "asyncio" else "trio.to_thread.run_sync"
    return f"; this call blocked the {library} event loop, so pass the method to `await {to_thread}(...)`"


class _AsyncHandle(_Handle):
    """For code in the trio run of the mock."""

    def fault(self, api: str | int | None = None, /, **words: Unpack[FaultOptions]) -> AsyncMockFault:
        """See `MockController.fault`."""
        return AsyncMockFault(self._set_fault(api, words), self._in_its_run, self._until)

    @overload
    async def wait_for(self, what: str | int, timeout: float = ...) -> Any: ...
    @overload
    async def wait_for(self, what: Callable[[], T], timeout: float = ...) -> T: ...
    async def wait_for(self, what: str | int | Callable[[], T], timeout: float = TIMEOUT_S) -> Any:
        """See `MockController.wait_for`."""
        return await self._until(*self._awaited(what), timeout)

    async def _until(self, find: Callable[[], T | None], missing: Callable[[], str], timeout: float) -> T:
        ends = trio.current_time() + timeout
        while True:
            changed = trio.Event()
            self._cluster.changes.call_at_next(changed.set)
            found = find()
            if found:
                return found
            with trio.move_on_at(ends) as waiting:
                await changed.wait()
            if waiting.cancelled_caught:
                raise TimeoutError(f"{missing()} (after {timeout:g} s)")


class _AnyFault:
    def __init__(self, fault: Fault, in_its_run: Portal) -> None:
        self._fault = fault
        self._in_its_run = in_its_run

    def __repr__(self) -> str:
        return repr(self._fault)

    @property
    def id(self) -> int:
        """A unique id."""
        return self._fault.id

    @property
    def hits(self) -> int:
        """How often it has triggered."""
        return self._fault.hits

    @property
    def warning(self) -> str | None:
        """Why it cannot reach some requests that it selects, and the option that it needs; or ``None``."""
        return self._fault.warning

    def release(self) -> None:
        """Release the requests that it holds, and stop holding later ones."""
        self._in_its_run(self._fault.release)

    def remove(self) -> None:
        """Remove the fault, and release the requests that it holds."""
        self._in_its_run(self._fault.remove)

    def _has_met(self, hits: int) -> Callable[[], bool]:
        return lambda: self._fault.hits >= hits

    def _missing(self) -> str:
        return f"{self._fault.hits} requests triggered the fault {self._fault}"


class MockFault(_AnyFault):
    """A fault that was set for code without trio."""

    def __init__(self, fault: Fault, in_its_run: Portal, until: Callable[..., object]) -> None:
        super().__init__(fault, in_its_run)
        self._until = until

    def wait(self, timeout: float = TIMEOUT_S, *, hits: int = 1) -> None:
        """Return once it has triggered that many times. Raises TimeoutError after ``timeout`` seconds."""
        self._until(self._has_met(hits), self._missing, timeout)


class AsyncMockFault(_AnyFault):
    """A fault that was set in the trio run of the mock."""

    def __init__(self, fault: Fault, in_its_run: Portal, until: Callable[..., Awaitable[object]]) -> None:
        super().__init__(fault, in_its_run)
        self._until = until

    async def wait(self, timeout: float = TIMEOUT_S, *, hits: int = 1) -> None:
        """See `MockFault.wait`."""
        await self._until(self._has_met(hits), self._missing, timeout)
