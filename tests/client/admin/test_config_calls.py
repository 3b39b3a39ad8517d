"""Tests what the client's config calls report: no secret values, and an error for an incomplete response.

``cluster`` is a ``ScriptedCluster`` whose active controller is at ``LEADER``.
"""

import pytest

from kafkaproto.client import ConfigChange, ConfigResourceType, ProtocolError
from kafkaproto.client.redaction import redact_values, select_secret_names
from kafkaproto.messages import DescribeConfigsResponse, IncrementalAlterConfigsResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.secrets import HIDDEN
from tests.support.client.scripted_cluster import LEADER


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [("retention.ms", "1000", "1000"), ("ssl.key.password", "wonderland", HIDDEN), ("ssl.key.password", None, None)],
)
def test_repr_hides_only_secret_values(name, value, shown):
    assert f"value={shown!r}" in repr(ConfigChange(name, value))


def test_redaction_hides_overlapping_secrets_and_keeps_other_values():
    """Unknown configs, such as those of a plugin, are treated as secret."""
    configs = {"plugin.key": "open", "plugin.phrase": "open sesame", "retention.ms": "1000"}
    secrets = [configs[name] for name in select_secret_names(configs, ConfigResourceType.TOPIC)]
    assert redact_values("invalid: open sesame, 1000", secrets) == f"invalid: {HIDDEN}, 1000"


async def test_describe_configs_v1_response_without_the_resource_is_a_protocol_error(cluster):
    cluster.endpoints[LEADER].apis[ApiKey.DESCRIBE_CONFIGS] = (0, 1)
    cluster.script(LEADER, ApiKey.DESCRIBE_CONFIGS, DescribeConfigsResponse())
    with pytest.raises(ProtocolError, match="no result for an item"):
        await cluster.make_client(LEADER).describe_configs("orders")


async def test_alter_configs_response_without_the_resource_is_a_protocol_error(cluster):
    cluster.script(LEADER, ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsResponse())
    with pytest.raises(ProtocolError, match="no result for an item"):
        await cluster.make_client(LEADER).alter_configs("orders", {"retention.ms": 1000})
