"""One fault: which requests it matches, and how often it has triggered."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from itertools import count
from typing import TYPE_CHECKING, Any, Self

import trio

from kafkaproto.kraft.metadata.image import Image
from mockcontroller.exchange.received import ReceivedRequest
from mockcontroller.faults.failures import call_user_function
from mockcontroller.faults.patterns import TopicLookup, add_topic_names, find_batch, find_no_topic, matches
from mockcontroller.options.api_names import api_keys, is_metadata_write
from mockcontroller.options.fault_syntax import format_fault, parse_fault
from mockcontroller.options.faults import PARAMETERS

if TYPE_CHECKING:
    from mockcontroller.faults.stale_reads import DelayedReplica

_ids = count(1)


class Fault:
    """A fault with the parameters that ``options.faults`` defines.

    It lets the first ``skip`` matching requests pass, then triggers ``times`` times.
    """

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        """Create a fault from parameters that are already parsed. For user input, call `parse`."""
        self.id = next(_ids)
        """Unique within the process."""
        self.parameters = parameters
        """The parameters that were given, parsed."""
        self.hits = 0
        """How often it has triggered."""
        self.image: Image | None = None
        """With ``lag``: the metadata that matching requests see."""
        self.replica: DelayedReplica | None = None
        """With ``stale_read``: the metadata that brokers respond from."""
        self.pending_count = 0
        """With ``stale_read``: the writes in progress, which become hits if they change anything."""
        self.stale_count = 0
        """How many responses it has made stale."""
        self.find_topic: TopicLookup = find_no_topic
        """Lets a topic's name in a pattern match its id."""
        self.failure: str | None = None
        """Why its action first failed, if it did."""
        self.warning: str | None = None
        """Why it cannot reach some requests that it selects, or that its action has changed nothing."""
        self.removed = trio.Event()
        """Set when it is removed, which ends its delays and mutes."""
        self._match_count = 0
        self._api_key = api_keys().get(self["api"])
        self._released = trio.Event()
        self._release_callbacks: list[Callable[[], None]] = []
        self.on_hit: Callable[[], None] = lambda: None
        """Called when it triggers."""
        self.on_response: Callable[[], None] = lambda: None
        """Called when a request that triggered it has been handled, before the response is sent."""
        self.on_end: Callable[[], None] = lambda: None
        """Called when it is removed."""
        self.on_failure: Callable[[], None] = lambda: None
        """Called when its action first fails."""

    @classmethod
    def parse(cls, spec: str | Mapping[str, object]) -> Self:
        """Parse a fault from a string, or from a mapping of parameters as in JSON.

        Raises `OptionError`, a ValueError, for an invalid parameter.
        """
        return cls(parse_fault(spec))

    def __getitem__(self, word: str) -> Any:
        """Return the value of a parameter, or its default."""
        return self.parameters.get(word, PARAMETERS[word].default)

    def __str__(self) -> str:
        return format_fault(self.parameters)

    def __repr__(self) -> str:
        return f"<Fault {self.id}: {self}, hits={self.hits}>"

    def count(self, request: ReceivedRequest) -> bool:
        """Count the request if it matches, and return whether the fault is due to trigger."""
        return self.matches(request) and self.count_match()

    def count_match(self) -> bool:
        """Count a matching request, and return whether the fault is due to trigger."""
        self._match_count += 1
        if self._match_count <= self["skip"]:
            return False
        return not self.is_exhausted

    @property
    def is_exhausted(self) -> bool:
        """Whether it has triggered as often as it may."""
        return self["times"] is not None and self.hits + self.pending_count >= self["times"]

    @property
    def must_trigger(self) -> bool:
        """Whether a test fails without a hit. A ``stale_read`` of all writes is for whole suites, which also read."""
        follows_all_writes = self.parameters.keys() <= {"stale_read", "times", "node"} and self["times"] is None
        return not self["optional"] and not follows_all_writes

    def hit(self) -> None:
        """Record that it triggered."""
        self.hits += 1
        self.on_hit()

    def fail(self, reason: str) -> None:
        """Record that the client did not get the intended response."""
        if self.failure is None:
            self.failure = reason
            self.on_failure()

    async def wait_until_released(self) -> None:
        """Return once `release` was called."""
        await self._released.wait()

    def call_at_release(self, callback: Callable[[], None]) -> None:
        """Call the function when the fault is released, or now if it has been."""
        if self._released.is_set():
            callback()
        else:
            self._release_callbacks.append(callback)

    def release(self) -> None:
        """Release the requests that it holds, and stop holding later ones."""
        self._released.set()
        self.image = None
        self.replica = None
        while self._release_callbacks:
            callback = self._release_callbacks.pop()
            callback()

    def remove(self) -> None:
        """Remove the fault, release the requests that it holds or delays, and unmute its connections."""
        self.removed.set()
        self.release()
        self.on_end()

    def matches(self, request: ReceivedRequest) -> bool:
        """Whether the parameters that select requests accept this one."""
        parameters = self.parameters
        if not self.matches_header(request):
            return False
        if "where" in parameters and not self._satisfies(request, parameters["where"]):
            return False
        if "item" in parameters and find_batch(self._build_form(request), parameters["item"]) is None:
            return False
        if "stale_read" in parameters:
            return is_metadata_write(request.api) and not self._released.is_set()
        if "lag" in parameters:
            # Only a broker responds from a replica of the metadata, and a release lets it catch up.
            return request.listener == "broker" and not self._released.is_set()
        return True

    def matches_header(self, request: ReceivedRequest) -> bool:
        """Whether the API, version, client and node match. A parameter that was not given matches any request."""
        parameters = self.parameters
        return (
            self._api_key in (None, request.api_key)
            and parameters.get("version", request.api_version) == request.api_version
            and parameters.get("client_id", request.client_id) == request.client_id
            and parameters.get("principal", request.principal) == request.principal
            # With stale_read, the node is the one that lags, and not the one that gets the write.
            and ("stale_read" in parameters or self["node"] in (None, request.node_id))
        )

    def _satisfies(
        self, request: ReceivedRequest, where: Mapping[str, object] | Callable[[ReceivedRequest], object]
    ) -> bool:
        if callable(where):
            return bool(call_user_function(where, request))
        return matches(self._build_form(request), where)

    def _build_form(self, request: ReceivedRequest) -> Any:
        """Return the request's body as JSON, with topic names added so that a pattern need not know topic ids."""
        return add_topic_names(request.json, self.find_topic)
