"""Learns a client's principal from the SASL exchange that passes through the proxy.

The real broker authenticates the client. The proxy only needs the user's name, for the record of received requests, for
faults and for the log.
"""

from __future__ import annotations

import re

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.messages import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.scram import MECHANISMS as SCRAM_MECHANISMS

_SCRAM_ROUND_TRIPS = 2
_PLAIN_ROUND_TRIPS = 1

# These patterns capture the user name in the client's first token (RFC 5802 and RFC 4616).
_SCRAM_USER = re.compile(r"[^,]*,[^,]*,(?:m=[^,]*,)?n=([^,]*)")
_PLAIN_USER = re.compile(r"[^\0]*\0([^\0]*)")


class SaslObserver:
    """Follows the SASL exchange of one connection.

    ``principal`` and ``is_authenticated`` change once the broker has accepted the last token.
    """

    def __init__(self) -> None:
        self.principal = ANONYMOUS
        self.is_authenticated = False
        self._is_scram = False
        self._has_raw_tokens = False
        self._remaining_round_trips = 0
        self._user: str | None = None

    @property
    def expects_raw_token(self) -> bool:
        """Whether the next frame is a token without a request header, as it is after SaslHandshake v0."""
        return self._has_raw_tokens and self._remaining_round_trips > 0

    def observe_exchange(self, request: Request, response: Message) -> None:
        """Note a request and the broker's own response to it."""
        body = request.body
        if isinstance(response, SaslHandshakeResponse) and not response.error_code:
            assert isinstance(body, SaslHandshakeRequest)
            self._is_scram = body.mechanism in SCRAM_MECHANISMS
            self._has_raw_tokens = request.api_version == 0
            self._remaining_round_trips = _SCRAM_ROUND_TRIPS if self._is_scram else _PLAIN_ROUND_TRIPS
            self._user = None
        elif isinstance(response, SaslAuthenticateResponse) and not response.error_code:
            assert isinstance(body, SaslAuthenticateRequest)
            self.observe_accepted_token(body.auth_bytes)

    def observe_accepted_token(self, token: bytes) -> None:
        """Note a client's token that the broker has accepted."""
        if self._user is None:
            self._user = self._read_user(token.decode("utf-8", "replace"))
        self._remaining_round_trips -= 1
        if self._remaining_round_trips == 0:
            self.principal = f"User:{self._user}"
            self.is_authenticated = True

    def _read_user(self, first_token: str) -> str:
        pattern = _SCRAM_USER if self._is_scram else _PLAIN_USER
        match = pattern.match(first_token)
        if match is None:
            return ""

        user = match[1]
        if self._is_scram:
            # SCRAM escapes its separators (RFC 5802).
            return user.replace("=2C", ",").replace("=3D", "=")
        return user
