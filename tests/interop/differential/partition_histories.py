"""Runs random histories of brokers and partitions against a real controller and a mock at the same time.

The brokers are simulated: they register, send heartbeats, report ISRs and directories, stop, and are killed. The
records that each side writes to its log are compared after every step.
"""

import random
from collections.abc import Callable

from kafkaproto.messages import UnregisterBrokerRequest
from tests.interop.differential import user_steps
from tests.interop.differential.pair import DifferenceError, Pair
from tests.interop.differential.partition_actions import PartitionActions
from tests.interop.differential.simulated_cluster import SimulatedCluster

INITIAL_BROKER_IDS = (1, 2, 3)
SPARE_BROKER_ID = 4


class History:
    """Applies random actions to both controllers. An action does nothing if there is no broker to which it applies."""

    def __init__(self, pair: Pair, rng: random.Random) -> None:
        self._pair = pair
        self._rng = rng
        self._cluster = SimulatedCluster(pair, broker_ids=[*INITIAL_BROKER_IDS, SPARE_BROKER_ID])
        self._partitions = PartitionActions(self._cluster, rng)

    def run_and_compare(self, action_count: int) -> None:
        """Start the initial brokers, and apply random actions. Raises AssertionError at the first difference."""
        for broker_id in INITIAL_BROKER_IDS:
            self._cluster.start_broker(broker_id)
        for action in self._draw_actions(action_count):
            had_stale_leader = self._has_stale_last_known_leader()
            try:
                action()
            except DifferenceError:
                # A cancelled reassignment can leave a last known leader that is not a replica. Once ISR and ELR are
                # empty, real Kafka fails to look up its directory and resigns. The mock skips that candidate.
                failed_in_election = "PartitionChangeBuilder.canElectLastKnownLeader" in self._pair.real_node.log()
                if not (had_stale_leader and failed_in_election):
                    raise
                self._pair.tally.excluded["rest of a history: the last known leader is not a replica"] += 1
                return

    def _has_stale_last_known_leader(self) -> bool:
        for _, partition in self._partitions.list_partitions():
            if any(broker_id not in partition.replicas for broker_id in partition.last_known_elr or ()):
                return True
        return False

    def _draw_actions(self, count: int) -> list[Callable[[], None]]:
        weights = {
            self._partitions.create_topic: 5,
            self._partitions.alter_config: 3,
            self._partitions.add_partition: 2,
            self._partitions.alter_isr: 10,
            self._partitions.start_reassignment: 6,
            self._partitions.cancel_reassignment: 2,
            self._partitions.elect_leaders: 4,
            self._partitions.assign_directory: 3,
            self._stop_broker: 3,
            self._kill_broker: 3,
            self._start_broker: 9,
            self._fence_and_unfence_broker: 1,
            self._unregister_broker: 1,
            self._partitions.delete_topic: 1,
            self._lose_directory: 1,
            self._alter_quotas: 3,
            self._alter_credentials: 3,
        }
        return self._rng.choices(list(weights), list(weights.values()), k=count)

    def _stop_broker(self) -> None:
        running = self._cluster.list_running()
        if not running:
            return
        broker_id = self._rng.choice(running)
        if self._rng.random() < 0.5:
            self._request_shutdown_while_others_lag(broker_id)
        self._cluster.stop_broker(broker_id)

    def _request_shutdown_while_others_lag(self, broker_id: int) -> None:
        """Delay a controlled shutdown by brokers that lag on the metadata log, and then let them catch up."""
        for other_id in self._cluster.list_running():
            if other_id != broker_id:
                self._cluster.send_heartbeat(other_id, offset=0)
        # The first heartbeat begins the shutdown, and the second asks whether it may complete.
        self._cluster.send_heartbeat(broker_id, want_shut_down=True)
        self._cluster.send_heartbeat(broker_id, want_shut_down=True)
        self._cluster.send_heartbeats(without=broker_id)

    def _kill_broker(self) -> None:
        running = self._cluster.list_running()
        if running:
            self._cluster.kill_broker(self._rng.choice(running))

    def _start_broker(self) -> None:
        stopped = [broker.broker_id for broker in self._cluster.brokers.values() if not broker.is_running]
        if stopped:
            self._cluster.start_broker(self._rng.choice(stopped))

    def _fence_and_unfence_broker(self) -> None:
        running = self._cluster.list_running()
        if running:
            broker_id = self._rng.choice(running)
            self._cluster.send_heartbeat(broker_id, want_fence=True)
            self._cluster.send_heartbeat(broker_id)

    def _unregister_broker(self) -> None:
        stopped = [
            broker.broker_id
            for broker in self._cluster.brokers.values()
            if not broker.is_running and broker.start_count > 0
        ]
        if stopped:
            self._cluster.send_and_compare(UnregisterBrokerRequest(broker_id=self._rng.choice(stopped)), version=0)

    def _lose_directory(self) -> None:
        candidates = [
            broker_id
            for broker_id in self._cluster.list_running()
            if len(self._cluster.brokers[broker_id].directories) > 1
        ]
        # A real controller fails on a directory whose topics were deleted.
        if candidates and not self._partitions.has_deleted_topics:
            broker = self._cluster.brokers[self._rng.choice(candidates)]
            lost_directory = broker.directories.pop()
            self._cluster.send_heartbeat(broker.broker_id, offline_log_dirs=[lost_directory])

    def _alter_quotas(self) -> None:
        version = 1
        self._cluster.send_and_compare(user_steps.draw_alter_client_quotas(self._rng, version), version=version)

    def _alter_credentials(self) -> None:
        version = 0
        self._cluster.send_and_compare(
            user_steps.draw_alter_user_scram_credentials(self._rng, version), version=version
        )
