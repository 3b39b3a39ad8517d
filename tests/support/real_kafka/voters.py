"""Starts real voters with files that ``real_nodes`` cannot have, such as those of TLS or of releases before 3.9."""

from mockcontroller.real_kafka.process import random_uuid, reserve_port
from tests.support.real_kafka.nodes import RealController, Voter, wait_until

_VOTER_STOP_TIMEOUT_S = 1.0
"""The last voters to stop would otherwise wait 5 s to hand leadership over to a majority that no longer exists."""


def create_voters(version, node_ids, quorum, directory, *, node_class=RealController, **options):
    """Return the voters of a new quorum, which have not started. The options are those of `RealController`."""
    voters = [Voter(node_id, reserve_port(), random_uuid()) for node_id in node_ids]
    return [
        node_class(version, node_id, quorum, voters=voters, folder=directory / f"node-{node_id}", **options)
        for node_id in node_ids
    ]


def start_voters(controllers, stack):
    """Start the voters of a quorum, which ``stack`` stops. Returns the active controller."""
    for controller in controllers:
        controller.format()
        controller.launch()
        stack.callback(controller.stop, timeout=_VOTER_STOP_TIMEOUT_S)
    for controller in controllers:
        controller.wait_until_ready()
    node_ids = [controller.node_id for controller in controllers]
    wait_until(lambda: all(controller.lists(*node_ids) for controller in controllers), "all voters are registered")
    wait_until(lambda: any(controller.active_id() == controller.node_id for controller in controllers), "a voter leads")
    return next(controller for controller in controllers if controller.active_id() == controller.node_id)
