"""A token is reused until it expires soon or a server rejects it."""

import copy
import pickle
import queue
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
import trio

from kafkaproto.client import Address, AdminClient, AuthenticationError, ClientConfig, ErrorCode
from kafkaproto.client.credential_cache import CredentialCache, Issued
from kafkaproto.client.errors import SaslError
from kafkaproto.messages import SaslAuthenticateResponse, SaslHandshakeResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade.inspection.transient_errors import is_transient, is_worth_waiting
from tests.support.client.scripted import CONTROLLER_APIS, Network, ScriptedNode, build_cluster_response

ADDRESS = Address("a", 1)
ACCEPTED = SaslAuthenticateResponse(session_lifetime_ms=1000)
REJECTED = SaslAuthenticateResponse(error_code=ErrorCode.SASL_AUTHENTICATION_FAILED)


@pytest.fixture
def config(provider):
    return ClientConfig.from_properties(provider.client_settings | {"sasl.login.retry.backoff.max.ms": "0"})


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(elapsed=0, time=lambda: time.time() + clock.elapsed)
    monkeypatch.setattr("kafkaproto.client.credential_cache.time", clock)
    monkeypatch.setattr("kafkaproto.client.credential_cache._RENEWAL_WAIT_S", None)
    return clock


def make_client(nursery, config, *responses):
    handlers = {
        ApiKey.SASL_HANDSHAKE: SaslHandshakeResponse(),
        ApiKey.SASL_AUTHENTICATE: list(responses),
        ApiKey.DESCRIBE_CLUSTER: build_cluster_response(1, (1, ADDRESS)),
    }
    apis = {**CONTROLLER_APIS, ApiKey.SASL_HANDSHAKE: (0, 1), ApiKey.SASL_AUTHENTICATE: (0, 2)}
    network = Network(nursery, {ADDRESS: ScriptedNode(apis=apis, handlers=handlers)})
    return AdminClient(bootstrap_controllers=ADDRESS, config=config, connect=network.connect)


def test_concurrent_connections_share_one_request(provider, config):
    with ThreadPoolExecutor(8) as threads:
        tokens = {future.result() for future in [threads.submit(config.login.retrieve) for _ in range(8)]}
    assert list(tokens) == provider.tokens
    assert len(provider.requests) == 1


@pytest.mark.parametrize(("elapsed", "requests"), [(2800, 1), (2900, 2)])
@pytest.mark.parametrize(
    "scripted", [[], [(200, {"access_token": "a~b+c/d=", "expires_in": "3600"})]], ids=["JWT", "opaque"]
)
def test_token_is_renewed_shortly_before_it_expires(provider, config, clock, scripted, elapsed, requests):
    provider.scripted += scripted
    config.login.retrieve()
    clock.elapsed = elapsed
    config.login.retrieve()
    assert len(provider.requests) == requests


def test_failed_renewal_matters_only_after_the_expiry(provider, config, clock):
    token = config.login.retrieve()
    provider.scripted += [(401, {})] * 2
    clock.elapsed = 3000
    assert config.login.retrieve() == token
    clock.elapsed = 3601
    with pytest.raises(SaslError, match="401"):
        config.login.retrieve()


def test_other_scope_gets_its_own_token(provider, config):
    other = ClientConfig.from_properties(provider.client_settings | {"sasl.oauthbearer.scope": "admin"})
    assert other.login.retrieve() != config.login.retrieve()


def test_config_can_be_copied_without_its_token(config):
    token = config.login.retrieve()
    assert copy.deepcopy(config) == config
    assert token.encode() not in pickle.dumps(config)
    assert token not in repr(config)


async def test_revoked_token_is_replaced_within_the_call(nursery, provider, config):
    await trio.to_thread.run_sync(config.login.retrieve)
    async with make_client(nursery, config, REJECTED, ACCEPTED) as admin:
        await admin.describe_cluster()
    assert len(provider.requests) == 2


async def test_revoked_token_is_replaced_at_reauthentication(nursery, provider, config, mock_clock):
    async with make_client(nursery, config, ACCEPTED, REJECTED, ACCEPTED) as admin:
        await admin.describe_cluster()
        mock_clock.jump(1)
        await admin.describe_cluster()
    assert len(provider.requests) == 2


async def test_rejection_of_a_new_token_is_final(nursery, provider, config):
    async with make_client(nursery, config, REJECTED, ACCEPTED) as admin:
        with pytest.raises(AuthenticationError):
            await admin.describe_cluster()
    assert len(provider.requests) == 1


async def describe_once(nursery, config, *responses):
    async with make_client(nursery, config, *responses) as admin:
        await admin.describe_cluster()


@pytest.mark.parametrize(
    ("has_succeeded", "status", "waits"), [(True, 503, True), (True, 401, False), (False, 503, False)]
)
async def test_wait_goes_on_only_in_an_outage_after_a_success(
    nursery, provider, config, clock, has_succeeded, status, waits
):
    if has_succeeded:
        await describe_once(nursery, config, ACCEPTED)
    clock.elapsed = 3601
    provider.scripted.append((status, {}))

    with pytest.raises(AuthenticationError, match=str(status)) as caught:
        await describe_once(nursery, config, ACCEPTED)

    assert is_worth_waiting(caught.value) == waits
    # Otherwise a resumed apply would take its node for down, and skip the gate.
    assert not is_transient(caught.value)


async def test_server_that_keeps_rejecting_does_not_end_the_reuse(nursery, provider, config, clock):
    for clock.elapsed, requests in [(0, 1), (1, 2), (2, 2), (3, 2), (100, 3)]:
        with pytest.raises(AuthenticationError):
            await describe_once(nursery, config, REJECTED, REJECTED)
        assert len(provider.requests) == requests


async def test_each_revocation_gets_a_new_token(nursery, provider, config):
    await describe_once(nursery, config, ACCEPTED)
    for _ in range(2):
        await describe_once(nursery, config, REJECTED, ACCEPTED)
    assert len(provider.requests) == 3


def test_valid_credential_is_used_while_the_issuer_is_silent(clock, monkeypatch):
    monkeypatch.setattr("kafkaproto.client.credential_cache._RENEWAL_WAIT_S", 0)
    responses = queue.SimpleQueue()
    cache = CredentialCache(responses.get)
    responses.put(Issued("old", clock.time() + 1000))
    cache()

    clock.elapsed = 900
    assert cache() == "old"

    responses.put(Issued("new", clock.time() + 1000))
    clock.elapsed = 1001
    assert cache() == "new"
