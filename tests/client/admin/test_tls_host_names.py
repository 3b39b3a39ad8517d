"""Tests which host name the client verifies when an address is mapped by ``connect_to``, or resolved."""

import socket
from dataclasses import replace

import pytest
import trustme

from kafkaproto.client import (
    AuthenticationError,
    ClientConfig,
    blocking,
)
from mockcontroller import running
from tests.support.certificates import Certificates

NODE_ID = 3000


@pytest.fixture
def tls_mock(tmp_path):
    """A mock whose certificate has only DNS names, and the settings of a client that trusts it."""
    certificates = Certificates(tmp_path, trustme.CA())
    canonical_name, _ = socket.getnameinfo(("127.0.0.1", 0), 0)
    properties = certificates.write_controller_properties("controller.invalid", canonical_name)
    with running(node_id=NODE_ID, config=properties) as mock:
        yield mock, {"security.protocol": "SSL", **certificates.write_trust_store()}


def find_leader_id(bootstrap, config):
    with blocking.AdminClient(bootstrap_controllers=bootstrap, config=config) as admin:
        return admin.find_active_controller().id


def test_tls_verifies_the_advertised_name_of_a_mapping(tls_mock):
    mock, settings = tls_mock
    config = replace(ClientConfig.from_properties(settings), connect_to={"controller.invalid:9090": mock.bootstrap})
    assert find_leader_id("controller.invalid:9090", config) == NODE_ID
    assert find_leader_id(mock.bootstrap, config) == NODE_ID


def test_tls_rejects_a_mapping_whose_advertised_name_is_not_in_the_certificate(tls_mock):
    mock, settings = tls_mock
    config = replace(ClientConfig.from_properties(settings), connect_to=f"other.invalid:9090={mock.bootstrap}")
    with pytest.raises(AuthenticationError, match=r"other\.invalid"):
        find_leader_id(mock.bootstrap, config)


def test_canonical_name_is_verified_only_on_request(tls_mock):
    mock, settings = tls_mock
    with pytest.raises(AuthenticationError, match="invalid certificate"):
        find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings))
    settings["client.dns.lookup"] = "resolve_canonical_bootstrap_servers_only"
    assert find_leader_id(mock.bootstrap, ClientConfig.from_properties(settings)) == NODE_ID
