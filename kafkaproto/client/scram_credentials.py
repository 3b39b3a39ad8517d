"""Calls that describe and alter users' SCRAM credentials (KIP-554). Passwords are salted before they are sent."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from kafkaproto.client.connection import check
from kafkaproto.client.errors import ConfigError
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.verification import Verifier, send_and_verify, wait_for_change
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

_MECHANISM_NAMES = {number: name for name, number in MECHANISMS.items()}


async def describe_scram_credentials(router: RequestRouter, user: str | None = None) -> Mapping[str, Mapping[str, int]]:
    """Return the iteration count of each credential, by user and mechanism."""
    return await router.call_with_retries(partial(_read_credentials, router, user))


async def set_scram_credential(
    router: RequestRouter, user: str, mechanism: str, password: str, *, iterations: int = 4096
) -> None:
    """Create or replace a credential."""
    mechanism_type = _parse_mechanism(mechanism)
    if iterations not in ITERATIONS:
        raise ConfigError(mechanism, f"iterations must be from {ITERATIONS[0]} to {ITERATIONS[-1]}")
    if not password:
        raise ConfigError(mechanism, "the password is empty")

    salt, salted_password = salt_password(password, mechanism_type, iterations)
    upsertion = ScramCredentialUpsertion(
        name=user, mechanism=mechanism_type, iterations=iterations, salt=salt, salted_password=salted_password
    )
    request = AlterUserScramCredentialsRequest(upsertions=[upsertion])
    send = partial(router.send, request, AlterUserScramCredentialsResponse, results_field="results")
    await router.call_with_retries(send, writes="AlterUserScramCredentials")


async def delete_scram_credential(router: RequestRouter, user: str, mechanism: str) -> None:
    """Delete a credential."""

    async def is_deleted() -> bool:
        credentials = await describe_scram_credentials(router, user)
        return mechanism not in credentials.get(user, {})

    async def observe(deadline: float) -> Verifier | None:
        credentials = await _read_credentials(router, user, deadline)
        if mechanism not in credentials.get(user, {}):
            return None
        return partial(wait_for_change, is_deleted)

    deletion = ScramCredentialDeletion(name=user, mechanism=_parse_mechanism(mechanism))
    request = AlterUserScramCredentialsRequest(deletions=[deletion])
    await send_and_verify(
        router,
        request,
        AlterUserScramCredentialsResponse,
        ErrorCode.RESOURCE_NOT_FOUND,
        observe,
        results_field="results",
    )


async def _read_credentials(router: RequestRouter, user: str | None, deadline: float) -> dict[str, dict[str, int]]:
    connection = await router.connect_for_writing(deadline)
    users = None if user is None else [UserName(name=user)]
    request = DescribeUserScramCredentialsRequest(users=users)
    response = await connection.read(request, DescribeUserScramCredentialsResponse, deadline)
    check("DescribeUserScramCredentials", response.error_code, response.error_message, connection)

    credentials = {}
    for result in response.results:
        # A user without credentials is omitted instead of failing the call.
        if result.error_code == ErrorCode.RESOURCE_NOT_FOUND:
            continue
        check("DescribeUserScramCredentials", result.error_code, result.error_message, connection)
        credentials[result.user] = {
            _MECHANISM_NAMES.get(info.mechanism, "UNKNOWN"): info.iterations for info in result.credential_infos
        }
    return credentials


def _parse_mechanism(name: str) -> int:
    """Return the number that identifies a SCRAM mechanism on the wire."""
    if name not in MECHANISMS:
        raise ConfigError("mechanism", f"expected {' or '.join(MECHANISMS)}")
    return MECHANISMS[name]
