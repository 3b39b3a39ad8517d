"""AlterUserScramCredentials, key 51, version 0, both listeners. KIP-554, KIP-900.

Errors of one user, in this order:

1. UNSUPPORTED_VERSION (35) below metadata.version 11.
2. UNACCEPTABLE_CREDENTIAL (93) for an empty name.
3. UNSUPPORTED_SASL_MECHANISM (33).
4. RESOURCE_NOT_FOUND (91) for a credential to delete that isn't there.
5. UNACCEPTABLE_CREDENTIAL (93) for fewer than 4,096 or more than 16,384 iterations.

A duplicate user gets the error of its first entry, or DUPLICATE_RESOURCE (92).

The log has keys that are made from the salted password, not that itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial

from kafkaproto.messages import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    RemoveUserScramCredentialRecord,
    UserScramCredentialRecord,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.alter_user_scram_credentials_response import AlterUserScramCredentialsResult
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import SCRAM_LEVEL
from kafkaproto.protocol.scram import HASHES, ITERATIONS, ScramKeys
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.ALTER_USER_SCRAM_CREDENTIALS)
def alter_user_scram_credentials(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the valid deletions and upsertions."""
    request = context.request.body
    assert isinstance(request, AlterUserScramCredentialsRequest)
    wanted: Iterable[tuple[str, Callable[[], Message]]] = [
        *((deletion.name, partial(_deleted, node, deletion)) for deletion in request.deletions),
        *((upsertion.name, partial(_set, upsertion)) for upsertion in request.upsertions),
    ]
    results: dict[str, AlterUserScramCredentialsResult] = {}
    made: dict[str, Message] = {}
    for name, make in wanted:
        result = results.setdefault(name, AlterUserScramCredentialsResult(user=name, error_message=None))
        if result.error_code:
            continue
        try:
            _check(node, name, made.pop(name, None))
            made[name] = make()
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
    response, records = AlterUserScramCredentialsResponse(results=list(results.values())), made.values()
    return (
        ControllerResult.writes(response, data_batch(node, *records))
        if records
        else ControllerResult.nothing_to_write(response)
    )


def _check(node: NodeState, name: str, before: Message | None) -> None:
    if before is not None:
        raise ApiError(ErrorCode.DUPLICATE_RESOURCE, "duplicate user in the request")
    if not node.pending.features.at_least(SCRAM_LEVEL):
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION, f"SCRAM credentials require metadata.version {SCRAM_LEVEL}")
    if not name:
        raise ApiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, "the name is empty")


def _check_mechanism(mechanism: int) -> None:
    if mechanism not in HASHES:
        raise ApiError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, f"unknown SCRAM mechanism {mechanism}")


def _deleted(node: NodeState, deletion: ScramCredentialDeletion) -> Message:
    _check_mechanism(deletion.mechanism)
    record = RemoveUserScramCredentialRecord(name=deletion.name, mechanism=deletion.mechanism)
    if node.pending.credentials.key(record) not in node.pending.credentials:
        raise ApiError(ErrorCode.RESOURCE_NOT_FOUND, "the user has no such credential")
    return record


def _set(upsertion: ScramCredentialUpsertion) -> Message:
    _check_mechanism(upsertion.mechanism)
    if upsertion.iterations not in ITERATIONS:
        text = f"expected {ITERATIONS.start} to {ITERATIONS.stop - 1} iterations, got {upsertion.iterations}"
        raise ApiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, text)
    keys = ScramKeys.of_salted(upsertion.salted_password, upsertion.mechanism, upsertion.salt, upsertion.iterations)
    return UserScramCredentialRecord(name=upsertion.name, mechanism=upsertion.mechanism, **keys._asdict())
