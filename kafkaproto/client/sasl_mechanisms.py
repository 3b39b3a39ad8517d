"""The client side of PLAIN, SCRAM and OAUTHBEARER. No repr shows a secret."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Final, Protocol

Ask = Callable[[bytes], Awaitable[bytes]]
"""Sends bytes to the server, and returns its response. Raises ``AuthenticationError`` if the server rejects them."""

PASSWORD_MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
TOKEN_MECHANISM: Final = "OAUTHBEARER"


class SaslError(Exception):
    """The server's SASL message is invalid, or no token is available. The message has no secret."""


class SaslCredentials(Protocol):
    """Credentials for one mechanism, shared by all connections."""

    @property
    def mechanism(self) -> str:
        """The SASL mechanism name."""
        ...

    async def run(self, ask: Ask) -> None:
        """Authenticate a connection. Raises ``SaslError``, and whatever ``ask`` raises."""
        ...


@dataclass(frozen=True, slots=True)
class PasswordCredentials:
    """A user's name and password.

    With SCRAM, the password never leaves this side, and the server has to show that it knows it too.
    """

    username: str
    password: str = field(repr=False)
    mechanism: str = "SCRAM-SHA-512"

    async def run(self, ask: Ask) -> None:
        if self.mechanism == "PLAIN":
            await ask(f"\0{self.username}\0{self.password}".encode())
            return
        from scramp import ScramClient, ScramException

        try:
            client = ScramClient([self.mechanism], self.username, "")
            # Kafka does not apply SASLprep, which the library skips for bytes.
            client.password = self.password.encode()
            client.set_server_first((await ask(client.get_client_first().encode())).decode())
            client.set_server_final((await ask(client.get_client_final().encode())).decode())
        except (ScramException, UnicodeDecodeError) as error:
            reason = str(error) if isinstance(error, ScramException) else "it is not UTF-8"
        else:
            return
        raise SaslError(f"its {self.mechanism} message is invalid: {reason}")


@dataclass(frozen=True, slots=True)
class TokenCredentials:
    """A bearer token, sent with the SASL ``extensions``.

    ``retrieve`` is called in a thread for each authentication, and may raise ``SaslError``.
    """

    retrieve: Callable[[], str] = field(repr=False)
    extensions: Mapping[str, str] = field(default_factory=dict, repr=False)

    @property
    def mechanism(self) -> str:
        return TOKEN_MECHANISM

    async def run(self, ask: Ask) -> None:
        import trio

        token = await trio.to_thread.run_sync(self.retrieve, abandon_on_cancel=True)
        pairs = [f"auth=Bearer {token}", *(f"{name}={value}" for name, value in self.extensions.items())]
        rejection = await ask("\1".join(["n,,", *pairs, "", ""]).encode())
        if rejection:
            # The server waits for this byte before it says more.
            await ask(b"\1")
            raise SaslError("it rejected the token")
