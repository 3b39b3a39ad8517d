"""Tests that a SASL listener never starts without a mechanism by which clients must authenticate."""

import pytest

from kafkaproto.config import ConfigError
from mockcontroller import running

SASL_LISTENER = [
    "listeners=CONTROLLER://127.0.0.1:0",
    "controller.listener.names=CONTROLLER",
    "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT",
]


@pytest.mark.parametrize("prefix", ["", "listener.name.controller."], ids=["all listeners", "one listener"])
@pytest.mark.parametrize("mechanisms", ["", " , "], ids=["empty", "only separators"])
def test_sasl_listener_without_a_mechanism_is_rejected(prefix, mechanisms):
    settings = [*SASL_LISTENER, f"{prefix}sasl.enabled.mechanisms={mechanisms}"]
    with pytest.raises(ConfigError, match=r"sasl\.enabled\.mechanisms.*must have PLAIN"), running(override=settings):
        pass
