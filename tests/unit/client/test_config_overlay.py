"""Tests how `amend_config` overrides the settings of a caller's config.

The config may be a `ClientConfig` or a wrapper: any other object with the attributes that the client reads.
"""

import copy
from types import SimpleNamespace

import pytest

from kafkaproto.client import ClientConfig, SecurityProtocol
from kafkaproto.client.config_overlay import amend_config
from tests.unit.client.scripted_cluster import LOGIN


@pytest.mark.parametrize("config", [ClientConfig(), SimpleNamespace(login=None, tls=None)], ids=["config", "wrapper"])
def test_security_protocol_follows_amended_credentials(config):
    assert amend_config(config, login=LOGIN).security_protocol is SecurityProtocol.SASL_PLAINTEXT


def test_amended_wrapper_can_be_copied():
    amended = amend_config(SimpleNamespace(retries=3))
    assert copy.copy(amended).retries == 3
