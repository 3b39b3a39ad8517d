"""Finds out for how long each broker has run with the present dynamic broker configs, and what it had before.

A read of the metadata log begins at the leader's latest snapshot, which does not show when a value was set. So this
module reads the last records of the log once more, also those that the snapshot covers.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import cast

from kafkaproto.client.errors import ClientError
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.messages import ConfigRecord, RegisterBrokerRecord
from kafkaproto.records.errors import BatchError
from kafkaupgrade.checks.reconfiguration import is_compared_with_file, is_thread_pool
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.config_history import ConfigChange, ConfigHistory
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.log_history import LogHistory

_RECORD_COUNTS = (50_000, 10_000)
"""How far to look back. An idle leader writes 7,200 records an hour. The second count is for a log that is trimmed."""


async def add_config_history(facts: ClusterFacts, log: LogHistory, inputs: Inputs) -> ClusterFacts:
    """Return the facts with the ages and the history of the configs, if a start may depend on them."""
    configs = facts.dynamic_configs
    # A gate only warns either way, and must stay quick.
    if inputs.for_gate or isinstance(configs, Unknown):
        return facts
    names = [name for resource in configs if resource.type == ConfigResourceType.BROKER for name in configs[resource]]
    if not any(map(is_compared_with_file, names)):
        return facts

    for count in _RECORD_COUNTS:
        # Without the ages, the rules take each value to be newer than the snapshots.
        with suppress(ClientError, LoadError, BatchError):
            if batches := await _read_last_batches(log, count):
                ages = {node_id: _measure_age_ms(batches, node_id) for node_id in facts.brokers}
                history = _build_history(batches, is_whole=log.end_offset - count <= 1)
                return replace(facts, dynamic_configs=DynamicConfigs(configs, unchanged_ms=ages, history=history))
    return facts


async def _read_last_batches(log: LogHistory, record_count: int) -> list[Batch]:
    """Return the first and last batch of these records, and each with a change. The list is empty if they are gone."""
    # A fetch from offset 0 returns the snapshot.
    offset = max(log.end_offset - record_count, 1)
    selected: list[Batch] = []

    def select(batch: Batch) -> None:
        if not selected or batch.end_offset >= log.end_offset or _has_change(batch):
            selected.append(batch)

    return selected if await log.read(offset, select) else []


def _list_registered_ids(batch: Batch) -> list[int]:
    # A codec with an overlay has its own classes, so the records are told apart by name.
    messages = [record.message for record in batch.records if record.message.NAME == RegisterBrokerRecord.NAME]
    return [message.broker_id for message in cast("list[RegisterBrokerRecord]", messages)]


def _list_broker_configs(batch: Batch) -> list[ConfigRecord]:
    messages = [record.message for record in batch.records if record.message.NAME == ConfigRecord.NAME]
    configs = cast("list[ConfigRecord]", messages)
    return [config for config in configs if config.resource_type == ConfigResourceType.BROKER]


def _has_change(batch: Batch) -> bool:
    return bool(_list_registered_ids(batch) or _list_broker_configs(batch))


def _concerns(batch: Batch, node_id: int) -> bool:
    """Return whether a batch registers this broker, or changes its own or the cluster-wide configs."""
    resource_names = {config.resource_name for config in _list_broker_configs(batch)}
    return node_id in _list_registered_ids(batch) or not resource_names.isdisjoint(["", str(node_id)])


def _measure_age_ms(batches: list[Batch], node_id: int) -> int:
    last_change = next((batch for batch in reversed(batches) if _concerns(batch, node_id)), batches[0])
    return batches[-1].timestamp - last_change.timestamp


def _build_history(batches: list[Batch], *, is_whole: bool) -> ConfigHistory:
    changes = []
    registration_ages: dict[int, tuple[int, ...]] = {}
    for batch in batches:
        age_ms = batches[-1].timestamp - batch.timestamp
        for node_id in _list_registered_ids(batch):
            registration_ages[node_id] = (*registration_ages.get(node_id, ()), age_ms)
        for config in _list_broker_configs(batch):
            if is_thread_pool(config.name):
                resource = Resource(ConfigResourceType.BROKER, config.resource_name)
                changes.append(ConfigChange(age_ms, resource, config.name, config.value))
    return ConfigHistory(tuple(changes), registration_ages, is_whole)
