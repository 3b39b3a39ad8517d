"""Tests the calls that describe, set and delete SCRAM credentials."""

import hashlib

import pytest

from kafkaproto.client import AdminError, ConfigError, ErrorCode
from kafkaproto.messages import (
    AlterUserScramCredentialsResponse,
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
)
from kafkaproto.messages.alter_user_scram_credentials_response import AlterUserScramCredentialsResult
from kafkaproto.messages.describe_user_scram_credentials_response import (
    CredentialInfo,
    DescribeUserScramCredentialsResult,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.scram import MECHANISMS
from tests.support.client.scripted import CLOSE
from tests.support.client.scripted_cluster import BROKER_ADDRESS, DENIED, LEADER

SHA_256 = "SCRAM-SHA-256"
ALTER = ApiKey.ALTER_USER_SCRAM_CREDENTIALS
DESCRIBE = ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS
DEFAULT_ITERATIONS = 4096
CREDENTIAL = CredentialInfo(mechanism=MECHANISMS[SHA_256], iterations=8192)


def build_description(**fields):
    return DescribeUserScramCredentialsResponse(results=[DescribeUserScramCredentialsResult(user="alice", **fields)])


async def test_password_is_sent_salted(cluster):
    cluster.script(LEADER, ALTER, AlterUserScramCredentialsResponse())
    await cluster.make_client(LEADER).set_scram_credential("alice", SHA_256, "wonderland")
    (request,) = cluster.list_requests(LEADER, ALTER)
    (upsertion,) = request.upsertions
    assert upsertion.salted_password == hashlib.pbkdf2_hmac(
        "sha256", b"wonderland", upsertion.salt, iterations=DEFAULT_ITERATIONS
    )


@pytest.mark.parametrize(
    ("mechanism", "password", "iterations", "reason"),
    [
        ("PLAIN", "wonderland", DEFAULT_ITERATIONS, "expected SCRAM-SHA-256 or SCRAM-SHA-512"),
        (SHA_256, "", DEFAULT_ITERATIONS, "the password is empty"),
        (SHA_256, "wonderland", 4095, "from 4096 to 16384"),
    ],
)
async def test_invalid_credential_is_rejected(cluster, mechanism, password, iterations, reason):
    with pytest.raises(ConfigError, match=reason):
        await cluster.make_client(LEADER).set_scram_credential("alice", mechanism, password, iterations=iterations)


async def test_all_users_are_described_by_default(cluster):
    cluster.script(BROKER_ADDRESS, DESCRIBE, build_description(credential_infos=[CREDENTIAL]))
    assert await cluster.make_client(BROKER_ADDRESS).describe_scram_credentials() == {"alice": {SHA_256: 8192}}
    assert cluster.list_requests(BROKER_ADDRESS, DESCRIBE) == [DescribeUserScramCredentialsRequest(users=None)]


@pytest.mark.parametrize(
    "response", [DescribeUserScramCredentialsResponse(error_code=DENIED), build_description(error_code=DENIED)]
)
async def test_description_raises_the_error_of_the_request_or_of_a_user(cluster, response):
    cluster.script(BROKER_ADDRESS, DESCRIBE, response)
    with pytest.raises(AdminError, match=DENIED.name):
        await cluster.make_client(BROKER_ADDRESS).describe_scram_credentials("alice")


async def test_deletion_with_a_lost_response_succeeds_once_the_credential_is_gone(cluster, autojump_clock):
    not_found = AlterUserScramCredentialsResult(user="alice", error_code=ErrorCode.RESOURCE_NOT_FOUND)
    cluster.script(BROKER_ADDRESS, ALTER, CLOSE, AlterUserScramCredentialsResponse(results=[not_found]))
    before_deletion = build_description(credential_infos=[CREDENTIAL])
    stale_after_deletion = before_deletion
    up_to_date = build_description(error_code=ErrorCode.RESOURCE_NOT_FOUND)
    descriptions = [before_deletion, stale_after_deletion, up_to_date]
    cluster.script(BROKER_ADDRESS, DESCRIBE, *descriptions)
    await cluster.make_client(BROKER_ADDRESS, retries=1).delete_scram_credential("alice", SHA_256)
    assert len(cluster.list_requests(BROKER_ADDRESS, DESCRIBE)) == len(descriptions)
