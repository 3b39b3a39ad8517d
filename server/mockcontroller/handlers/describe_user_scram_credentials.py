"""DescribeUserScramCredentials, key 50, version 0, both listeners. KIP-554.

Controllers advertise this API but always return UNKNOWN_SERVER_ERROR (-1). At a broker's listener the whole request
gets CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER. Errors of one user:

1. DUPLICATE_RESOURCE (92) for a duplicate.
2. RESOURCE_NOT_FOUND (91) for one without credentials.

A request without users lists all that have credentials.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import cast

from kafkaproto.constants import AclOperation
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
    """Fail like a real controller."""
    code = int(ErrorCode.UNKNOWN_SERVER_ERROR)
    return ReadResult(DescribeUserScramCredentialsResponse(error_code=code, error_message=None))


@reads(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, operation=AclOperation.DESCRIBE, listener="broker")
def describe_users(node: NodeState, context: RequestContext) -> ReadResult:
    """The SCRAM mechanisms of each user."""
    request = context.request.body
    assert isinstance(request, DescribeUserScramCredentialsRequest)
    known: defaultdict[str, list[CredentialInfo]] = defaultdict(list)
    for credential in node.committed.credentials.values():
        record = cast("UserScramCredentialRecord", credential)
        known[record.name].append(CredentialInfo(mechanism=record.mechanism, iterations=record.iterations))
    requested = Counter(user.name for user in request.users or ())
    response = DescribeUserScramCredentialsResponse()
    for name in requested or known:
        result = DescribeUserScramCredentialsResult(user=name)
        if requested[name] > 1:
            result.error_code, result.error_message = int(ErrorCode.DUPLICATE_RESOURCE), "duplicate user in the request"
        elif name not in known:
            result.error_code, result.error_message = int(ErrorCode.RESOURCE_NOT_FOUND), "the user has no credentials"
        else:
            result.credential_infos = known[name]
        response.results.append(result)
    return ReadResult(response)
