"""The client side of PLAIN, SCRAM and OAUTHBEARER. No repr shows a secret."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Final, Protocol

from kafkaproto.client.argument_types import convert_fields
from kafkaproto.client.credential_cache import CredentialCache
from kafkaproto.client.errors import SaslError

Ask = Callable[[bytes], Awaitable[bytes]]
"""A function that sends one SASL message to the server, and returns the server's response.

It raises ``AuthenticationError`` if the server rejects the message.
"""

PASSWORD_MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
TOKEN_MECHANISM: Final = "OAUTHBEARER"
KERBEROS_MECHANISM: Final = "GSSAPI"

_OAUTH_HEADER = "n,,"
"""The GS2 header for no channel binding and no authorization identity."""
_OAUTH_SEPARATOR = "\1"


class SaslCredentials(Protocol):
    """Credentials for one mechanism, shared by all connections."""

    @property
    def mechanism(self) -> str:
        """The SASL mechanism name."""
        ...

    async def run(self, ask: Ask) -> None:
        """Authenticate a connection by exchanging messages through ``ask``.

        Raises ``SaslError``, and any error of ``ask``.
        """
        ...


@dataclass(frozen=True, slots=True)
class PasswordCredentials:
    """A user's name and password, for PLAIN or SCRAM.

    With SCRAM the password is never sent, and the server must prove that it holds the user's credential.
    """

    username: str
    password: str = field(repr=False)
    mechanism: str = "SCRAM-SHA-512"

    def __post_init__(self) -> None:
        convert_fields(PasswordCredentials, self)

    async def run(self, ask: Ask) -> None:
        """Authenticate a connection, as `SaslCredentials.run` describes."""
        if self.mechanism == "PLAIN":
            # The fields are separated by NUL. The first, the authorization identity, is empty (RFC 4616).
            await ask(f"\0{self.username}\0{self.password}".encode())
        else:
            await self._run_scram(ask)

    async def _run_scram(self, ask: Ask) -> None:
        from scramp import ScramClient, ScramException

        try:
            client = ScramClient([self.mechanism], self.username, password="")
            # Kafka does not apply SASLprep to the password, and the library skips it only for bytes.
            client.password = self.password.encode()

            server_first = await ask(client.get_client_first().encode())
            client.set_server_first(server_first.decode())
            server_final = await ask(client.get_client_final().encode())
            client.set_server_final(server_final.decode())
            return
        except ScramException as error:
            reason = str(error)
        except UnicodeDecodeError:
            reason = "it is not UTF-8"
        # Raised outside the handlers, so that the error with the server's raw message is not chained to this one.
        raise SaslError(f"its {self.mechanism} message is invalid: {reason}")


@dataclass(frozen=True, slots=True)
class TokenCredentials:
    """A bearer token, sent with the SASL ``extensions``.

    ``retrieve`` is called in a thread for each authentication, and may raise ``SaslError``.
    """

    retrieve: Callable[[], str] = field(repr=False)
    extensions: Mapping[str, str] = field(default_factory=dict, repr=False)
    deadline: float = field(default=float("inf"), repr=False)
    """The time on trio's clock until which one connection waits for ``retrieve``."""

    @property
    def mechanism(self) -> str:
        """The SASL mechanism name."""
        return TOKEN_MECHANISM

    async def run(self, ask: Ask) -> None:
        """Authenticate a connection, as `SaslCredentials.run` describes."""
        import trio

        try:
            with trio.fail_at(self.deadline):
                token = await trio.to_thread.run_sync(self.retrieve, abandon_on_cancel=True)
        except trio.TooSlowError:
            raise SaslError("the OAuth provider issued no token in time", is_outage=True) from None
        if isinstance(self.retrieve, CredentialCache):
            with self.retrieve.discard_if_rejected(token):
                await self._send_token(token, ask)
        else:
            await self._send_token(token, ask)

    async def _send_token(self, token: str, ask: Ask) -> None:
        pairs = [f"auth=Bearer {token}"]
        pairs.extend(f"{name}={value}" for name, value in self.extensions.items())
        # The message is a header and the pairs, each followed by a separator, and then one more separator (RFC 7628).
        fields = "".join(part + _OAUTH_SEPARATOR for part in (_OAUTH_HEADER, *pairs))
        rejection = await ask((fields + _OAUTH_SEPARATOR).encode())
        if rejection:
            # The server waits for this acknowledgement before it reports the failure.
            await ask(_OAUTH_SEPARATOR.encode())
            raise SaslError("it rejected the token")
