"""Inputs for the codec and the tools, with a canary as the value of a secret config."""

from __future__ import annotations

from kafkaproto.common.constants import ConfigOperation
from kafkaproto.messages import ConfigRecord
from tests.support.codec.canary import BROKER, CANARY, encode_latest

ENCODED_RECORD = encode_latest(ConfigRecord(resource_type=BROKER, resource_name="1", name="my.own", value=CANARY))
"""A ConfigRecord v0 for an unknown config, which counts as secret."""


def build_alter_json(**overrides: object) -> dict[str, object]:
    """Build the JSON form of an IncrementalAlterConfigsRequest. ``overrides`` replaces fields of its one config."""
    config = {"name": "ssl.key.password", "configOperation": ConfigOperation.SET.value, "value": CANARY, **overrides}
    return {
        "resources": [{"resourceType": BROKER.value, "resourceName": "", "configs": [config]}],
        "validateOnly": False,
    }
