"""Logins by SASL: what a client says to show who it is.

``PasswordCredentials`` covers PLAIN and SCRAM, ``TokenCredentials`` OAUTHBEARER. No repr shows a secret.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Final, Protocol

Ask = Callable[[bytes], Awaitable[bytes]]
"""Sends bytes to the server, and returns its answer. Raises ``AuthenticationError`` if the server refuses."""

PASSWORD_MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
TOKEN_MECHANISM: Final = "OAUTHBEARER"


class SaslError(Exception):
    """The server's part of the login is wrong, or there is no token. The text has no secret."""


class SaslCredentials(Protocol):
    """A way to log in. One object serves all connections."""

    @property
    def mechanism(self) -> str:
        """SASL's name of it."""
        ...

    async def run(self, ask: Ask) -> None:
        """Log in on a connection. Raises ``SaslError``, and whatever ``ask`` raises."""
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
            # Kafka takes a password as it is. The library would put some signs in place of others.
            client.password = self.password.encode()
            client.set_server_first((await ask(client.get_client_first().encode())).decode())
            client.set_server_final((await ask(client.get_client_final().encode())).decode())
        except (ScramException, UnicodeDecodeError) as error:
            reason = str(error) if isinstance(error, ScramException) else "it is no text"
        else:
            return
        raise SaslError(f"its part of {self.mechanism} is wrong: {reason}")


@dataclass(frozen=True, slots=True)
class TokenCredentials:
    """A bearer token. ``retrieve`` returns one, and is called for each login, in a thread, since it may take a while.

    It may raise ``SaslError``. The server is also told the ``extensions``.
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
        refusal = await ask("\1".join(["n,,", *pairs, "", ""]).encode())
        if refusal:
            # The server waits for this byte before it says more.
            await ask(b"\1")
            raise SaslError("it refuses the token")
