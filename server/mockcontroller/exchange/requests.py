"""A request as the controller gets it, and its answer.

Both are made for every request, so they have to be fast to make. Objects with slots take two thirds of the time of a
named tuple, and frozen ones three times as much as that.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.exchange.errors import summarize_errors

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from mockcontroller.options.listeners import ListenerKind


ANONYMOUS = "User:ANONYMOUS"
"""Everybody's principal on PLAINTEXT."""

_POLLING = frozenset({ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT, ApiKey.BROKER_HEARTBEAT})

RequestCheck = Callable[[Any], str | None]
"""Gets the body of a request. Returns the reason why it must not be handled, as one line for a log, or ``None``."""


class Client(NamedTuple):
    """Who sends the requests of a connection, and where they come in.

    * ``peer`` is the client as logs name it, and ``host`` its address in the form that ACLs have.
    * ``listener`` is the name of the listener, and ``kind`` says whether it serves as a controller's or as a broker's.
    * ``principal`` is a text like ``User:alice``. On PLAINTEXT everybody is ``User:ANONYMOUS``.
    * ``forwarded`` says that a broker asks for this client, which is connected to that.
    """

    peer: str
    host: str = ""
    listener: str = "CONTROLLER"
    principal: str = ANONYMOUS
    forwarded: bool = False
    kind: ListenerKind = "controller"


def format_api(key: int) -> str:
    """The name and number of an api, for people: ``METADATA (3)``, or ``api key 999`` if there is none."""
    try:
        return f"{ApiKey(key).name} ({key})"
    except ValueError:
        return f"API key {key}"


@dataclass(slots=True, eq=False)
class RequestContext:
    """A request and who sent it. It must not be changed.

    ``unsupported_version`` is true only for ApiVersions in a version outside the gate. The body is then an empty
    ApiVersionsRequest.
    """

    request: Request
    client: Client
    unsupported_version: bool = False

    @property
    def api_name(self) -> str:
        """The name in Kafka's definitions, like ``DescribeCluster``. That of key 94 depends on the node's
        definitions.
        """
        return self.request.body.NAME.removesuffix("Request")


@dataclass(slots=True, eq=False)
class Reply:
    """An answer: the body, the version to encode it in, and the records that were written for it.

    ``forwarded`` is the request that was inside of this one, with its own answer.
    """

    body: Message
    version: int
    records: tuple[Message, ...] = ()
    forwarded: tuple[RequestContext, Reply] | None = None

    def is_polling(self, api_key: int) -> bool:
        """Whether a node only asked what is new, as each does several times a second, and changed nothing by it."""
        return api_key in _POLLING and not self.records and self.outcome == "NONE"

    @property
    def outcome(self) -> str:
        """``NONE``, or the names of the body's errors, for a log."""
        return summarize_errors(self.body)


@dataclass(slots=True, eq=False)
class FaultyResponse(Reply):
    """An answer that doesn't reach the client as it was made, or is the last one that it gets.

    ``spoil`` gets the whole frame, and returns the bytes that are sent instead. ``reason`` says why the connection is
    closed after them. Without one it goes on, and for ``mute_s`` seconds nothing more is read from it.
    """

    spoil: Callable[[bytes], bytes] = bytes
    reason: str = ""
    mute_s: float = 0.0
