"""Asks the brokers for the groups that use another protocol than the classic one."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial

import trio

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.concurrency import gather_outcomes
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, error_name
from kafkaproto.messages import ListGroupsRequest, ListGroupsResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.checks.feature_switches import GROUP_SWITCHES, may_disable_groups
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED, Broker
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.probing import explain_failure

_LOAD_WAIT_S = 30.0
"""Coordinators load after each restart of a roll. Without a wait, the next plan would ask for a decision."""
_RETRY_S = 0.25


async def add_group_types(facts: ClusterFacts, discovery: Discovery, release_version: str | None) -> ClusterFacts:
    """Return the facts with `ClusterFacts.group_types`, if a restart may turn off a group protocol."""
    try:
        situation = Situation(facts, Goal(release_version=release_version))
    except GoalError:
        # The check stage reports an invalid target.
        return facts
    # The groups of a stopped broker have moved to the others.
    brokers = [broker for broker in facts.brokers.values() if broker.running is not False]
    if not brokers or not may_disable_groups(situation):
        return facts

    types: dict[str, str] = {}
    for listed in await gather_outcomes(partial(_list_groups, discovery=discovery), brokers):
        if isinstance(listed, ClientError):
            return replace(facts, group_types=explain_failure(BROKER, listed))
        if isinstance(listed, Unknown):
            return replace(facts, group_types=listed)
        types |= listed
    return replace(facts, group_types=types)


async def _list_groups(broker: Broker, discovery: Discovery) -> dict[str, str] | Unknown:
    if broker.address is None:
        return Unknown(f"broker {broker.node_id} has not responded")
    if broker.failed_directories == DIRECTORIES_DENIED:
        # Without that permission, ListGroups omits groups and returns no error.
        return Unknown("that needs DESCRIBE permission on the cluster")

    response = await _request_groups(broker.address, discovery)
    if response.error_code:
        return Unknown(f"ListGroups returned {error_name(response.error_code)}")
    types = {group.group_id: group.group_type.lower() for group in response.groups}
    if "" in types.values():
        return Unknown(f"the release of broker {broker.node_id} does not list their types")
    return {group: group_type for group, group_type in types.items() if group_type in GROUP_SWITCHES}


async def _request_groups(address: Address, discovery: Discovery) -> ListGroupsResponse:
    """Retry while coordinators load or the request fails. Raises ``ClientError``."""

    async def request() -> ListGroupsResponse:
        deadline = discovery.pool.make_node_deadline()
        connection = await discovery.connect(address, deadline)
        return await connection.read(ListGroupsRequest(), ListGroupsResponse, deadline)

    last_attempt = trio.current_time() + _LOAD_WAIT_S
    while trio.current_time() < last_attempt:
        with suppress(ClientError):
            response = await request()
            if response.error_code != ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
                return response
        await trio.sleep(_RETRY_S)
    return await request()
