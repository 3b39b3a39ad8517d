"""Calls that describe and alter users' SCRAM credentials (KIP-554). Passwords are salted before they are sent."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from kafkaproto.client.arguments import diagnose_arguments
from kafkaproto.client.cluster import ClusterAdmin, Verifier
from kafkaproto.client.connection import check
from kafkaproto.client.errors import ConfigError
from kafkaproto.messages import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.describe_user_scram_credentials_request import UserName
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.scram import ITERATIONS, MECHANISMS, salt_password

_NAMES = {number: name for name, number in MECHANISMS.items()}


class ScramAdmin(ClusterAdmin):
    """An admin client that also has the calls about SCRAM credentials."""

    @diagnose_arguments
    async def describe_scram_credentials(self, user: str | None = None) -> Mapping[str, Mapping[str, int]]:
        """The iteration counts by user and mechanism, for one user or all. Needs bootstrap servers."""
        return await self._call(partial(self._read_credentials, user))

    @diagnose_arguments
    async def set_scram_credential(self, user: str, mechanism: str, password: str, *, iterations: int = 4096) -> None:
        """Create or replace a credential. ``mechanism`` is SCRAM-SHA-256 or SCRAM-SHA-512."""
        number = _mechanism_number(mechanism)
        if iterations not in ITERATIONS:
            raise ConfigError(mechanism, f"iterations must be from {ITERATIONS[0]} to {ITERATIONS[-1]}")
        if not password:
            raise ConfigError(mechanism, "the password is empty")
        salt, salted = salt_password(password, number, iterations)
        upsertion = ScramCredentialUpsertion(
            name=user, mechanism=number, iterations=iterations, salt=salt, salted_password=salted
        )
        request = AlterUserScramCredentialsRequest(upsertions=[upsertion])
        send = partial(self._send, request, AlterUserScramCredentialsResponse, results="results")
        await self._call(send, writes="AlterUserScramCredentials")

    @diagnose_arguments
    async def delete_scram_credential(self, user: str, mechanism: str) -> None:
        """Delete a credential. The error can be RESOURCE_NOT_FOUND."""

        async def is_deleted() -> bool:
            return mechanism not in (await self.describe_scram_credentials(user)).get(user, {})

        async def observe(deadline: float) -> Verifier | None:
            exists = mechanism in (await self._read_credentials(user, deadline)).get(user, {})
            return partial(self._eventually, is_deleted) if exists else None

        deletion = ScramCredentialDeletion(name=user, mechanism=_mechanism_number(mechanism))
        request = AlterUserScramCredentialsRequest(deletions=[deletion])
        rejection = ErrorCode.RESOURCE_NOT_FOUND
        await self._change(request, AlterUserScramCredentialsResponse, rejection, observe, results="results")

    async def _read_credentials(self, user: str | None, deadline: float) -> dict[str, dict[str, int]]:
        connection = await self._for_writing(deadline)
        request = DescribeUserScramCredentialsRequest(users=None if user is None else [UserName(name=user)])
        response = await connection.request(request, DescribeUserScramCredentialsResponse, deadline)
        check("DescribeUserScramCredentials", response.error_code, response.error_message, connection)
        credentials = {}
        for result in response.results:
            if result.error_code != ErrorCode.RESOURCE_NOT_FOUND:
                check("DescribeUserScramCredentials", result.error_code, result.error_message, connection)
                credentials[result.user] = {
                    _NAMES.get(info.mechanism, "UNKNOWN"): info.iterations for info in result.credential_infos
                }
        return credentials


def _mechanism_number(name: str) -> int:
    if name not in MECHANISMS:
        raise ConfigError("mechanism", f"expected {' or '.join(MECHANISMS)}")
    return MECHANISMS[name]
