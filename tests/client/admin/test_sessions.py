"""Tests a connection's session: its handshake, framing and SASL authentication."""

import pytest
import trio

from kafkaproto.client import (
    AdminClient,
    AdminError,
    AuthenticationError,
    ClientConfig,
    Connection,
    ConnectionLostError,
    ErrorCode,
    ProtocolError,
    TokenCredentials,
)
from kafkaproto.client.version import software_version
from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    SaslAuthenticateResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE, SCHEMAS, RawResponse, build_api_keys
from tests.support.client.scripted_cluster import DENIED, LEADER, LOGIN


async def send_request(connection):
    return await connection.request(DescribeClusterRequest(), DescribeClusterResponse)


@pytest.mark.parametrize(("version", "software_name"), [(2, ""), (3, "kafkaproto")])
async def test_software_name_is_sent_from_version_3_on(cluster, version, software_name):
    cluster.endpoints[LEADER].apis[ApiKey.API_VERSIONS] = (0, version)
    await cluster.open_connection(LEADER)
    assert cluster.list_requests(LEADER, ApiKey.API_VERSIONS)[-1].client_software_name == software_name


@pytest.mark.parametrize("highest_version", [1, 99])
async def test_rejected_handshake_is_repeated_once_in_a_lower_version(cluster, highest_version):
    rejection = ApiVersionsResponse(
        error_code=ErrorCode.UNSUPPORTED_VERSION, api_keys=build_api_keys({ApiKey.API_VERSIONS: (0, highest_version)})
    )

    def reject(request):
        return RawResponse(
            SCHEMAS.encode_response(rejection, version=0, correlation_id=request.correlation_id), then_close=False
        )

    cluster.script(LEADER, ApiKey.API_VERSIONS, reject)
    with pytest.raises(AdminError, match="UNSUPPORTED_VERSION"):
        await cluster.open_connection(LEADER)
    first, second = cluster.endpoints[LEADER].received
    assert second.api_version < first.api_version


async def test_correlation_ids_count_up(cluster):
    await send_request(await cluster.open_connection(LEADER))
    assert [request.correlation_id for request in cluster.endpoints[LEADER].received] == [0, 1]


@pytest.mark.parametrize(
    ("frame", "reason"),
    [("ffffffff", "a response of -1 bytes"), ("00000004 ffffffff", "the correlation id -1 instead")],
)
async def test_invalid_frame_reports_reason_and_api(cluster, frame, reason):
    cluster.script(LEADER, ApiKey.API_VERSIONS, RawResponse(bytes.fromhex(frame)))
    with pytest.raises(ProtocolError, match=reason) as raised:
        await cluster.open_connection(LEADER)
    assert raised.value.api == "ApiVersions"


async def test_bytes_after_a_frame_are_left_for_the_next_response(cluster):
    first = SCHEMAS.encode_response(UnregisterBrokerResponse(), version=0, correlation_id=1)
    second = SCHEMAS.encode_response(UnregisterBrokerResponse(error_code=DENIED), version=0, correlation_id=2)
    cluster.script(LEADER, ApiKey.UNREGISTER_BROKER, RawResponse(first + second, then_close=False), CLOSE)
    connection = await cluster.open_connection(LEADER)
    await connection.request(UnregisterBrokerRequest(), UnregisterBrokerResponse)
    response = await connection.request(UnregisterBrokerRequest(), UnregisterBrokerResponse)
    assert response.error_code == DENIED


async def test_broken_stream_is_a_lost_connection():
    client_stream, node_stream = trio.testing.memory_stream_pair()
    await node_stream.aclose()
    with pytest.raises(ConnectionLostError, match="the connection broke"):
        await Connection(client_stream, LEADER).handshake()


@pytest.mark.parametrize(
    ("lifetime_ms", "elapsed_s", "authentications"),
    [
        pytest.param(100_000, 84.99, 1, id="just before 85 percent"),
        pytest.param(100_000, 85, 2, id="at 85 percent"),
        pytest.param(1, 1, 2, id="shortest lifetime"),
        pytest.param(0, 1000, 1, id="zero means unlimited"),
    ],
)
async def test_limited_session_is_renewed_at_85_percent_of_its_lifetime(
    cluster, mock_clock, lifetime_ms, elapsed_s, authentications
):
    cluster.script(LEADER, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(session_lifetime_ms=lifetime_ms))
    connection = await cluster.open_connection(LEADER, login=LOGIN)
    mock_clock.jump(elapsed_s)
    await send_request(connection)
    assert len(cluster.list_requests(LEADER, ApiKey.SASL_AUTHENTICATE)) == authentications


@pytest.mark.parametrize(("interval_s", "connection_count"), [(0.9, 2), (1, 1)])
async def test_second_reauthentication_within_a_second_is_replaced_by_a_new_connection(
    cluster, mock_clock, interval_s, connection_count
):
    cluster.script(LEADER, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(session_lifetime_ms=1000))
    config = ClientConfig(login=LOGIN)
    async with AdminClient(bootstrap_controllers=[LEADER], config=config, connect=cluster.connect) as admin:
        for _ in range(3):
            await admin.describe_cluster()
            mock_clock.jump(interval_s)
    assert cluster.attempts == [LEADER] * connection_count
    assert len(cluster.list_requests(LEADER, ApiKey.SASL_HANDSHAKE)) == 3


async def test_describe_features_reauthenticates_first_if_that_is_due(cluster, mock_clock):
    cluster.script(LEADER, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(session_lifetime_ms=1000))
    admin = cluster.make_client(LEADER, login=LOGIN)
    await admin.describe_features()
    received = cluster.endpoints[LEADER].received
    received.clear()
    mock_clock.jump(1)
    await admin.describe_features()
    expected_keys = [ApiKey.SASL_HANDSHAKE, ApiKey.SASL_AUTHENTICATE, ApiKey.API_VERSIONS]
    assert [request.api_key for request in received] == expected_keys


async def test_failed_reauthentication_closes_the_connection(cluster, mock_clock):
    rejection = SaslAuthenticateResponse(error_code=ErrorCode.SASL_AUTHENTICATION_FAILED)
    cluster.script(LEADER, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(session_lifetime_ms=1000), rejection)
    connection = await cluster.open_connection(LEADER, login=LOGIN)
    mock_clock.jump(1)
    with pytest.raises(AuthenticationError):
        await send_request(connection)
    assert connection.closed


async def test_rejected_token_fails_even_without_an_error_code(cluster):
    cluster.script(LEADER, ApiKey.SASL_AUTHENTICATE, SaslAuthenticateResponse(auth_bytes=b'{"status":"invalid_token"}'))
    with pytest.raises(AuthenticationError, match="it rejected the token"):
        await cluster.open_connection(LEADER, login=TokenCredentials(lambda: "a.b.c"))


async def test_software_version_is_that_of_the_installed_distribution(cluster, monkeypatch):
    monkeypatch.setattr("importlib.metadata.version", lambda name: "1.2.3+local")
    # Bypass the cache, which other tests share.
    monkeypatch.setattr("kafkaproto.client.version.software_version", software_version.__wrapped__)
    await cluster.open_connection(LEADER)
    (request,) = cluster.list_requests(LEADER, ApiKey.API_VERSIONS)
    assert request.client_software_version == "1.2.3-local"
