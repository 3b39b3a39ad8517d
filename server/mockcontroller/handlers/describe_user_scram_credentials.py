"""DescribeUserScramCredentials, key 50, version 0, both listeners. KIP-554.

Controllers advertise this API but always return UNKNOWN_SERVER_ERROR (-1). At a broker's listener the whole request
gets CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER. Errors of one user:

1. DUPLICATE_RESOURCE (92) for a user that is named twice.
2. RESOURCE_NOT_FOUND (91) for a user without credentials.

A request without users lists all users that have credentials.
"""

from __future__ import annotations

from collections import Counter, defaultdict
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

    credentials_by_user: defaultdict[str, list[CredentialInfo]] = defaultdict(list)
    records = cast("Iterable[UserScramCredentialRecord]", node.committed.credentials.values())
    for record in records:
        credential = CredentialInfo(mechanism=record.mechanism, iterations=record.iterations)
        credentials_by_user[record.name].append(credential)

    name_counts = Counter(user.name for user in request.users or ())
    names = list(name_counts) if name_counts else list(credentials_by_user)
    response = DescribeUserScramCredentialsResponse()
    for name in names:
        result = DescribeUserScramCredentialsResult(user=name)
        if name_counts[name] > 1:
            result.error_code = int(ErrorCode.DUPLICATE_RESOURCE)
            result.error_message = "duplicate user in the request"
        elif name not in credentials_by_user:
            result.error_code = int(ErrorCode.RESOURCE_NOT_FOUND)
            result.error_message = "the user has no credentials"
        else:
            result.credential_infos = credentials_by_user[name]
        response.results.append(result)
    return ReadResult(response)
