"""The base of all mock handles: injecting faults and waiting, from another thread or in the mock's trio run.

Waiters do not poll. They wake at each request, commit, leader change and triggered fault.
"""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Generator
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Self, TypeVar, Unpack, overload

import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import find_running_loop
from kafkaproto.sets import SchemaSet
from mockcontroller.embedded.searches import RecordSearch, RequestSearch
from mockcontroller.node.cluster import Cluster

if TYPE_CHECKING:
    from mockcontroller.embedded.portal import Portal
    from mockcontroller.embedded.request_history import ReceivedRequests
    from mockcontroller.faults.fault import Fault
    from mockcontroller.faults.typed import FaultOptions
    from mockcontroller.node.base_cluster import BaseCluster

T = TypeVar("T")

TIMEOUT_S = 30.0
"""The default timeout: long enough for a Java client on a busy machine."""
REAL_NODES_TIMEOUT_S = 180.0
"""The default timeout with real nodes, where a wait may include the starts of several."""


class FaultNotTriggeredError(AssertionError):
    """A fault never triggered, so the test did not exercise what it was written for."""


class FaultFailedError(AssertionError):
    """A fault's action failed, or the fault caused an exception, so the client did not get the intended response."""


class _Expectation(NamedTuple):
    """The subject of a wait. ``find`` returns it once it exists, and a false value before that."""

    find: Callable[[], Any]
    describe_timeout: Callable[[], str]


class _Handle:
    """The base of the sync and async handles. ``node_id`` selects one node, or ``None`` all."""

    def __init__(self, cluster: BaseCluster, in_its_run: Portal, node_id: int | None = None) -> None:
        self._cluster = cluster
        self._portal = in_its_run
        self._selected_node_id = node_id

    @property
    def cluster(self) -> Cluster:
        """The running mock nodes. Use them only in their own trio run. Raises ``MockOnlyError`` for real nodes."""
        if isinstance(self._cluster, Cluster):
            return self._cluster
        from mockcontroller.options.mock_only import MockOnly

        raise MockOnly.INTERNALS.build_error()

    @property
    def backend(self) -> BaseCluster:
        """The running nodes, whether mock or real. Use them only in their own trio run."""
        return self._cluster

    @property
    def real_nodes(self) -> bool:
        """Whether the nodes are processes of Kafka."""
        return self._cluster.plan.real_nodes is not None

    @property
    def broker_session_timeout_ms(self) -> int:
        """The time without a heartbeat after which a broker is fenced."""
        value: int = self._cluster.plan.nodes[0].values["broker_session_timeout_ms"]
        return value

    @property
    def ca_file(self) -> str:
        """The path of the certificate to trust, in PEM. Raises LookupError without ``tls="auto"``."""
        return self._get_client_file("ca_file")

    @property
    def client_properties(self) -> str:
        """The path of client properties that authenticate as the first ``sasl_user``, for ``--command-config``."""
        return self._get_client_file("client_properties")

    def _get_client_file(self, name: str) -> str:
        path = self._cluster.client_files.get(name)
        if path is None:
            raise LookupError('the mock has no such file; start it with tls="auto"')
        return path

    @property
    def received(self) -> ReceivedRequests:
        """The requests that arrived."""
        raise NotImplementedError

    def check_faults(self) -> None:
        """Raise `FaultNotTriggeredError`, once per fault, if one that is not ``optional`` never triggered.

        If its action failed, raise `FaultFailedError`. Each test and each block of ``running`` ends with this check.
        """
        failed = self._portal(self._cluster.take_failed_faults)
        untriggered = self._portal(self._cluster.take_unmet_faults)
        if failed:
            error = FaultFailedError(f"the action failed in the fault {', and in '.join(failed)}")
            for fault in untriggered:
                error.add_note(f"no request triggered the fault {fault}")
            raise error
        if untriggered:
            raise FaultNotTriggeredError(
                f"no request triggered the fault {', nor '.join(untriggered)}; {self._summarize_requests()}"
            )

    def _inject_fault(self, api: str | int | None, parameters: FaultOptions) -> Fault:
        from mockcontroller.faults.fault import Fault
        from mockcontroller.options.fault_syntax import split_parameters

        positional_parameters = split_parameters(api) if isinstance(api, str) else {"api": api}
        node_filter = {} if self._selected_node_id is None else {"node": self._selected_node_id}
        fault = Fault.parse({**positional_parameters, **node_filter, **parameters})
        self._portal(lambda: self._cluster.faults.add(fault))
        return fault

    def _parse_expectation(self, target: str | int | Callable[[], object]) -> _Expectation:
        """Interpret the argument of ``wait_for``: a condition, an API or a record type."""
        if callable(target):
            return _Expectation(find=target, describe_timeout=lambda: "the condition did not become true")
        from mockcontroller.options.api_names import api_keys
        from mockcontroller.options.faults import PARAMETERS
        from mockcontroller.options.table import suggest_name

        keys = api_keys()
        if target in keys or not isinstance(target, str):
            api = PARAMETERS["api"].read(target)
            return _Expectation(
                find=RequestSearch(self.received, keys[api]).find,
                describe_timeout=lambda: f"no {api} arrived; {self._summarize_requests()}",
            )
        record_types = [name for name in SchemaSet.bundled().names if not name.endswith(("Request", "Response"))]
        if target not in record_types:
            suggestion = suggest_name(target, (*keys, *record_types))
            raise OptionError(f"{target} is neither an API nor a record type{suggestion}")
        find_record = RecordSearch(self._cluster, self.received, target).find
        return _Expectation(
            find=lambda: self._portal(find_record), describe_timeout=lambda: f"no {target} was committed"
        )

    def _choose_timeout(self, timeout: float | None) -> float:
        if timeout is not None:
            return timeout
        return REAL_NODES_TIMEOUT_S if self.real_nodes else TIMEOUT_S

    def _summarize_requests(self) -> str:
        # The list is copied, since the mock's thread may append to it.
        counts = Counter(request.api for request in list(self.received))
        summary = ", ".join(f"{api} ({count})" for api, count in counts.items())
        return f"received: {summary or 'nothing'}"


class _SyncHandle(_Handle):
    """The blocking methods, for code outside the mock's trio run."""

    def __await__(self) -> Generator[None, None, Self]:
        """Return the mock, which already runs, so that an asyncio test can await a factory as a trio test does."""
        yield from ()
        return self

    def fault(self, api: str | int | None = None, /, **parameters: Unpack[FaultOptions]) -> MockFault:
        """Inject a fault: ``fault("UnregisterController", error="NOT_CONTROLLER")``.

        ``mock-controller --help`` lists the parameters. An invalid one raises ``OptionError``, a ValueError.
        """
        return MockFault(self._inject_fault(api, parameters), self._portal, self._wait_until)

    @overload
    def wait_for(self, what: str | int, timeout: float | None = ...) -> Any: ...
    @overload
    def wait_for(self, what: Callable[[], T], timeout: float | None = ...) -> T: ...
    def wait_for(self, what: str | int | Callable[[], T], timeout: float | None = None) -> Any:
        """Wait for a request, a record or a state, and return it. Raises TimeoutError after ``timeout`` seconds.

        * An API name, such as ``"DescribeCluster"``, or an API key selects the first such request in `received`.
        * A record type, such as ``"UnregisterControllerRecord"``, selects the first such record that is committed.
        * A function describes a state: ``lambda: 9990 not in mock.registrations``. It is called again after each
          change, until it returns a true value.

        Requests and records from before the last `clear` don't count. The default timeout is 30 seconds, or 180 with
        ``real_nodes``.
        """
        expectation = self._parse_expectation(what)
        return self._wait_until(expectation.find, expectation.describe_timeout, timeout)

    def _wait_until(
        self, find: Callable[[], T | None], describe_timeout: Callable[[], str], timeout: float | None
    ) -> T:
        timeout = self._choose_timeout(timeout)
        deadline = time.monotonic() + timeout
        while True:
            changed = threading.Event()
            self._portal(partial(self._cluster.changes.call_at_next, changed.set))
            result = find()
            if result:
                return result
            remaining_s = deadline - time.monotonic()
            if remaining_s <= 0 or not changed.wait(remaining_s):
                # A blocked loop is reported only now: it is harmless if the client is another thread or process.
                raise TimeoutError(f"{describe_timeout()} (after {timeout:g} s){_describe_blocked_loop()}")


def _describe_blocked_loop() -> str:
    """Return a hint for a timeout message, if the wait has blocked an event loop in which the client may run."""
    library = find_running_loop()
    if library is None:
        return ""
    to_thread = "asyncio.to_thread" if library == "asyncio" else "trio.to_thread.run_sync"
    return f"; this call blocked the {library} event loop, so pass the method to `await {to_thread}(...)`"


class _AsyncHandle(_Handle):
    """The async methods, for code in the mock's trio run."""

    def fault(self, api: str | int | None = None, /, **parameters: Unpack[FaultOptions]) -> AsyncMockFault:
        """Inject a fault. See `MockController.fault`."""
        return AsyncMockFault(self._inject_fault(api, parameters), self._portal, self._wait_until)

    @overload
    async def wait_for(self, what: str | int, timeout: float | None = ...) -> Any: ...
    @overload
    async def wait_for(self, what: Callable[[], T], timeout: float | None = ...) -> T: ...
    async def wait_for(self, what: str | int | Callable[[], T], timeout: float | None = None) -> Any:
        """Wait for a request, a record or a state, and return it. See `MockController.wait_for`."""
        expectation = self._parse_expectation(what)
        return await self._wait_until(expectation.find, expectation.describe_timeout, timeout)

    async def _wait_until(
        self, find: Callable[[], T | None], describe_timeout: Callable[[], str], timeout: float | None
    ) -> T:
        timeout = self._choose_timeout(timeout)
        deadline = trio.current_time() + timeout
        while True:
            changed = trio.Event()
            self._cluster.changes.call_at_next(changed.set)
            result = find()
            if result:
                return result
            with trio.move_on_at(deadline) as timeout_scope:
                await changed.wait()
            if timeout_scope.cancelled_caught:
                raise TimeoutError(f"{describe_timeout()} (after {timeout:g} s)")


class _FaultHandle:
    """The base of the sync and async handles of an injected fault."""

    def __init__(self, fault: Fault, portal: Portal) -> None:
        self._fault = fault
        self._portal = portal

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
        """Why it cannot reach some requests that it selects, or that its action has changed nothing; or ``None``."""
        return self._fault.warning

    def release(self) -> None:
        """Release the requests that it holds, and stop holding later ones."""
        self._portal(self._fault.release)

    def remove(self) -> None:
        """Remove the fault, release the requests that it holds or delays, and unmute its connections."""
        self._portal(self._fault.remove)

    def _build_hit_condition(self, hits: int) -> Callable[[], bool]:
        return lambda: self._fault.hits >= hits

    def _describe_hits(self) -> str:
        return f"{self._fault.hits} requests triggered the fault {self._fault}"


class MockFault(_FaultHandle):
    """The handle of an injected fault, for code outside the mock's trio run."""

    def __init__(self, fault: Fault, in_its_run: Portal, until: Callable[..., object]) -> None:
        super().__init__(fault, in_its_run)
        self._wait_until = until

    def wait(self, timeout: float | None = None, *, hits: int = 1) -> None:
        """Return once it has triggered that many times. Raises TimeoutError after ``timeout`` seconds."""
        self._wait_until(self._build_hit_condition(hits), self._describe_hits, timeout)


class AsyncMockFault(_FaultHandle):
    """The handle of an injected fault, for code in the mock's trio run."""

    def __init__(self, fault: Fault, in_its_run: Portal, until: Callable[..., Awaitable[object]]) -> None:
        super().__init__(fault, in_its_run)
        self._wait_until = until

    async def wait(self, timeout: float | None = None, *, hits: int = 1) -> None:
        """Return once it has triggered that many times. Raises TimeoutError after ``timeout`` seconds."""
        await self._wait_until(self._build_hit_condition(hits), self._describe_hits, timeout)
