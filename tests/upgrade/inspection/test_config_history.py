"""Tests for how long the log shows a broker's dynamic configs to be unchanged. The broker of ``cluster`` has id 4."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from kafkaproto.client.observer import Fetched
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.messages import ConfigRecord, NoOpRecord, RegisterBrokerRecord
from kafkaproto.records.entries import metadata_batch
from kafkaproto.records.snapshot import SnapshotId
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.inspection.config_history import add_config_history
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.log_history import LogHistory
from tests.support.client.scripted_cluster import BROKER_ID, EPOCH, LEADER
from tests.support.upgrade.clusters import build_cluster

MINUTE_MS = 60_000


def build_config(resource_name="", name="num.io.threads", resource_type=ConfigResourceType.BROKER):
    return ConfigRecord(resource_type=resource_type, resource_name=resource_name, name=name, value="32")


def commit_each_minute(cluster, *records):
    """Append the records a minute apart, and a NoOpRecord after another minute."""
    for record in (*records, NoOpRecord()):
        offset = len(cluster.batches)
        batch = metadata_batch([(record, 0)], base_offset=offset, leader_epoch=EPOCH, timestamp=offset * MINUTE_MS)
        cluster.batches.append(batch)
    cluster.high_watermark = len(cluster.batches)


@pytest.mark.parametrize(
    ("later_record", "minutes"),
    [
        pytest.param(build_config("5"), 2, id="another broker's config"),
        pytest.param(build_config("orders", "retention.ms", ConfigResourceType.TOPIC), 2, id="a topic's config"),
        pytest.param(build_config(str(BROKER_ID)), 1, id="its own config"),
        pytest.param(RegisterBrokerRecord(broker_id=BROKER_ID, broker_epoch=9), 1, id="its restart"),
    ],
)
async def test_age_counts_from_the_last_record_that_concerns_the_broker(cluster, later_record, minutes):
    cluster.register_broker()
    commit_each_minute(cluster, build_config(), later_record)

    facts = await cluster.inspect(LEADER)

    assert facts.dynamic_configs.unchanged_ms == {BROKER_ID: minutes * MINUTE_MS}


async def test_age_is_unknown_if_the_leader_has_deleted_the_records():
    configs = DynamicConfigs({ALL_BROKERS: {"num.io.threads": "32"}})
    facts = replace(build_cluster(brokers=(BROKER_ID,)), dynamic_configs=configs)
    observer = Mock(fetch=AsyncMock(return_value=Fetched(b"", high_watermark=-1, snapshot=SnapshotId(90, EPOCH))))

    result = await add_config_history(
        facts, LogHistory(observer, Mock(end_offset=100, epoch=EPOCH), Inputs()), Inputs()
    )

    assert result.dynamic_configs.unchanged_ms == {}
