"""Which differences between a node's configs before and after its restart are losses."""

from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsSynonym
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.rollout.verification.config_comparison import compare_settings, list_hidden, record_settings
from tests.support.upgrade.clusters import build_cluster

DYNAMIC = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
STATIC = ConfigSource.STATIC_BROKER_CONFIG
DEFAULT = ConfigSource.DEFAULT_CONFIG
SENSITIVE = None
FACTS = build_cluster()
LOSS = [True]
CHANGE = [False]
SAME = []


def record(name, source, value, facts=FACTS):
    config = DescribeConfigsResourceResult(
        name=name,
        value=value,
        config_source=source,
        is_sensitive=value is SENSITIVE,
        synonyms=[DescribeConfigsSynonym(name=name, value=value, source=source)],
    )
    return record_settings([config], facts, 1)


@pytest.mark.parametrize(
    ("name", "before", "after", "expected"),
    [
        ("log.retention.ms", (DYNAMIC, "-1"), (DYNAMIC, ""), LOSS),
        ("log.retention.ms", (DYNAMIC, "-1"), (STATIC, "1000"), LOSS),
        ("num.io.threads", (STATIC, "16"), (DEFAULT, "8"), LOSS),
        ("num.io.threads", (STATIC, "16"), (STATIC, "4"), CHANGE),
        ("num.io.threads", (DEFAULT, "1"), (DEFAULT, "2"), CHANGE),
        ("compression.type", (STATIC, "producer"), (DEFAULT, "producer"), SAME),
        ("log.cleanup.policy", (DYNAMIC, "compact, delete"), (DYNAMIC, "compact,delete"), SAME),
        ("ssl.key.password", (STATIC, SENSITIVE), (DEFAULT, SENSITIVE), LOSS),
        ("ssl.key.password", (STATIC, SENSITIVE), (STATIC, SENSITIVE), SAME),
        ("listener.name.a.ssl.client.auth", (STATIC, "required"), None, LOSS),
        ("inter.broker.protocol.version", (STATIC, "3.9"), None, CHANGE),
        ("zookeeper.connect", (DEFAULT, ""), None, SAME),
        ("log.dirs", (STATIC, "/a,/b"), (STATIC, "/a"), LOSS),
        ("log.dirs", (STATIC, "/a"), (STATIC, "/a/,/b"), CHANGE),
        ("log.dirs", (STATIC, "/a"), (STATIC, "/b,/a"), LOSS),
        ("listeners", (STATIC, "A://:1,B://:2"), (STATIC, "A://:1"), LOSS),
        ("listeners", (STATIC, "A://:1"), (STATIC, "A://:2"), CHANGE),
    ],
)
def test_a_difference_is_a_loss_or_a_change(name, before, after, expected):
    changes = compare_settings(record(name, *before), record(name, *after) if after else {}, FACTS, 1)

    assert [change.is_loss for change in changes] == expected


def test_a_dynamic_value_that_someone_has_deleted_is_no_loss():
    earlier = replace(FACTS, dynamic_configs=DynamicConfigs({ALL_BROKERS: {"num.io.threads": "16"}}))
    before = record("num.io.threads", DYNAMIC, "16", earlier)
    after = record("num.io.threads", DEFAULT, "8")

    assert [change.is_loss for change in compare_settings(before, after, FACTS, 1)] == CHANGE
    assert [change.is_loss for change in compare_settings(before, after, earlier, 1)] == LOSS


def test_a_stored_value_that_takes_effect_again_is_no_loss():
    facts = replace(FACTS, dynamic_configs=DynamicConfigs({ALL_BROKERS: {"num.io.threads": "32"}}))
    dropped = record("num.io.threads", DYNAMIC, "8", facts)
    applied = record("num.io.threads", DYNAMIC, "32", facts)

    assert [change.is_loss for change in compare_settings(dropped, applied, facts, 1)] == CHANGE
    assert [change.is_loss for change in compare_settings(applied, dropped, facts, 1)] == LOSS


def test_a_record_reveals_neither_a_url_nor_anything_about_a_password():
    def record_password(value):
        facts = replace(FACTS, dynamic_configs=DynamicConfigs({ALL_BROKERS: {"ssl.key.password": value}}))
        return record("ssl.key.password", DYNAMIC, SENSITIVE, facts)

    assert "hunter2" not in repr(record("sasl.oauthbearer.jwks.endpoint.url", STATIC, "https://a:hunter2@b"))
    assert record("url", STATIC, "https://a:hunter2@b") == record("url", STATIC, "https://a:other@b")
    assert record_password("a") == record_password("b")
    assert list_hidden(record_password("a")) == ["ssl.key.password"]
