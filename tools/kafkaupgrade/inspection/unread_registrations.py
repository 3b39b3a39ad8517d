"""Finds the registered controllers, and the role of each node that fetches, if the metadata log cannot be read.

DescribeCluster shows neither a registration's release nor whether it is decommissioned. A node that fetches counts as a
broker unless it is listed there, so a broker that reuses a stale controller's id looks like that controller.
"""

from __future__ import annotations

from dataclasses import replace

from kafkaproto.client.cluster_description import try_description
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.observations import Responses

_NO_BROKER_ADDRESS = Unknown("controllers do not list the brokers; use --bootstrap-server")


async def list_registered_controllers(
    discovery: Discovery, responses: Responses, leader_id: int
) -> frozenset[int] | None:
    """Return the controllers that the leader lists in DescribeCluster, or ``None`` if it does not list any.

    That needs ALTER permission and metadata.version 3.7-IV0. A controller without the client's listener is left out.
    """
    leader = responses.probes.get(leader_id)
    if leader is None:
        return None
    deadline = discovery.pool.make_node_deadline()
    try:
        connection = await discovery.connect(leader.address, deadline)
        cluster = await try_description(connection, deadline)
    except ClientError:
        # The report lists the registrations as not checked in any case.
        return None
    return None if cluster is None else frozenset(node.id for node in cluster.nodes)


def mark_described_controllers(facts: ClusterFacts, described_ids: frozenset[int]) -> ClusterFacts:
    """Note for each controller whether DescribeCluster lists it."""
    controllers = [
        replace(controller, is_described=node_id in described_ids) for node_id, controller in facts.controllers.items()
    ]
    return facts.with_controllers(*controllers)


def add_inferred_brokers(facts: ClusterFacts, observer_ids: list[int]) -> tuple[ClusterFacts, Responses]:
    """Add these nodes, which fetch and are not known as controllers, as brokers.

    Returns the new facts, and responses that say why the brokers were not asked.
    """
    unknown = _NO_BROKER_ADDRESS
    brokers = [
        Broker(node_id=node_id, ranges=unknown, fenced=False, running=unknown, is_inferred=True)
        for node_id in observer_ids
    ]
    nodes = format_names("node", observer_ids)
    assumption = f"A node that fetches the log and is not listed as a controller is a broker: {nodes}."
    facts = replace(facts.with_brokers(*brokers), assumptions=(*facts.assumptions, assumption))
    return facts, Responses(failures=dict.fromkeys(observer_ids, unknown))
