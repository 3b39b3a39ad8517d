"""A reconciler that gives a dynamic KRaft quorum the desired controllers, as the core of an operator would.

It keeps no state between passes. Each pass reads the cluster and takes at most one step, so a lost response, a new
leader and a restart of the operator need no code of their own.
"""

import logging
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Protocol

from kafkaproto.client import ClientConfig, ClientError, QuorumInfo, RaftEndpoint, Replica, UnsupportedByServerError
from kafkaproto.client.blocking import AdminClient

logger = logging.getLogger(__name__)

READS_PER_WATCH = 20


class Platform(Protocol):
    """The system that runs the controllers, such as Kubernetes."""

    def list_controllers(self) -> Mapping[int, RaftEndpoint]:
        """Return the endpoint of each controller that exists, running or not, by node id."""

    def create_controller(self, node_id: int) -> None:
        """Start a controller with an empty disk, formatted with --no-initial-controllers, and without auto-join."""

    def delete_controller(self, node_id: int) -> None:
        """Delete a controller and its disk, and return once its process has ended."""


@dataclass(frozen=True)
class Reconciler:
    platform: Platform
    config: ClientConfig
    """The client's settings.

    Set ``expect_cluster_id``, since another cluster may get a deleted node's address. Also set ``request_timeout_ms``
    to a few seconds, since a frozen controller can cost each pass that long.
    """
    watch_s: float = 1.0
    """How long a pass waits for a controller's next fetch. A running node fetches at least twice a second."""
    reregister: bool = False
    """Whether to rewrite a registration that the cluster cannot delete, as on stock Kafka below 4.4-IV2."""

    def reconcile(self, desired_ids: set[int]) -> bool:
        """Run one pass, and return whether the cluster is in the desired state. If not, call it again later."""
        controllers = self.platform.list_controllers()
        if missing_ids := desired_ids - controllers.keys():
            self.platform.create_controller(min(missing_ids))
            return False

        addresses = [f"{endpoint.host}:{endpoint.port}" for endpoint in controllers.values()]
        # The client must not repeat a change, since the state that made it safe may be gone by then.
        config = replace(self.config, retries=0)
        try:
            with AdminClient(bootstrap_controllers=addresses, config=config) as admin:
                return self._take_step(admin, desired_ids, controllers)
        except ClientError as error:
            # The change may have been made or not. The next pass will see which.
            logger.warning("the pass failed: %s", error)
            return False

    def _take_step(self, admin: AdminClient, desired_ids: set[int], controllers: Mapping[int, RaftEndpoint]) -> bool:
        # The leader holds a fetch for up to 500 ms, and may then count it again although its sender has died.
        # So only the second watch shows which controllers run.
        quorum = self._watch_fetches(admin, admin.describe_metadata_quorum(), controllers.keys())
        later = self._watch_fetches(admin, quorum, controllers.keys())
        # The leader also reports a voter change that is not committed, and that the next leader may undo.
        if later.leader_epoch != quorum.leader_epoch or later.high_watermark < get_leader(quorum).log_end_offset:
            logger.info("waiting for a stable leader that has committed its log")
            return False

        live_voters = [voter for voter in quorum.voters if is_live(voter, quorum, later)]
        voter_ids = {voter.replica_id for voter in quorum.voters}
        candidates = {
            observer.replica_id: observer
            for observer in quorum.observers
            if observer.replica_id in desired_ids and is_live(observer, quorum, later)
        }
        if new_ids := candidates.keys() - voter_ids:
            node_id = min(new_ids)
            admin.add_raft_voter(node_id, candidates[node_id].directory_id, [controllers[node_id]])
            return False

        # A voter whose node observes has lost its disk. Any other voter leaves only after its successors have joined.
        leaving_ids = candidates.keys() | (voter_ids - desired_ids if desired_ids <= voter_ids else set())
        leaving = [voter for voter in quorum.voters if voter.replica_id in leaving_ids]
        if leaving:
            # A dead voter goes first, since its removal costs no vote. The leader goes last, which saves elections.
            voter = min(leaving, key=lambda voter: (voter in live_voters, voter.replica_id == quorum.leader_id))
            remaining_votes = sum(other != voter for other in live_voters)
            if 2 * remaining_votes > len(quorum.voters) - 1:
                admin.remove_raft_voter(voter.replica_id, voter.directory_id)
            else:
                logger.warning("keeping voter %d: the other live voters would be no majority", voter.replica_id)
            return False
        if voter_ids != desired_ids:
            logger.info("waiting for controllers %s to catch up", sorted(desired_ids - voter_ids))
            return False

        if surplus_ids := controllers.keys() - desired_ids:
            self.platform.delete_controller(min(surplus_ids))
            return False

        # This comes last, since a running controller registers again. A marked registration stays listed, and
        # decommissioning it again changes nothing.
        for node in admin.describe_cluster().nodes:
            if node.id not in desired_ids:
                try:
                    admin.decommission_controller(node.id, reregister=self.reregister)
                except UnsupportedByServerError:
                    logger.warning("controller %d stays registered: this release has no UnregisterController", node.id)
        return len(live_voters) == len(desired_ids)

    def _watch_fetches(self, admin: AdminClient, quorum: QuorumInfo, node_ids: Collection[int]) -> QuorumInfo:
        """Describe the quorum again, once the replicas of these nodes have fetched or ``watch_s`` has passed."""
        replicas = [replica for replica in (*quorum.voters, *quorum.observers) if replica.replica_id in node_ids]
        deadline = time.monotonic() + self.watch_s
        while True:
            is_last_read = time.monotonic() >= deadline
            later = admin.describe_metadata_quorum()
            if is_last_read or all(is_live(replica, quorum, later) for replica in replicas):
                return later
            time.sleep(self.watch_s / READS_PER_WATCH)


def get_leader(quorum: QuorumInfo) -> Replica:
    """Return the leader, which is an observer while it commits its own removal."""
    replicas = [replica for replica in (*quorum.voters, *quorum.observers) if replica.replica_id == quorum.leader_id]
    return max(replicas, key=lambda replica: replica.last_fetch_timestamp)


def is_live(replica: Replica, quorum: QuorumInfo, later: QuorumInfo) -> bool:
    """Return whether a replica has fetched between two descriptions, and has the records committed before them."""
    # The leader reports its clock as its own fetch time, so the operator's clock does not matter.
    start_ms = get_leader(quorum).last_fetch_timestamp
    return any(
        other.last_fetch_timestamp > start_ms and other.log_end_offset >= quorum.high_watermark
        for other in (*later.voters, *later.observers)
        if (other.replica_id, other.directory_id) == (replica.replica_id, replica.directory_id)
    )
