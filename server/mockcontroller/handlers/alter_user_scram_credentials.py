"""AlterUserScramCredentials, key 51, version 0, both listeners. KIP-554, KIP-900.

Errors of one user, in this order:

1. UNSUPPORTED_VERSION (35) below metadata.version 11.
2. UNACCEPTABLE_CREDENTIAL (93) for an empty name.
3. UNSUPPORTED_SASL_MECHANISM (33).
4. RESOURCE_NOT_FOUND (91) for the deletion of a credential that does not exist.
5. UNACCEPTABLE_CREDENTIAL (93) for fewer than 4,096 or more than 16,384 iterations.

A duplicate user gets the error of its first entry, or DUPLICATE_RESOURCE (92).

If more than 10,000 users are valid, every user gets UNKNOWN_SERVER_ERROR (-1), and nothing is written. A real
controller then also resigns, and the mock does not.

The log stores only the keys that are derived from the salted password, never the salted password itself.
"""

from __future__ import annotations

from kafkaproto.common.constants import RECORDS_MAX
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
from mockcontroller.decisions.record_limit import EXCESS_ITEM, log_excess
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.ALTER_USER_SCRAM_CREDENTIALS)
def alter_user_scram_credentials(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the valid deletions and upsertions."""
    request = context.request.body
    assert isinstance(request, AlterUserScramCredentialsRequest)
    alterations: list[ScramCredentialDeletion | ScramCredentialUpsertion] = [*request.deletions, *request.upsertions]

    results: dict[str, AlterUserScramCredentialsResult] = {}
    records: dict[str, Message] = {}
    for alteration in alterations:
        user = alteration.name
        result = results.setdefault(user, AlterUserScramCredentialsResult(user=user, error_message=None))
        if result.error_code:
            continue
        if user in records:
            # Neither alteration of a duplicate user is applied.
            del records[user]
            result.error_code = int(ErrorCode.DUPLICATE_RESOURCE)
            result.error_message = "duplicate user in the request"
            continue
        try:
            records[user] = _build_record(node, alteration)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text

    if len(records) > RECORDS_MAX:
        log_excess(context)
        return ControllerResult.reject(error_response(node.schema_set, context.request, *EXCESS_ITEM))
    response = AlterUserScramCredentialsResponse(results=list(results.values()))
    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records.values()))


def _build_record(node: NodeState, alteration: ScramCredentialDeletion | ScramCredentialUpsertion) -> Message:
    """Build the record of a deletion or upsertion, or raise ``ApiError`` if it is invalid."""
    if not node.pending.features.at_least(SCRAM_LEVEL):
        raise ApiError(ErrorCode.UNSUPPORTED_VERSION, f"SCRAM credentials require metadata.version {SCRAM_LEVEL}")
    if not alteration.name:
        raise ApiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, "the name is empty")
    if alteration.mechanism not in HASHES:
        raise ApiError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, f"unknown SCRAM mechanism {alteration.mechanism}")

    if isinstance(alteration, ScramCredentialDeletion):
        return _build_deletion_record(node, alteration)
    return _build_upsertion_record(alteration)


def _build_deletion_record(node: NodeState, deletion: ScramCredentialDeletion) -> Message:
    record = RemoveUserScramCredentialRecord(name=deletion.name, mechanism=deletion.mechanism)
    if node.pending.credentials.key(record) not in node.pending.credentials:
        raise ApiError(ErrorCode.RESOURCE_NOT_FOUND, "the user has no such credential")
    return record


def _build_upsertion_record(upsertion: ScramCredentialUpsertion) -> Message:
    if upsertion.iterations not in ITERATIONS:
        message = f"expected {ITERATIONS.start} to {ITERATIONS.stop - 1} iterations, got {upsertion.iterations}"
        raise ApiError(ErrorCode.UNACCEPTABLE_CREDENTIAL, message)
    keys = ScramKeys.of_salted(upsertion.salted_password, upsertion.mechanism, upsertion.salt, upsertion.iterations)
    return UserScramCredentialRecord(name=upsertion.name, mechanism=upsertion.mechanism, **keys._asdict())
