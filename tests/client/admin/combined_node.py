"""Fixtures for a mock that is both broker and controller, and for clients of either listener."""

import pytest

from kafkaproto.client import AdminError, ClientConfig
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running
from tests.support.releases import NEWEST_RELEASE

NODE_ID = 3000
OPTIONS = {
    "node_id": NODE_ID,
    "broker_listen": "127.0.0.1:0",
    "authorizer": "standard",
    "super_users": "User:ANONYMOUS",
    "topic": "old:2",  # The topic "old" has two partitions.
}

on_several_releases = pytest.mark.parametrize("mock", ["3.9", "4.0", NEWEST_RELEASE], indirect=True)
at_controllers = pytest.mark.parametrize("connect", ["controllers"], indirect=True)
through_brokers = pytest.mark.parametrize("connect", ["servers"], indirect=True)


@pytest.fixture(autouse=True)
def skip_waits(monkeypatch):
    monkeypatch.setattr("kafkaproto.client.verification._PUBLISH_DELAYS_S", (0, 0))
    monkeypatch.setattr("kafkaproto.client.observer._WAIT_MS", 0)


@pytest.fixture
def mock(request):
    """A mock of Kafka 4.4, unless the test is marked `on_several_releases`."""
    with running(release=getattr(request, "param", "4.4"), **OPTIONS) as mock:
        yield mock


@pytest.fixture(params=["servers", "controllers"])
def connect(request, mock):
    """A factory of clients. A test runs once with bootstrap servers, and once with bootstrap controllers."""
    address = mock.bootstrap_server if request.param == "servers" else mock.bootstrap

    def connect(on_retry=None, **settings):
        config = ClientConfig(retry_backoff_ms=0, **settings)
        return AdminClient(**{f"bootstrap_{request.param}": address}, config=config, on_retry=on_retry)

    return connect


@pytest.fixture
def admin(connect):
    with connect() as admin:
        yield admin


@pytest.fixture
def other_admin(mock):
    """Another client, through a broker."""
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        yield admin


def with_error_names(results):
    """Replace each error among the results by the name of its error code."""
    return {item: result.name if isinstance(result, AdminError) else result for item, result in results.items()}
