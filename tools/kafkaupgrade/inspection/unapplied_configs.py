"""Asks the brokers whether they run with their stored dynamic configs, which a start may have dropped."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace

import trio

from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.common.constants import LISTENER_PREFIX
from kafkaupgrade.checks.start_replay import StoredConfigs, choose_known_release, may_be_rejected, select_applied
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_NUMBER = re.compile(r"[+-]?[0-9]+(\.[0-9]*)?(e[+-]?[0-9]+)?")


async def add_unapplied_configs(facts: ClusterFacts, discovery: Discovery) -> ClusterFacts:
    """Return the facts with `Broker.unapplied_configs`, for each broker with a config that a start can reject."""
    configs = facts.dynamic_configs
    if isinstance(configs, Unknown):
        return facts
    brokers = []

    async def ask(broker: Broker, stored: Mapping[str, str]) -> None:
        assert broker.address is not None
        deadline = discovery.pool.make_node_deadline()
        # The rule takes a broker that was not asked to have dropped its configs.
        with suppress(ClientError):
            connection = await discovery.connect(broker.address, deadline)
            described = await read_own_configs(connection, [broker.node_id], list(stored), deadline)
            values = {config.name: _parse(config.value or "") for config in described if not config.is_sensitive}
            names = sorted(name for name in stored if name in values and values[name] != _parse(stored[name]))
            brokers.append(replace(broker, unapplied_configs=tuple((name, stored[name].strip()) for name in names)))

    async with trio.open_nursery() as nursery:
        for member in Situation(facts, Goal()).broker_members:
            broker = member.broker
            assert broker is not None
            stored = StoredConfigs.of(configs, broker.node_id)
            may_be_dropped = broker.address is not None and any(map(may_be_rejected, stored.names))
            if may_be_dropped and (values := _select_comparable(stored, member.release)):
                nursery.start_soon(ask, broker, values)
    return facts.with_brokers(*brokers)


def _select_comparable(stored: StoredConfigs, release: str | Unknown) -> dict[str, str]:
    """Return the numbers and flags that the broker should run with. It prints other values in forms of its own."""
    cluster_wide, own = select_applied(stored, choose_known_release(release))
    values = {**cluster_wide, **own}
    return {
        name: text for name, text in values.items() if _parse(text) is not None and not name.startswith(LISTENER_PREFIX)
    }


def _parse(text: str) -> float | str | None:
    """Return a flag or a number. A broker prints a double such as 52428800 as 5.24288E7."""
    text = text.strip().lower()
    if text in ("true", "false"):
        return text
    return float(text) if _NUMBER.fullmatch(text) else None
