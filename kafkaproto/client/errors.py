"""The client's errors. Each keeps its data as attributes and builds its message from them."""

from __future__ import annotations

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

TIMED_OUT = "timed out"
"""The ``reason`` of a `ConnectionLostError` whose response did not arrive in time."""
_RETRIABLE_CODES = frozenset(code for code in ErrorCode if code.retriable)


class ClientError(KafkaProtoError):
    """Base class of all client errors."""

    outcome_unknown = False
    """Whether the call may have made its change: a response was lost, or the leader resigned or timed out."""
    note = ""
    """A hint, such as which node the failed address belongs to, and how to reach that node."""

    def _describe(self) -> str:
        """Return the message without the note and the warning about the outcome. Subclasses override this."""
        return super().__str__()

    def __str__(self) -> str:
        text = self._describe()
        if self.note:
            text = f"{text.rstrip('. ')}; {self.note}"
        if self.outcome_unknown:
            text = f"{text.rstrip('. ')}; the outcome is unknown: check whether the change was made"
        return text


class OutcomeUnknownError(ClientError):
    """A change may or may not have been made, and the state that would show it cannot be read."""

    outcome_unknown = True


class GuardError(ClientError):
    """A client-side safety check failed or could not be run. Nothing was written."""


class ConfigError(ClientError):
    """A setting or argument is invalid.

    ``option`` is its name. ``file`` is the file that it came from, and is empty for an argument.
    """

    def __init__(self, option: str, reason: str, file: str = "") -> None:
        self.option = option
        self.reason = reason
        self.file = file
        super().__init__(option, reason, file)

    def _describe(self) -> str:
        return ": ".join(part for part in (self.file, self.option, self.reason) if part)


class NodeUnreachableError(ClientError):
    """The client could not connect to ``address``, or could not send its request there in time."""

    def __init__(self, address: Address, reason: str) -> None:
        self.address = address
        self.reason = reason
        super().__init__(address, reason)

    def _describe(self) -> str:
        return f"can't reach {self.address}: {self.reason}"


class ConnectionClosedError(NodeUnreachableError):
    """Another task's failed call, or a reauthentication, closed the connection. No change was sent."""

    def __init__(self, address: Address) -> None:
        super().__init__(address, "the connection is closed")
        # ``pickle`` and ``copy`` call the constructor with ``args``.
        self.args = (address,)


class ConnectionLostError(NodeUnreachableError):
    """The connection ended or timed out before the response to ``api``. The request may have been executed."""

    def __init__(self, address: Address, api: str, reason: str) -> None:
        super().__init__(address, reason)
        self.api = api
        # ``pickle`` and ``copy`` call the constructor with ``args``.
        self.args = (address, api, reason)

    def _describe(self) -> str:
        return f"no response to {self.api} from {self.address}: {self.reason}"


class WrongNodeError(NodeUnreachableError):
    """The address belongs to the right cluster, but leads to a different node than the intended one."""

    def __init__(self, address: Address) -> None:
        super().__init__(address, "it leads to another node")
        # ``pickle`` and ``copy`` call the constructor with ``args``.
        self.args = (address,)

    def _describe(self) -> str:
        return f"{self.address} leads to another node of the cluster"


class ClusterIdError(ClientError):
    """The node at ``address`` belongs to another cluster, or its cluster id can't be verified.

    Nothing was changed at that node.
    """

    def __init__(self, address: Address, reason: str) -> None:
        self.address = address
        self.reason = reason
        super().__init__(address, reason)

    def _describe(self) -> str:
        return f"{self.address} {self.reason}"


class AuthenticationError(ClientError):
    """TLS or SASL failed. A retry won't fix it, unless ``is_outage`` is set.

    ``reason`` completes a sentence that begins with ``address``.
    """

    has_stale_credential = False
    """Whether the server rejected a cached token or ticket. The client then tries once more, with a new one."""
    is_outage = False
    """Whether the KDC or the OAuth provider is unavailable, although these settings have worked before."""

    def __init__(self, address: Address, reason: str) -> None:
        self.address = address
        self.reason = reason
        super().__init__(address, reason)

    def _describe(self) -> str:
        return f"{self.address} {self.reason}"


class SaslError(Exception):
    """The server's SASL message is invalid, or no token or ticket is available. The message contains no secret."""

    def __init__(self, *args: object, is_outage: bool = False) -> None:
        super().__init__(*args)
        self.is_outage = is_outage
        """Whether the KDC or the OAuth provider is unavailable, and so has rejected nothing."""


class NotReadyError(ClientError):
    """The node at ``address`` is still starting, reports no active controller, or does not list the intended node."""

    def __init__(self, address: Address, reason: str) -> None:
        self.address = address
        self.reason = reason
        super().__init__(address, reason)

    def _describe(self) -> str:
        return f"{self.reason}, says {self.address}"


class NoLeaderError(NotReadyError):
    """The node at ``address`` reports no active controller."""


class ThrottledError(NotReadyError):
    """The node at ``address`` throttles this client beyond the call's deadline. No change was sent."""


class ProtocolError(ClientError):
    """The node at ``address`` sent an invalid response."""

    api = ""
    """The API whose response could not be decoded, if that is the cause."""

    def __init__(self, address: Address, reason: str) -> None:
        self.address = address
        self.reason = reason
        super().__init__(address, reason)

    def _describe(self) -> str:
        return f"{self.address} sent an invalid Kafka response: {self.reason}"


class UnsupportedByServerError(ClientError):
    """The server at ``address`` supports no usable version of ``api``. Nothing was sent."""

    def __init__(self, address: Address, api: str, reason: str) -> None:
        self.address = address
        self.api = api
        self.reason = reason
        super().__init__(address, api, reason)

    def _describe(self) -> str:
        return f"{self.address} does not support {self.api}: {self.reason}"


class WrongRoleError(UnsupportedByServerError):
    """A bootstrap address leads to a controller instead of a broker, or the reverse. ``reason`` says which."""

    def _describe(self) -> str:
        return f"{self.address} is not usable: {self.reason}"


class AdminError(ClientError):
    """The server returned the error ``code``.

    ``server_message`` may be empty. ``after_lost_connection`` is true if an earlier attempt of the same call lost its
    response.
    """

    def __init__(self, api: str, code: int, server_message: str | None, address: Address) -> None:
        self.api = api
        self.code = code
        self.server_message = server_message or ""
        self.address = address
        self.after_lost_connection = False
        super().__init__(api, code, server_message, address)

    @property
    def name(self) -> str:
        """Kafka's name of the error code, as `error_name` returns it."""
        return error_name(self.code)

    @property
    def retriable(self) -> bool:
        """Whether a retry may succeed. An unknown error code is not retriable."""
        return self.code in _RETRIABLE_CODES

    def _describe(self) -> str:
        text = f"{self.name} ({self.code}) from {self.address}"
        if self.server_message:
            return f"{text}: {self.server_message}"
        return text


class DeadlineError(ClientError):
    """The call did not succeed within ``seconds``. ``last`` is the error of its last attempt."""

    def __init__(self, seconds: float, last: ClientError) -> None:
        self.seconds = seconds
        self.last = last
        super().__init__(seconds, last)

    def _describe(self) -> str:
        return f"{self.last} (gave up after {self.seconds:g} s)"


def error_name(code: int) -> str:
    """Return Kafka's name of an error code, such as ``UNKNOWN_SERVER_ERROR`` for -1.

    A code that the bundled release lacks is named ``ERROR_<code>``.
    """
    try:
        return ErrorCode(code).name
    except ValueError:
        return f"ERROR_{code}"
