"""Adds the current leader and its address to injected leader errors, as a broker does to its own (KIP-951)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.metadata_cache import choose_endpoint
from mockcontroller.decisions.partitions.change_builder import NO_LEADER

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.topics import Topics
    from mockcontroller.exchange.requests import RequestContext
    from mockcontroller.faults.actions import Quorum


def add_current_leaders(response: Any, code: int, context: RequestContext, quorum: Quorum, broker_id: int) -> None:
    """Complete the response of the broker ``broker_id``, for the partitions that have the injected error ``code``."""
    request = context.request
    image = quorum.committed if context.stale_image is None else context.stale_image
    leader_ids = _set_leaders(response, request.api_key, code, image.topics)

    # A follower takes addresses from the metadata log.
    replica_state = getattr(request.body, "replica_state", None)
    if replica_state is not None and replica_state.replica_id >= 0:
        return

    # A proxied broker registers the addresses of its proxy, so the client stays within the reach of faults.
    registration = image.brokers.get(broker_id)
    own_endpoints = (
        registration.endpoints if registration else quorum.state.raft.broker_state.endpoints.get(broker_id, ())
    )
    listener = next((endpoint for endpoint in own_endpoints if endpoint.name == context.client.listener), None)
    listed_ids = {endpoint.node_id for endpoint in response.node_endpoints}
    for leader_id in sorted(leader_ids - listed_ids):
        leader = image.brokers.get(leader_id)
        if leader is None or leader.fenced:
            continue
        endpoint = choose_endpoint(leader, listener)
        if endpoint is not None:
            entry_type = response.STRUCTS["NodeEndpoint"]
            entry = entry_type(node_id=leader_id, host=endpoint.host, port=endpoint.port, rack=leader.rack)
            response.node_endpoints.append(entry)


def _set_leaders(response: Any, api_key: int, code: int, topics: Topics) -> set[int]:
    """Set the leader of each known partition with that error, unless the broker has set it. Returns their ids."""
    leader_ids = set()
    for topic in response.responses:
        if api_key == ApiKey.PRODUCE:
            # A version has either the name or the id.
            topic_id = topics.id_of(topic.name) or topic.topic_id
            results = [(result.index, result) for result in topic.partition_responses]
        else:
            topic_id = topic.topic_id
            results = [(result.partition_index, result) for result in topic.partitions]

        for index, result in results:
            partition = topics.partitions(topic_id).get(index)
            if partition is not None and result.error_code == code and result.current_leader.leader_id == NO_LEADER:
                result.current_leader.leader_id = partition.leader
                result.current_leader.leader_epoch = partition.leader_epoch
                leader_ids.add(partition.leader)
    return leader_ids
