"""Starts, watches and stops the processes of ``--real-brokers``. Imported only for that option."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

import trio

from kafkaproto.messages import UserScramCredentialRecord
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.scram import ScramKeys
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.node.broker_probe import has_applied
from mockcontroller.node.cluster import Cluster, RealBrokerError
from mockcontroller.node.internal_topics import InternalTopicRequester
from mockcontroller.options.table import MAX_REAL_BROKERS
from mockcontroller.real_kafka.errors import KafkaUnavailable
from mockcontroller.real_kafka.process import READY_TIMEOUT_S, running_nodes
from mockcontroller.real_kafka.quorum_member import Quorum
from mockcontroller.real_kafka.supervised_broker import SupervisedBroker
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.metadata.brokers import BrokerRegistration
    from mockcontroller.node.broker_proxies import BrokerProxies
    from mockcontroller.node.real_broker_config import RealBrokerConfig

_POLL_S = 0.02
_WATCH_S = 1.0
_TIMEOUT_PER_BROKER_S = 20.0

_log = logging.getLogger("mockcontroller.real_brokers")


class RealBrokers:
    """The real brokers of one cluster. `stop` must be called even if `start` fails."""

    def __init__(self, cluster: Cluster, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._watching = trio.CancelScope()
        self._ready_offset = 0
        self._proxies: BrokerProxies | None = None
        self.brokers: list[SupervisedBroker] = []

    async def start(self, nursery: trio.Nursery) -> None:
        """Return once all are unfenced and know one another. Raises `RealBrokerError` or ``ListenError``."""
        if self._config.proxies:
            from mockcontroller.node.broker_proxies import BrokerProxies

            self._proxies = BrokerProxies(self._cluster, self._config)
            await self._proxies.open()
        try:
            await trio.to_thread.run_sync(KafkaTools, self._config.version, abandon_on_cancel=True)
            quorum = self._describe_quorum()
            await self._write_credentials()
            self._launch(quorum, nursery)
        except (KafkaUnavailable, OSError) as error:
            raise RealBrokerError(str(error)) from error
        timeout = READY_TIMEOUT_S + _TIMEOUT_PER_BROKER_S * len(self.brokers)
        deadline = trio.current_time() + timeout
        for broker in self.brokers:
            while not await self._is_ready(broker):
                for other in self.brokers:
                    if not other.alive:
                        raise RealBrokerError(_describe_failure(other, "exited"))
                if trio.current_time() > deadline:
                    raise RealBrokerError(_describe_failure(broker, f"is not ready after {timeout:.0f} s"))
                await trio.sleep(_POLL_S)
        self.brokers[0].tools.prepare_class_archive()
        nursery.start_soon(self._run)

    async def stop(self) -> None:
        """Kill the brokers and delete their data, even if the caller is cancelled."""
        self._watching.cancel()
        for broker in self.brokers:
            broker.terminate()
        with trio.CancelScope(shield=True):
            if self._proxies is not None:
                await self._proxies.aclose()
            for broker in self.brokers:
                await trio.to_thread.run_sync(broker.end)

    def _describe_quorum(self) -> Quorum:
        cluster = self._cluster
        if cluster.active_id not in cluster.nodes:
            raise RealBrokerError("the quorum has no leader to register them")
        addresses, voters = cluster.addresses(), frozenset(cluster.state.voter_ids)
        if cluster.plan.nodes[0].dynamic:
            setting = "controller.quorum.bootstrap.servers", ",".join(map(str, addresses.values()))
        else:
            entries = (f"{node_id}@{address}" for node_id, address in addresses.items() if node_id in voters)
            setting = "controller.quorum.voters", ",".join(entries)
        return Quorum(cluster.cluster_id, voters, addresses[cluster.active_id], cluster.plan.listeners[0].name, setting)

    async def _write_credentials(self) -> None:
        """A real broker finds SCRAM users only in the metadata log."""
        records = []
        for mechanism, passwords in self._config.scram_passwords.items():
            for user, password in passwords.items():
                keys = await trio.to_thread.run_sync(ScramKeys.of_password, password, mechanism)
                records.append(UserScramCredentialRecord(name=user, mechanism=mechanism, **keys._asdict()))
        if records:
            controller = self._cluster.nodes[self._cluster.active_id].controller
            await controller.append(data_batch(controller.state, *records))

    def _launch(self, quorum: Quorum, nursery: trio.Nursery) -> None:
        config = self._config
        if self._watching.cancel_called:
            raise RealBrokerError("the mock has stopped")
        running = sum(isinstance(node, SupervisedBroker) for node in running_nodes())
        if running + len(config.node_ids) > MAX_REAL_BROKERS:
            raise RealBrokerError(f"this process already runs {running}, and the limit is {MAX_REAL_BROKERS}")
        for node_id in config.node_ids:
            proxied = {} if self._proxies is None else self._proxies.start(node_id, nursery)
            broker = SupervisedBroker(config.version, quorum, node_id, config.build_properties(proxied))
            self.brokers.append(broker)
            broker.format()
            broker.launch()
            _log.info("starting real broker %d (Kafka %s); its log is %s", node_id, config.version, broker.log_file)

    async def _is_ready(self, broker: SupervisedBroker) -> bool:
        registration = self._cluster.state.committed.brokers.get(broker.node_id)
        if registration is None or registration.fenced:
            return False
        broker.host, broker.port = self._find_client_address(registration)
        if self._proxies is not None and not await self._proxies.can_connect(broker.node_id):
            return False
        # The broker must have replayed that all are unfenced, and that the mock's own brokers have left.
        state = self._cluster.state
        unfenced = {other.broker_id for other in state.committed.brokers.values() if not other.fenced}
        if not unfenced.issuperset(self._config.node_ids) or not unfenced.isdisjoint(self._cluster.listeners):
            return False
        self._ready_offset = self._ready_offset or state.committed.end_offset - 1
        leader = self._cluster.nodes.get(self._cluster.active_id)
        session = None if leader is None else leader.controller.state.sessions.of(registration, state.raft.epoch)
        if session is not None and session.offset >= self._ready_offset:
            return True
        settings = self._config.client_properties
        return await has_applied(settings, registration, self._ready_offset, state.committed.topics)

    def _find_client_address(self, registration: BrokerRegistration) -> Address:
        if self._proxies is not None:
            return self._proxies.find_address(registration.broker_id)
        addresses = {endpoint.name: Address(endpoint.host, endpoint.port) for endpoint in registration.endpoints}
        return next(addresses[listener.name] for listener in self._cluster.plan.listeners if listener.kind == "broker")

    async def _run(self) -> None:
        requester = InternalTopicRequester(self._cluster, self._config)
        self._cluster.raft.broker_state.on_missing_internal_topic = requester.request
        with self._watching:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(requester.run)
                await self._watch()

    async def _watch(self) -> None:
        running = list(self.brokers)
        while running:
            await trio.sleep(_WATCH_S)
            for broker in [broker for broker in running if not broker.alive and not self._watching.cancel_called]:
                running.remove(broker)
                broker.kill()
                if self._proxies is not None:
                    self._proxies.stop(broker.node_id)
                _log.error("real broker %d exited; its log is %s", broker.node_id, broker.log_file)


def _describe_failure(broker: SupervisedBroker, event: str) -> str:
    """One line with the likeliest cause from the broker's log, which is about to be deleted."""
    lines = [line for line in broker.log().splitlines() if line and not line[0].isspace()]
    causes = [line for line in lines if " ERROR " in line or "Exception" in line.partition(" ")[0]]
    excerpt = causes[:2] or broker.complaints()[-1:] or lines[-2:] or ["its log is empty"]
    return f"broker {broker.node_id} {event}: {'; '.join(line[:400] for line in excerpt)}"
