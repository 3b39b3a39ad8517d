"""Builds the settings that a node describes."""

from kafkaproto.common.constants import ConfigSource
from kafkaproto.config.builtin import definitions
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsSynonym
from kafkaupgrade.rollout.verification.config_comparison import record_settings
from tests.support.upgrade.clusters import build_cluster

HOURS = "log.retention.hours"


def describe(properties, defaults=()):
    """Return the settings of a 4.2 node with this file."""
    known = definitions("broker", "4.2")
    values = {name: key.default_text or "" for name, key in known.keys.items()} | dict(defaults)
    configs = []
    for name, value in (values | properties).items():
        source = ConfigSource.STATIC_BROKER_CONFIG if name in properties else ConfigSource.DEFAULT_CONFIG
        key = known.key_of(name)
        synonym = DescribeConfigsSynonym(name=name, value=value, source=source)
        is_hidden = key is None or key.is_sensitive
        configs.append(
            DescribeConfigsResourceResult(
                name=name, value=value, config_source=source, is_sensitive=is_hidden, synonyms=[synonym]
            )
        )
    return record_settings(configs, build_cluster(), 2)
