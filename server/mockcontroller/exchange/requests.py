"""A request as the controller receives it, and its response.

`RequestContext` and `Reply` are created for every request, so they are mutable dataclasses with slots. Creating one
takes two thirds of the time of a named tuple, and a third of the time of a frozen dataclass.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.exchange.error_summary import summarize_errors
from mockcontroller.options.table import default_of

if TYPE_CHECKING:
    import trio

    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from mockcontroller.options.listener_config import ListenerKind

POLLING_APIS = frozenset({ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT, ApiKey.BROKER_HEARTBEAT})
"""The APIs that nodes call periodically, even when nothing changes."""
SASL_APIS = frozenset({ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE})
PRE_AUTHENTICATION_APIS = SASL_APIS | {ApiKey.API_VERSIONS}
"""A SASL listener serves only these until its client has authenticated."""

RequestCheck = Callable[[Any], str | None]
"""A check of a request body. It returns a one-line reason for the log if the request is rejected, or else ``None``."""


class Client(NamedTuple):
    """The client of a connection, and its listener.

    * ``peer`` identifies the client in logs, and ``host`` is its address in the form that ACLs use.
    * ``listener`` is the listener's name, and ``kind`` is controller or broker.
    * ``principal`` is a string such as ``User:alice``, or ``User:ANONYMOUS`` on PLAINTEXT.
    * ``forwarded`` is set if a broker sent the request on the client's behalf.
    * ``proxied`` is set if the listener is a proxy in front of a real broker.
    * ``max_response_bytes`` is the listener's limit on a response.
    """

    peer: str
    host: str = ""
    listener: str = "CONTROLLER"
    principal: str = ANONYMOUS
    forwarded: bool = False
    kind: ListenerKind = "controller"
    proxied: bool = False
    max_response_bytes: int = default_of("max_response_bytes")


def format_api(key: int) -> str:
    """Format an API's name and key as ``METADATA (3)``, or as ``API key 999`` if the key is unknown."""
    try:
        return f"{ApiKey(key).name} ({key})"
    except ValueError:
        return f"API key {key}"


@dataclass(slots=True, eq=False)
class RequestContext:
    """A request and its client. Only ``on_response`` and ``on_fault`` may be changed after creation.

    ``unsupported_version`` is true only for ApiVersions in an unsupported version. The body is then an empty
    ApiVersionsRequest.
    """

    request: Request
    client: Client
    unsupported_version: bool = False
    stale_image: Any = None
    """The metadata image to read instead of the committed one, if a fault makes the node lag.

    It is an ``Image``, which this package may not import.
    """
    on_response: Callable[[Reply | None], None] | None = None
    """An observer may set this to get the response, or ``None`` if the connection ends without one."""
    on_fault: Callable[[str], None] | None = None
    """An observer may set this to get the text of a fault that hits the request."""

    def report_fault(self, fault: object) -> None:
        """Pass the text of a fault that hits the request to the observer, if there is one."""
        if self.on_fault is not None:
            self.on_fault(str(fault))

    @property
    def api_name(self) -> str:
        """The API's name in the node's message definitions, such as ``DescribeCluster``."""
        return self.request.body.NAME.removesuffix("Request")


@dataclass(slots=True, eq=False)
class Reply:
    """A response: the body, the version to encode it in, and the records that were written for it.

    ``forwarded`` is the inner request of an Envelope, with its response.
    """

    body: Message
    version: int
    records: tuple[Message, ...] = ()
    forwarded: tuple[RequestContext, Reply] | None = None
    _outcome: str = field(default="", init=False, repr=False)

    def is_polling(self, api_key: int) -> bool:
        """Return whether this is the response to a routine fetch or heartbeat that changed nothing."""
        return api_key in POLLING_APIS and not self.records and self.outcome == "NONE"

    @property
    def outcome(self) -> str:
        """The names of the body's errors, or ``NONE``. It is computed once for the log and the request history."""
        if not self._outcome:
            self._outcome = summarize_errors(self.body)
        return self._outcome


@dataclass(slots=True, eq=False)
class NoResponse(Reply):
    """The result of a Produce request with acks=0. Its empty body is only for the log."""


@dataclass(slots=True, eq=False)
class FaultyResponse(Reply):
    """A response that is altered on the wire, or after which the connection closes.

    ``spoil`` maps the frame to the bytes that are sent. With a ``reason`` the connection is then closed; otherwise it
    is muted for ``mute_s`` seconds, or until ``unmuted`` is set.
    """

    spoil: Callable[[bytes], bytes] = bytes
    reason: str = ""
    mute_s: float = 0.0
    unmuted: trio.Event | None = None
