"""Tests which failures the admin client retries, and when it gives up.

``A``, ``B`` and ``C`` are the addresses a:1, b:2 and c:3. ``SOLE_CONTROLLER`` describes a cluster of controller 1 at
``A``; ``A_IS_ACTIVE`` and ``B_IS_ACTIVE`` add controller 2 at ``B``. A scripted node returns a list of responses in
turn, and its ``keys()`` are the API keys that it has received, without ApiVersions.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    AdminClient,
    AdminError,
    ConnectionLostError,
    DeadlineError,
    Node,
    NodeUnreachableError,
    NotReadyError,
)
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.client.admin.admin_setup import (
    A_IS_ACTIVE,
    B_IS_ACTIVE,
    NOT_CONTROLLER,
    SOLE_CONTROLLER,
    UNREGISTERED,
    A,
    B,
    C,
    make_broker_client,
    make_controller,
    make_controller_client,
)
from tests.support.client.scripted import (
    BROKER_APIS,
    CLOSE,
    SILENCE,
    Network,
    ScriptedNode,
    build_cluster_response,
    build_unregister_controller_response,
)

DEFAULT_BACKOFF_S = 0.1
DEFAULT_MAX_BACKOFF_S = 1
DEFAULT_REQUEST_TIMEOUT_S = 30
DEFAULT_API_TIMEOUT_S = 60
NO_ACTIVE_CONTROLLER = -1
UNLISTED_ID = 9
UNREADY_CLUSTERS_BY_REASON = {
    "no node is listed": build_cluster_response(NO_ACTIVE_CONTROLLER),
    "no controller is active": build_cluster_response(NO_ACTIVE_CONTROLLER, (1, A)),
    f"active controller {UNLISTED_ID} is not registered": build_cluster_response(UNLISTED_ID, (1, A)),
}


@pytest.mark.parametrize(
    "code",
    [
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        ErrorCode.UNSUPPORTED_VERSION,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
    ],
)
async def test_permanent_error_is_not_retried(nursery: trio.Nursery, code: int) -> None:
    node = make_controller(describe=SOLE_CONTROLLER, unregister=build_unregister_controller_response(code, "because"))
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(AdminError, match="because") as caught:
            await admin.decommission_controller(5)
    assert caught.value.code == code
    assert caught.value.address == A
    assert not caught.value.after_lost_connection
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_not_controller_is_retried_at_the_new_active_controller(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    old = make_controller(describe=[A_IS_ACTIVE, B_IS_ACTIVE], unregister=NOT_CONTROLLER)
    new = make_controller(describe=B_IS_ACTIVE, unregister=UNREGISTERED)
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: old, B: new}), A) as admin:
        await admin.unregister_controller(5)
    # The other registration might be stale, so it is used only once the old leader names it.
    assert old.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER, ApiKey.DESCRIBE_CLUSTER]
    assert new.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]
    assert trio.current_time() - start == pytest.approx(DEFAULT_BACKOFF_S)


async def test_not_controller_is_retried_with_backoff_until_the_deadline(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = make_controller(
        describe=SOLE_CONTROLLER, unregister=build_unregister_controller_response(ErrorCode.NOT_CONTROLLER, "no leader")
    )
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(DeadlineError, match=r"NOT_CONTROLLER .*no leader \(gave up after 60 s\)") as caught:
            await admin.unregister_controller(5)
    assert isinstance(caught.value.last, AdminError)
    assert DEFAULT_API_TIMEOUT_S - DEFAULT_MAX_BACKOFF_S <= trio.current_time() - start <= DEFAULT_API_TIMEOUT_S
    # The backoff is 0.1, 0.2, 0.4 and 0.8 s, then 1 s, which allows 63 attempts.
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER] * 63


@pytest.mark.parametrize("reason", UNREADY_CLUSTERS_BY_REASON)
async def test_change_waits_for_an_active_controller(nursery, autojump_clock, reason):
    unready = UNREADY_CLUSTERS_BY_REASON[reason]
    node = make_controller(describe=[unready, unready, SOLE_CONTROLLER], unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER] * 3 + [ApiKey.UNREGISTER_CONTROLLER]


@pytest.mark.parametrize("reason", UNREADY_CLUSTERS_BY_REASON)
async def test_describe_cluster_times_out_without_an_active_controller(nursery, autojump_clock, reason):
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: UNREADY_CLUSTERS_BY_REASON[reason]})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(DeadlineError, match=reason) as caught:
            await admin.describe_cluster()
    assert isinstance(caught.value.last, NotReadyError)


@pytest.fixture
async def client_of_unlisted_broker(nursery):
    """A client whose bootstrap broker lists no brokers, not even itself."""
    broker = ScriptedNode(
        apis=BROKER_APIS,
        handlers={
            ApiKey.DESCRIBE_CLUSTER: build_cluster_response(NO_ACTIVE_CONTROLLER, endpoint_type=BROKER_ENDPOINTS),
            ApiKey.UNREGISTER_CONTROLLER: UNREGISTERED,
        },
    )
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        yield admin


async def test_describe_cluster_times_out_if_no_broker_is_listed(client_of_unlisted_broker, autojump_clock):
    """The tool of Kafka 4.4.0 was measured to fail after a minute too."""
    with pytest.raises(DeadlineError, match="no node is listed, says a:1"):
        await client_of_unlisted_broker.describe_cluster()


async def test_change_succeeds_even_if_no_broker_is_listed(client_of_unlisted_broker):
    await client_of_unlisted_broker.unregister_controller(5)


async def test_lost_connection_is_retried(nursery: trio.Nursery, autojump_clock: trio.testing.MockClock) -> None:
    retried_errors: list[str] = []
    node = make_controller(describe=SOLE_CONTROLLER, unregister=[CLOSE, UNREGISTERED])
    admin = AdminClient(
        bootstrap_controllers="a:1",
        connect=Network(nursery, {A: node}).connect,
        on_retry=lambda error: retried_errors.append(str(error)),
    )
    async with admin:
        await admin.unregister_controller(5)
    assert node.keys() == [
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
    ]
    assert retried_errors == [
        "no response to UnregisterController from a:1: it closed the connection before a response"
    ]


async def test_request_without_response_is_retried_after_the_request_timeout(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = make_controller(describe=SOLE_CONTROLLER, unregister=[SILENCE, UNREGISTERED])
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
    assert trio.current_time() - start == pytest.approx(DEFAULT_REQUEST_TIMEOUT_S + DEFAULT_BACKOFF_S)


async def test_retries_stop_at_the_configured_limit(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER, ApiKey.UNREGISTER_CONTROLLER: CLOSE})
    async with make_controller_client(Network(nursery, {A: node}), A, retries=2) as admin:
        with pytest.raises(ConnectionLostError):
            await admin.unregister_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER] * 3


async def test_call_times_out_if_no_bootstrap_address_is_reachable(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    network = Network(nursery, {})
    start = trio.current_time()
    async with make_controller_client(network, A, B) as admin:
        with pytest.raises(DeadlineError, match=r"can't reach a:1: .* \(gave up after 60 s\)") as caught:
            await admin.describe_cluster()
    assert isinstance(caught.value.last, NodeUnreachableError)
    assert DEFAULT_API_TIMEOUT_S - DEFAULT_MAX_BACKOFF_S <= trio.current_time() - start <= DEFAULT_API_TIMEOUT_S


async def test_invalid_host_name_is_reported_as_unreachable(autojump_clock: trio.testing.MockClock) -> None:
    """Nodes may advertise any name. One with an empty label fails before the DNS lookup."""
    async with AdminClient(bootstrap_controllers="a..b:1") as admin:
        with pytest.raises(NodeUnreachableError, match=r"can't reach a\.\.b:1: invalid host name"):
            await admin.api_versions(Node(id=1, host="a..b", port=1))


async def test_api_versions_is_not_retried(nursery: trio.Nursery) -> None:
    network = Network(nursery, {})
    async with make_controller_client(network, C) as admin:
        with pytest.raises(NodeUnreachableError, match="can't reach b:2: Connection refused"):
            await admin.api_versions(Node(id=2, host=B.host, port=B.port))
    assert network.attempts == [B]
