"""DescribeUserScramCredentials, key 50, version 0, both listeners. KIP-554.

Controllers advertise this API but always return UNKNOWN_SERVER_ERROR (-1). At a broker's listener the whole request
gets CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER. Errors of one user:

1. DUPLICATE_RESOURCE (92) for a user that is named twice.
2. RESOURCE_NOT_FOUND (91) for a user without credentials.

A request without users lists all users that have credentials.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import cast

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import (
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
    UserScramCredentialRecord,
)
from kafkaproto.messages.describe_user_scram_credentials_response import (
    CredentialInfo,
    DescribeUserScramCredentialsResult,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS)
def describe_user_scram_credentials(node: NodeState, context: RequestContext) -> ReadResult:
    """Return UNKNOWN_SERVER_ERROR (-1), as a real controller does."""
    code = int(ErrorCode.UNKNOWN_SERVER_ERROR)
    return ReadResult(DescribeUserScramCredentialsResponse(error_code=code, error_message=None))


@reads(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, operation=AclOperation.DESCRIBE, listener="broker")
def describe_users(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the SCRAM mechanisms and iteration counts of each user, on a broker listener."""
    request = context.request.body
    assert isinstance(request, DescribeUserScramCredentialsRequest)

    credentials = node.committed.credentials
    name_counts = Counter(user.name for user in request.users or ())
    names: Iterable[str] = name_counts
    if not name_counts:
        all_records = cast("Iterable[UserScramCredentialRecord]", credentials.values())
        names = dict.fromkeys(record.name for record in all_records)

    response = DescribeUserScramCredentialsResponse()
    for name in names:
        result = DescribeUserScramCredentialsResult(user=name)
        records = credentials.list_of_user(name)
        if name_counts[name] > 1:
            result.error_code = int(ErrorCode.DUPLICATE_RESOURCE)
            result.error_message = "duplicate user in the request"
        elif not records:
            result.error_code = int(ErrorCode.RESOURCE_NOT_FOUND)
            result.error_message = "the user has no credentials"
        else:
            result.credential_infos = [
                CredentialInfo(mechanism=record.mechanism, iterations=record.iterations) for record in records
            ]
        response.results.append(result)
    return ReadResult(response)
