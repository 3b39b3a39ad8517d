"""Generates random requests that describe and alter configs.

Names and values come from small pools, so that requests affect each other. The pools omit configs that change how the
real node runs (listeners, connection limits, classes), and values that it accepts but cannot apply, because it then
keeps all its previous values.
"""

from __future__ import annotations

import random
import re
from collections.abc import Mapping, Sequence

from kafkaproto.common.constants import METADATA_TOPIC, ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    AlterConfigsRequest,
    DescribeConfigsRequest,
    IncrementalAlterConfigsRequest,
    alter_configs_request,
    describe_configs_request,
    incremental_alter_configs_request,
)
from kafkaproto.messages.base import Message
from tests.support.differential.steps import NODE_ID, Step, fixed_step

TOPIC = ConfigResourceType.TOPIC
BROKER = ConfigResourceType.BROKER
LOGGER = ConfigResourceType.BROKER_LOGGER
METRICS = ConfigResourceType.CLIENT_METRICS
GROUP = ConfigResourceType.GROUP

TOPICS = ("t0", "t1", "t2", "t3", "a.b", "a_b", "__x")
_MAX_TOPIC_LENGTH = 249
_UNUSUAL_TOPICS = ("", "a b", "..", "é", "x" * _MAX_TOPIC_LENGTH, "x" * (_MAX_TOPIC_LENGTH + 1), METADATA_TOPIC, "nope")
_CLUSTER_DEFAULT = ""
_OWN_ID = str(NODE_ID)
"""The resource name of the node that receives the requests."""
_BROKERS = (
    *(_CLUSTER_DEFAULT, _CLUSTER_DEFAULT, _OWN_ID, _OWN_ID),
    *("0", "1", "2", "7", "9990", "-1"),  # other nodes
    *(f"+{_OWN_ID}", f"0{_OWN_ID}"),  # unusual spellings
    *("abc", f" {_OWN_ID}", str(2**31)),  # not an int32
)
_GROUPS = ("g0", "g1", "g0", "g1", "", "a b", "é")
_INVALID_TYPES = (0, 1, 3, 5, 64, 127, -1)

Pool = Mapping[str, Sequence[str]]
"""Valid and invalid values for each config name."""
_TOPIC_VALUES: Pool = {
    "cleanup.policy": ("compact", "compact,delete", "delete,", "compact,compact", "", " delete , compact ", "x", ","),
    "compression.type": ("gzip", "GZIP", "producer", "x"),
    "delete.retention.ms": ("0", "-1", "9223372036854775807", "9223372036854775808"),
    "flush.ms": ("77", " 77 ", "+77", "0x10", ""),
    "internal.segment.bytes": ("2000000", "abc"),
    "leader.replication.throttled.replicas": ("*", "0:1", "0:1,0:1", "0", "*,*", ""),
    "max.compaction.lag.ms": ("1", "100", "0"),
    "message.timestamp.type": ("LogAppendTime", "logappendtime"),
    "min.cleanable.dirty.ratio": ("0.5", "1e-1", ".5f", "1.5", "NaN"),
    "min.compaction.lag.ms": ("0", "50", "500"),
    "min.insync.replicas": ("1", "2", "0", "1.0"),
    "no.such": ("1", ""),
    "preallocate": ("true", "TRUE", " false", "yes"),
    "remote.storage.enable": ("true", "false", "x"),
    "retention.ms": ("5000", "-1", "-2", "abc"),
    "segment.bytes": ("2000000", "1048576", "1048575", "14"),
    "segment.ms": ("1", "0", "604800000"),
    "unclean.leader.election.enable": ("true", "false"),
}
_BROKER_VALUES: Pool = {
    "background.threads": ("10", "12", "abc", "0"),
    "foo": ("1", ""),
    "group.consumer.assignment.interval.ms": ("2000", "-1"),
    "group.consumer.heartbeat.interval.ms": ("6000",),
    "listener.name.controller.ssl.keystore.type": ("PKCS12",),
    "listener.name.x.foo": ("1",),
    "listener.name.x.max.connections": ("5000", "abc", "-1"),
    "log.cleanup.policy": ("compact", "compact,delete", " compact ", "x", ""),
    "log.flush.interval.ms": ("99", " 98 "),
    "log.flush.scheduler.interval.ms": ("97",),
    "log.retention.hours": ("9", "abc", " 7 "),
    "log.retention.minutes": ("60", "-1"),
    "log.retention.ms": ("3000", "-1", " 2000 "),
    "log.roll.hours": ("7", "0"),
    "log.roll.jitter.ms": ("5",),
    "log.roll.ms": ("9000", "abc"),
    "log.segment.bytes": ("2000000", "3000000", "1", "x"),
    "max.compaction.lag.ms": ("1",),
    "message.max.bytes": ("999999", "-1"),
    "min.insync.replicas": ("1", "2", "0"),
    "node.id": ("8",),
    "process.roles": ("x",),
    "sasl.jaas.config": ("x",),
    "ssl.key.password": ("x",),
    "ssl.keystore.type": ("JKS",),
    "unclean.leader.election.enable": ("true", "x"),
    "unstable.api.versions.enable": ("true",),
}
# FATAL is the only valid root level here, because the mock's level applies to the whole test process.
_LOGGER_VALUES: Pool = {
    "root": ("FATAL", "fatal", "OFF", "", "ERROR "),
    "no.such": ("ERROR", "x"),
    "": ("ERROR",),
}
_METRICS_VALUES: Pool = {
    "interval.ms": ("100", "99", "3600000", "3600001", "abc", "", " 200 "),
    "match": (
        "client_id=a.*", "client_id", "foo=1", "client_id=[", "client_id=a,client_id=b", "client_id=a=b", "client_id=",
        " client_id = x ", "client_id=x=", "client_source_port=1,", r"client_id=\p{Alpha}(?<n>x)\k<n>",
    ),
    "metrics": ("a,b", "a,a", "", "*", ",", " a , b "),
    "no.such": ("1",),
    "log.cleanup.policy": ("compact",),
}  # fmt: skip
_GROUP_VALUES: Pool = {
    "consumer.assignment.interval.ms": ("0", "2000", "15001"),
    "consumer.assignor.offload.enable": ("false",),
    "consumer.heartbeat.interval.ms": ("5000", "4999", "15000", "15001", "0", "abc", " 6000 "),
    "consumer.session.timeout.ms": ("45000", "44999", "60000", "60001"),
    "errors.deadletterqueue.copy.record.enable": ("true", "x"),
    "errors.deadletterqueue.topic.name": ("dlq", "__dlq", " __dlq", "", "a b"),
    "log.cleanup.policy": ("compact",),
    "no.such": ("1",),
    "share.auto.offset.reset": (
        "earliest", "LATEST", "none", "by_duration:PT1H", "by_duration:p1dt-1m", "by_duration:-PT1S", "by_duration:P",
        "by_duration:PT-0.5S", "by_duration:PT1,5S", " latest ",
    ),
    "share.delivery.count.limit": ("2", "1", "10", "11"),
    "share.isolation.level": ("read_committed", "READ_COMMITTED"),
    "share.partition.max.record.locks": ("99", "100", "4000", "4001"),
    "share.record.lock.duration.ms": ("14999", "15000", "60001"),
    "streams.acceptable.recovery.lag": ("5", "-1"),
    "streams.assignor.name": ("sticky", "x", "", " sticky "),
    "streams.num.standby.replicas": ("2", "3"),
    "streams.num.warmup.replicas": ("3", "20", "21"),
    "streams.rack.aware.assignment.tags": ("a,b", "a,a", "", " a , b ", "a,"),
    "streams.task.offset.interval.ms": ("15000", "14999"),
}  # fmt: skip
_POOLS: Mapping[int, Pool] = {
    TOPIC: _TOPIC_VALUES,
    BROKER: _BROKER_VALUES,
    LOGGER: _LOGGER_VALUES,
    METRICS: _METRICS_VALUES,
    GROUP: _GROUP_VALUES,
}


def get_value_pool(resource_type: int) -> Pool:
    """Return the candidate values of each config of a resource type."""
    return _POOLS[resource_type]


def draw_topic_name(rng: random.Random) -> str:
    return rng.choice(TOPICS if rng.random() < 0.85 else _UNUSUAL_TOPICS)


def _draw_resources(rng: random.Random) -> list[tuple[int, str]]:
    """Draw resource types and names, sometimes with a duplicate."""
    resources = [_draw_resource(rng) for _ in range(rng.choice([0, 1, 1, 1, 1, 1, 2, 2, 3, 5]))]
    valid = [(resource_type, name) for resource_type, name in resources if resource_type in _POOLS]
    if valid and rng.random() < 0.06:
        resources.append(rng.choice(valid))
    return resources


def _draw_resource(rng: random.Random) -> tuple[int, str]:
    if rng.random() < 0.03:
        # The name is unique: a real controller never responds to AlterConfigs with two unknown types of one name.
        return rng.choice(_INVALID_TYPES), f"odd-{rng.randrange(10**9)}"
    resource_type = rng.choice([TOPIC, TOPIC, TOPIC, BROKER, BROKER, BROKER, GROUP, GROUP, METRICS, METRICS, LOGGER])
    return resource_type, _draw_resource_name(rng, resource_type)


def _draw_resource_name(rng: random.Random, resource_type: int) -> str:
    if resource_type == TOPIC:
        return draw_topic_name(rng)
    if resource_type == BROKER:
        return rng.choice(_BROKERS)
    if resource_type == LOGGER:
        return rng.choice((_OWN_ID,) * 5 + _BROKERS)
    return rng.choice(_GROUPS)


def draw_configs(rng: random.Random, resource_type: int) -> list[tuple[str, str | None]]:
    """Draw config names and values, sometimes with another type's configs, a null or a duplicate."""
    pool = _POOLS.get(resource_type, _TOPIC_VALUES)
    if rng.random() < 0.04:
        pool = rng.choice(list(_POOLS.values()))
    names = rng.sample(list(pool), min(len(pool), rng.choice([0, 1, 1, 1, 1, 2, 3])))
    if names and rng.random() < 0.05:
        names.append(names[0])
    return [(name, None if rng.random() < 0.05 else rng.choice(pool[name])) for name in names]


def draw_describe_configs(rng: random.Random, version: int) -> Message:
    resources = []
    for resource_type, name in _draw_resources(rng):
        pool = list(_POOLS.get(resource_type, _TOPIC_VALUES))
        keys: list[str] | None = rng.sample(pool, rng.choice([0, 1, 2, 3])) if rng.random() < 0.6 else None
        if resource_type == LOGGER:
            # The two sides have different loggers, so request only the root logger and an unknown one.
            keys = ["root", "x"]
        resources.append(
            describe_configs_request.DescribeConfigsResource(
                resource_type=resource_type,
                resource_name=name,
                configuration_keys=keys,
            )
        )
    request = DescribeConfigsRequest(resources=resources, include_synonyms=rng.random() < 0.7)
    if version >= 3:
        request.include_documentation = rng.random() < 0.2
    return request


def draw_alter_configs(rng: random.Random, _version: int) -> Message:
    resources = []
    for resource_type, name in _draw_resources(rng):
        entries = _draw_required_configs(rng, resource_type, name) + draw_configs(rng, resource_type)
        configs = [alter_configs_request.AlterableConfig(name=key, value=value) for key, value in entries]
        resources.append(
            alter_configs_request.AlterConfigsResource(resource_type=resource_type, resource_name=name, configs=configs)
        )
    validate_only = rng.random() < 0.3 or _has_prefixed_broker_id(resources)
    return AlterConfigsRequest(resources=resources, validate_only=validate_only)


def _has_prefixed_broker_id(resources) -> bool:
    """Return whether a broker id has a sign or a leading zero. Stored configs are compared only for plain ids."""
    names = [resource.resource_name for resource in resources if resource.resource_type == BROKER]
    return any(re.fullmatch(r"[+0]\d+", name) for name in names)


def _draw_required_configs(rng: random.Random, resource_type: int, name: str) -> list[tuple[str, str | None]]:
    """Usually keep the cluster's min.insync.replicas, which cannot be removed with eligible leader replicas."""
    is_cluster_default = resource_type == BROKER and name == _CLUSTER_DEFAULT
    if is_cluster_default and rng.random() < 0.8:
        return [("min.insync.replicas", "1")]
    return []


def draw_incremental_alter_configs(rng: random.Random, _version: int) -> Message:
    resources = []
    for resource_type, name in _draw_resources(rng):
        configs = [
            incremental_alter_configs_request.AlterableConfig(
                name=key, value=value, config_operation=_draw_operation(rng, value)
            )
            for key, value in draw_configs(rng, resource_type)
        ]
        resources.append(
            incremental_alter_configs_request.AlterConfigsResource(
                resource_type=resource_type, resource_name=name, configs=configs
            )
        )
    validate_only = rng.random() < 0.2 or _has_prefixed_broker_id(resources)
    return IncrementalAlterConfigsRequest(resources=resources, validate_only=validate_only)


def _draw_operation(rng: random.Random, value: str | None) -> int:
    # The comparison covers only well-formed operations.
    operations = [ConfigOperation.SET] * 4 + [ConfigOperation.DELETE] * 2
    if value is not None:
        operations += [ConfigOperation.APPEND, ConfigOperation.SUBTRACT]
    return rng.choice(operations)


def build_root_logger_change() -> Step:
    """Build the step that gives both sides the same root log level."""
    change = incremental_alter_configs_request.AlterableConfig(
        name="root", value="FATAL", config_operation=ConfigOperation.SET
    )
    resource = incremental_alter_configs_request.AlterConfigsResource(
        resource_type=LOGGER, resource_name=_OWN_ID, configs=[change]
    )
    return fixed_step(version=1, message=IncrementalAlterConfigsRequest(resources=[resource]))
