"""Finds the topics and brokers that a warning about a defect of a patch release names."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.wording import format_names
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade.checks.patch_conditions import (
    QUOTA_CALLBACK,
    RETENTION_BYTES,
    TIERED_TOPIC,
    may_use_tiered_storage,
    read_next_value,
)
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_BROKER_RETENTION_BYTES = "log.retention.bytes"
_NO_LIMIT = "-1"


class Exposure(NamedTuple):
    """The part of a cluster that a defect may affect."""

    subject: str = ""
    """A phrase that names it, or nothing for the whole cluster."""
    node_ids: tuple[int, ...] = ()
    topics: tuple[str, ...] = ()
    workaround: str = ""
    """What averts the defect without another release."""
    is_choice: bool = False
    """Whether the plan's restarts put these topics' data at risk, so that the operator must avert or accept that."""


def find_quota_callbacks(situation: Situation) -> Exposure | None:
    """Return the brokers that have a custom quota callback."""
    # static_configs_are_accepted reports the nodes whose configs are unknown as a whole.
    known_members = [member for member in situation.broker_members if not isinstance(member.config.next, Unknown)]
    node_ids = tuple(
        member.node_id for member in known_members if read_setting(member.config.next, QUOTA_CALLBACK) != ""
    )
    return Exposure(format_names("broker", node_ids), node_ids=node_ids) if node_ids else None


def find_size_limited_tiered_topics(situation: Situation) -> Exposure | None:
    """Return the tiered topics with size retention, which may be among those that could not be read."""
    configs = situation.facts.dynamic_configs
    topics = [] if isinstance(configs, Unknown) else _list_size_limited_tiered_topics(situation, configs)
    has_restarts = bool(situation.outdated)
    workaround = f"set {RETENTION_BYTES}={_NO_LIMIT} on those topics"
    if topics:
        subject = format_names("topic", topics)
        return Exposure(subject, topics=tuple(topics), workaround=workaround, is_choice=has_restarts)
    has_unseen_topics = isinstance(configs, Unknown) or situation.partition_gap is not None
    if has_restarts and has_unseen_topics and may_use_tiered_storage(situation):
        return Exposure(f"any tiered topic with {RETENTION_BYTES}", workaround=workaround)
    return None


def _list_size_limited_tiered_topics(situation: Situation, configs: DynamicConfigs) -> list[str]:
    """Return the tiered topics that have a ``retention.bytes``, or may inherit one."""
    broker_limits = [_read_broker_limit(member, configs) for member in situation.broker_members]
    inherits_limit = not broker_limits or any(map(_is_limit, broker_limits))

    names = []
    for owner in configs.find_owners(TIERED_TOPIC):
        values = configs[owner]
        is_tiered = owner.type == ConfigResourceType.TOPIC and values[TIERED_TOPIC].strip().lower() == "true"
        has_limit = _is_limit(values[RETENTION_BYTES]) if RETENTION_BYTES in values else inherits_limit
        if is_tiered and has_limit:
            names.append(owner.name)
    return sorted(names)


def _read_broker_limit(member: Member, configs: DynamicConfigs) -> str | Unknown:
    for owner in (Resource(ConfigResourceType.BROKER, str(member.node_id)), ALL_BROKERS):
        if _BROKER_RETENTION_BYTES in configs.get(owner, {}):
            return configs[owner][_BROKER_RETENTION_BYTES]
    return read_next_value(member, _BROKER_RETENTION_BYTES, _NO_LIMIT)


def _is_limit(value: str | Unknown) -> bool:
    size = None if isinstance(value, Unknown) else whole_number(value.strip(), bits=64)
    return size is None or size >= 0
