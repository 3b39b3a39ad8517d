"""Asks each bootstrap address for its cluster and quorum, since an inspection reads only the first that responds.

Two leaders prove no split, because one may just have replaced the other. A replaced leader no longer gets the fetches
of a majority. So two quorums count only if each leader keeps its epoch, and a majority of its voters fetches from it
after both leaders have been seen.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TypeVar

import trio

from kafkaproto.client import fetch_activity
from kafkaproto.client.cluster_description import is_broker, try_description
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AdminError, ClientError
from kafkaproto.client.fetch_activity import FetchActivity, watch_fetches
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.raft_fetch import confirm_cluster_id
from kafkaproto.client.views import Node
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from kafkaupgrade.facts.cluster import BootstrapGroup, ClusterFacts, Gap
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs

T = TypeVar("T")

_RESPONSE_S = 2.0
"""How long an address may take to respond. The facts of a gate become that much older if a node hangs."""
_NO_LEADER_FOUND = "it does not lead, and has named no leader that responds; naming one needs ALTER on the cluster"


@dataclass(slots=True)
class _View:
    """What one bootstrap address has shown. Whatever it has shown before a failure still counts."""

    address: Address
    cluster_id: str | None = None
    named_leader: Node | None = None
    """The active controller, if the address leads to a controller that lists it."""
    is_follower: bool = False
    quorum: QuorumInfo | None = None
    described_at: Address | None = None
    """The address that has returned ``quorum``. For a follower, it is that of the leader."""
    failure: str = f"it did not describe the quorum within {_RESPONSE_S:g} s"
    """Why there is no ``quorum``."""


class BootstrapSurvey:
    """Compares the operator's bootstrap addresses any number of times, on connections that last until `aclose`."""

    def __init__(self, inputs: Inputs) -> None:
        bootstrap = parse_addresses(inputs.bootstrap_controllers or inputs.bootstrap_servers or "")
        self._addresses = [address for address in bootstrap if str(address) not in inputs.spare_addresses]
        config = inputs.for_controllers if inputs.bootstrap_servers is None else inputs.for_brokers
        # Unlike a client, a pool accepts the nodes of any cluster.
        self._pool = ConnectionPool(config, inputs.connect, SchemaSet.bundled(), self._addresses)

    async def aclose(self) -> None:
        """Close all connections."""
        await self._pool.aclose()

    async def add_findings(self, facts: ClusterFacts) -> ClusterFacts:
        """Add the groups of addresses that disagree, and a gap for each address that could not be compared."""
        if len(self._addresses) < 2:
            return facts
        views = [_View(address) for address in self._addresses]
        await _run_all(self._ask, views, _RESPONSE_S)
        await self._ask_leaders(views)

        identified = [view for view in views if view.cluster_id is not None]
        groups = _group_views(identified, lambda first, second: first.cluster_id == second.cluster_id)
        if len(groups) < 2:
            described = [view for view in views if view.quorum is not None]
            groups = await self._confirm_quorums(_group_views(described, _have_same_leader))
        if len(groups) > 1:
            return replace(facts, bootstrap_groups=tuple(map(_describe_group, groups)))

        gaps = [
            Gap(f"the quorum of the bootstrap address {view.address}", Unknown(view.failure, inherent=True))
            for view in views
            if view.quorum is None
        ]
        return replace(facts, gaps=(*facts.gaps, *gaps))

    async def _ask(self, view: _View) -> None:
        deadline = self._pool.make_node_deadline()
        try:
            connection = await self._pool.connect(view.address, deadline)
            description = await try_description(connection, deadline)
            if description is not None:
                view.cluster_id = description.cluster_id
                # A broker names any broker as the controller.
                view.named_leader = None if is_broker(connection) else description.node(description.controller_id)
            if await self._may_describe_quorum(view, connection, deadline):
                view.quorum = await read_quorum(connection, deadline)
                view.described_at = view.address
            else:
                view.failure = "it has not confirmed the expected cluster id"
        except ClientError as error:
            view.is_follower = isinstance(error, AdminError) and error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
            view.failure = _NO_LEADER_FOUND if view.is_follower else str(error).rstrip(". ")

    async def _may_describe_quorum(self, view: _View, connection: Connection, deadline: float) -> bool:
        """Return whether a node is in the expected cluster, if any. Another cluster is asked only for its id."""
        expected_id = self._pool.config.expect_cluster_id
        if expected_id is None:
            return True
        if view.cluster_id is None and not is_broker(connection):
            # A controller that does not return its cluster id still confirms or denies one.
            matches = await confirm_cluster_id(connection, expected_id, deadline)
            if matches is not None:
                view.cluster_id = expected_id if matches else f"other than {expected_id}"
        return view.cluster_id == expected_id

    async def _ask_leaders(self, views: Sequence[_View]) -> None:
        """Give each follower the quorum of the leader that it names. Most lists have that leader's address too."""
        leaders = {(view.cluster_id, view.named_leader): view for view in views if view.quorum is not None}
        followers = [view for view in views if view.is_follower and view.named_leader is not None]
        further_leaders = {
            (view.cluster_id, view.named_leader): _View(view.named_leader.address)
            for view in followers
            if view.named_leader is not None and not view.named_leader.address.is_wildcard
        }
        further_leaders = {key: view for key, view in further_leaders.items() if key not in leaders}
        await _run_all(self._ask, further_leaders.values(), _RESPONSE_S)

        # From this machine, an advertised address may lead to any other node.
        leaders |= {key: view for key, view in further_leaders.items() if key == (view.cluster_id, view.named_leader)}
        for view in followers:
            if leader := leaders.get((view.cluster_id, view.named_leader)):
                view.quorum, view.described_at = leader.quorum, leader.described_at

    async def _confirm_quorums(self, groups: Sequence[list[_View]]) -> list[list[_View]]:
        """Return those of several groups whose leader still has a majority."""
        confirmed_addresses = set()

        async def confirm(view: _View) -> None:
            async def describe() -> QuorumInfo:
                assert view.described_at is not None
                deadline = self._pool.make_node_deadline()
                return await read_quorum(await self._pool.connect(view.described_at, deadline), deadline)

            assert view.quorum is not None
            with suppress(ClientError):
                activity = await watch_fetches(await describe(), describe, until=_has_fetching_majority)
                if activity.after.leader_epoch == view.quorum.leader_epoch and _has_fetching_majority(activity):
                    view.quorum = activity.after
                    confirmed_addresses.add(view.address)

        if len(groups) > 1:
            await _run_all(confirm, [group[0] for group in groups], fetch_activity.WATCH_S + _RESPONSE_S)
        return [group for group in groups if group[0].address in confirmed_addresses]


async def _run_all(function: Callable[[T], Awaitable[None]], items: Iterable[T], limit_s: float) -> None:
    """Call the function for all items at once, and abandon the calls that take longer than the limit."""
    with trio.move_on_after(limit_s):
        async with trio.open_nursery() as nursery:
            for item in items:
                nursery.start_soon(function, item)


def _group_views(views: Iterable[_View], agree: Callable[[_View, _View], bool]) -> list[list[_View]]:
    """Group the views that agree with each other."""
    groups: list[list[_View]] = []
    for view in views:
        group = next((group for group in groups if all(agree(member, view) for member in group)), None)
        if group is None:
            groups.append([view])
        else:
            group.append(view)
    return groups


def _have_same_leader(first_view: _View, second_view: _View) -> bool:
    """Return whether nothing tells two leaders apart. An old broker returns neither directory ids nor endpoints."""
    first, second = first_view.quorum, second_view.quorum
    assert first is not None
    assert second is not None
    if (first.leader_id, first.leader_epoch) != (second.leader_id, second.leader_epoch):
        return False

    leader_id = first.leader_id
    replicas = (*first.voters, *second.voters)
    directory_ids = {
        voter.directory_id for voter in replicas if voter.replica_id == leader_id and voter.directory_id.int
    }
    first_endpoints, second_endpoints = (set(quorum.endpoints.get(leader_id, ())) for quorum in (first, second))
    have_other_endpoints = bool(first_endpoints and second_endpoints) and first_endpoints.isdisjoint(second_endpoints)
    return len(directory_ids) <= 1 and not have_other_endpoints


def _has_fetching_majority(activity: FetchActivity) -> bool:
    voters = activity.after.voters
    fetching = [voter for voter in voters if activity.find_fetching(voters, voter.replica_id) is not None]
    return len(fetching) >= count_majority([voter.replica_id for voter in voters])


def _describe_group(views: Sequence[_View]) -> BootstrapGroup:
    quorum = next((view.quorum for view in views if view.quorum is not None), None)
    return BootstrapGroup(
        addresses=tuple(view.address for view in views),
        cluster_id=next((view.cluster_id for view in views if view.cluster_id is not None), None),
        leader_id=None if quorum is None else quorum.leader_id,
        voter_ids=() if quorum is None else tuple(voter.replica_id for voter in quorum.voters),
    )
