"""Starts, rolls and ends all brokers of ``--real-brokers``. Imported only for that option."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.messages import UserScramCredentialRecord
from kafkaproto.protocol.scram import ScramKeys
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.node.errors import ClusterStateError, RealBrokerError
from mockcontroller.node.node_life import NodeStatus
from mockcontroller.node.process_runner import close_all, wait_until_all_ready
from mockcontroller.node.real_brokers.internal_topics import InternalTopicRequester
from mockcontroller.node.real_brokers.leadership import BrokerLeadership
from mockcontroller.node.real_brokers.restart import BrokerChanges
from mockcontroller.node.real_brokers.runner import BrokerRunner
from mockcontroller.real_kafka.quorum_member import Quorum
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_brokers.host import BrokerHost
    from mockcontroller.node.real_brokers.proxies import ProxyRunner


class RealBrokers:
    """Runs the real brokers of one cluster. `stop` must be called even if `start` fails."""

    def __init__(self, cluster: BrokerHost, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._cancel_scope = trio.CancelScope()
        self._proxies: dict[int, ProxyRunner] = {}
        self._roll_lock = trio.Lock()
        self.runners: dict[int, BrokerRunner] = {}
        self.leadership = BrokerLeadership(cluster, config)

    @property
    def brokers(self) -> list[SupervisedBroker]:
        """The brokers, including those that are down."""
        return [runner.process for runner in self.runners.values()]

    async def start(self, nursery: trio.Nursery) -> None:
        """Start the brokers, and return once all are unfenced and know one another.

        Raises `RealBrokerError` or ``ListenError``.
        """
        if self._config.proxies:
            from mockcontroller.node.real_brokers.proxies import open_proxies

            self._proxies = await open_proxies(self._cluster, self._config)
        await BrokerRunner.fetch_tools(partial(KafkaTools, self._config.version))
        try:
            quorum = self._describe_quorum()
            await self._write_credentials()
            self._launch(quorum)
        except (KafkaUnavailable, OSError) as error:
            raise RealBrokerError(str(error)) from error

        await wait_until_all_ready(self.runners.values())
        self._cluster.raft.broker_state.is_replaced = True
        self.brokers[0].tools.prepare_class_archive()
        nursery.start_soon(self._request_internal_topics)

    async def roll(self) -> None:
        """Restart one broker after another, each only while all replicas are in sync. Stops at the first failure."""
        # Two rolls could take two brokers down together.
        if self._roll_lock.locked():
            raise ClusterStateError("the brokers are already being rolled")
        for node_id, runner in self.runners.items():
            if runner.status is not NodeStatus.RUNNING:
                raise ClusterStateError(f"broker {node_id} is {runner.status}, and a roll needs all brokers running")
        async with self._roll_lock:
            await self.leadership.wait_until_in_sync()
            for runner in self.runners.values():
                await runner.stop()
                await runner.start(BrokerChanges())
                await self.leadership.wait_until_in_sync()

    async def stop(self) -> None:
        """Kill the brokers and delete their data, even if the caller is cancelled."""
        self._cancel_scope.cancel()
        await close_all(self.runners.values())
        with trio.CancelScope(shield=True):
            for proxy in self._proxies.values():
                await proxy.aclose()

    def _describe_quorum(self) -> Quorum:
        """Return the settings that a broker needs to join the mock's quorum."""
        cluster = self._cluster
        if cluster.active_id not in cluster.nodes:
            raise RealBrokerError("the quorum has no leader to register them")

        addresses = cluster.addresses()
        voter_ids = frozenset(cluster.state.voter_ids)
        if cluster.plan.nodes[0].dynamic:
            setting = ("controller.quorum.bootstrap.servers", ",".join(map(str, addresses.values())))
        else:
            entries = (f"{node_id}@{address}" for node_id, address in addresses.items() if node_id in voter_ids)
            setting = ("controller.quorum.voters", ",".join(entries))
        return Quorum(
            cluster_id=cluster.cluster_id,
            voter_ids=voter_ids,
            active=addresses[cluster.active_id],
            listener=cluster.plan.listeners[0].name,
            found_by=setting,
        )

    async def _write_credentials(self) -> None:
        """Append the SCRAM users to the metadata log, which is the only place where a real broker looks for them."""
        records = []
        for mechanism, passwords in self._config.scram_passwords.items():
            for user, password in passwords.items():
                keys = await trio.to_thread.run_sync(ScramKeys.of_password, password, mechanism)
                records.append(UserScramCredentialRecord(name=user, mechanism=mechanism, **keys._asdict()))
        if records:
            controller = self._cluster.nodes[self._cluster.active_id].controller
            await controller.append(data_batch(controller.state, *records))

    def _launch(self, quorum: Quorum) -> None:
        if self._cancel_scope.cancel_called:
            raise RealBrokerError("the mock has stopped")
        BrokerRunner.check_limit(added_count=len(self._config.node_ids))
        for node_id in self._config.node_ids:
            runner = BrokerRunner(self._cluster, self._config, quorum, node_id, self._proxies.get(node_id))
            self.runners[node_id] = runner
            runner.launch()

    async def _request_internal_topics(self) -> None:
        requester = InternalTopicRequester(self._cluster, self._config)
        self._cluster.raft.broker_state.on_missing_internal_topic = requester.request
        with self._cancel_scope:
            await requester.run()
