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

_READY_POLL_INTERVAL_S = 0.02
_WATCH_INTERVAL_S = 1.0
_TIMEOUT_PER_BROKER_S = 20.0
"""How much each broker extends the time within which all brokers must be ready."""
_MAX_EXCERPT_LINE_LENGTH = 400

_log = logging.getLogger("mockcontroller.real_brokers")


class RealBrokers:
    """Runs the real brokers of one cluster. `stop` must be called even if `start` fails."""

    def __init__(self, cluster: Cluster, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._watch_scope = trio.CancelScope()
        self._ready_offset = 0
        """The metadata offset that every broker must have applied to be ready, or 0 until it is known."""
        self._proxies: BrokerProxies | None = None
        self.brokers: list[SupervisedBroker] = []

    async def start(self, nursery: trio.Nursery) -> None:
        """Start the brokers, and return once all are unfenced and know one another.

        Raises `RealBrokerError` or ``ListenError``.
        """
        if self._config.proxies:
            from mockcontroller.node.broker_proxies import BrokerProxies

            self._proxies = BrokerProxies(self._cluster, self._config)
            await self._proxies.open()
        try:
            # This may download Kafka, so it runs in a thread before the brokers need the tools.
            await trio.to_thread.run_sync(KafkaTools, self._config.version, abandon_on_cancel=True)
            quorum = self._describe_quorum()
            await self._write_credentials()
            self._launch(quorum, nursery)
        except (KafkaUnavailable, OSError) as error:
            raise RealBrokerError(str(error)) from error

        await self._wait_until_ready()
        self.brokers[0].tools.prepare_class_archive()
        nursery.start_soon(self._run)

    async def stop(self) -> None:
        """Kill the brokers and delete their data, even if the caller is cancelled."""
        self._watch_scope.cancel()
        for broker in self.brokers:
            broker.terminate()
        with trio.CancelScope(shield=True):
            if self._proxies is not None:
                await self._proxies.aclose()
            for broker in self.brokers:
                await trio.to_thread.run_sync(broker.end)

    async def _wait_until_ready(self) -> None:
        """Wait for every broker. Raises `RealBrokerError` if any broker exits, or at the timeout."""
        timeout = READY_TIMEOUT_S + _TIMEOUT_PER_BROKER_S * len(self.brokers)
        deadline = trio.current_time() + timeout
        for broker in self.brokers:
            while not await self._poll_readiness(broker):
                self._check_all_alive()
                if trio.current_time() > deadline:
                    raise RealBrokerError(_describe_failure(broker, f"is not ready after {timeout:.0f} s"))
                await trio.sleep(_READY_POLL_INTERVAL_S)

    def _check_all_alive(self) -> None:
        for broker in self.brokers:
            if not broker.alive:
                raise RealBrokerError(_describe_failure(broker, "exited"))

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

    def _launch(self, quorum: Quorum, nursery: trio.Nursery) -> None:
        """Format the storage of each broker, and start its process and its proxy, if it has one."""
        config = self._config
        if self._watch_scope.cancel_called:
            raise RealBrokerError("the mock has stopped")
        running_count = sum(isinstance(node, SupervisedBroker) for node in running_nodes())
        if running_count + len(config.node_ids) > MAX_REAL_BROKERS:
            raise RealBrokerError(f"this process already runs {running_count}, and the limit is {MAX_REAL_BROKERS}")

        for node_id in config.node_ids:
            proxied = {} if self._proxies is None else self._proxies.start(node_id, nursery)
            broker = SupervisedBroker(config.version, quorum, node_id, config.build_properties(proxied))
            self.brokers.append(broker)
            broker.format()
            broker.launch()
            _log.info("starting real broker %d (Kafka %s); its log is %s", node_id, config.version, broker.log_file)

    async def _poll_readiness(self, broker: SupervisedBroker) -> bool:
        """Return whether a broker can serve clients. Once it is unfenced, this also sets its host and port."""
        registration = self._cluster.state.committed.brokers.get(broker.node_id)
        if registration is None or registration.fenced:
            return False
        broker.host, broker.port = self._find_client_address(registration)
        if self._proxies is not None and not await self._proxies.can_connect(broker.node_id):
            return False
        return await self._has_caught_up(registration)

    async def _has_caught_up(self, registration: BrokerRegistration) -> bool:
        """Return whether a broker has applied the metadata in which the real brokers replace the simulated ones."""
        state = self._cluster.state
        unfenced_ids = {member.broker_id for member in state.committed.brokers.values() if not member.fenced}
        all_have_joined = unfenced_ids.issuperset(self._config.node_ids)
        mock_node_ids = self._cluster.listeners.keys()
        mock_brokers_have_left = unfenced_ids.isdisjoint(mock_node_ids)
        if not (all_have_joined and mock_brokers_have_left):
            return False
        if not self._ready_offset:
            self._ready_offset = state.committed.end_offset - 1

        # The broker's last heartbeat may already report that offset. If not, the broker is asked directly.
        leader = self._cluster.nodes.get(self._cluster.active_id)
        if leader is not None:
            session = leader.controller.state.sessions.get_or_start(registration, state.raft.epoch)
            if session is not None and session.metadata_offset >= self._ready_offset:
                return True
        settings = self._config.client_properties
        return await has_applied(settings, registration, self._ready_offset, state.committed.topics)

    def _find_client_address(self, registration: BrokerRegistration) -> Address:
        if self._proxies is not None:
            return self._proxies.find_address(registration.broker_id)
        addresses = {endpoint.name: Address(endpoint.host, endpoint.port) for endpoint in registration.endpoints}
        return next(addresses[listener.name] for listener in self._cluster.plan.listeners if listener.kind == "broker")

    async def _run(self) -> None:
        """Request internal topics and watch the brokers, until `stop`."""
        requester = InternalTopicRequester(self._cluster, self._config)
        self._cluster.raft.broker_state.on_missing_internal_topic = requester.request
        with self._watch_scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(requester.run)
                await self._watch_for_exits()

    async def _watch_for_exits(self) -> None:
        """Log each broker that exits, and stop its proxy."""
        running = list(self.brokers)
        while running:
            await trio.sleep(_WATCH_INTERVAL_S)
            if self._watch_scope.cancel_called:
                # These exits are caused by `stop`.
                continue
            exited = [broker for broker in running if not broker.alive]
            for broker in exited:
                running.remove(broker)
                # If only its supervisor process died, the broker itself may still run.
                broker.kill()
                if self._proxies is not None:
                    self._proxies.stop(broker.node_id)
                _log.error("real broker %d exited; its log is %s", broker.node_id, broker.log_file)


def _describe_failure(broker: SupervisedBroker, event: str) -> str:
    """Describe a failure in one line, with the likeliest cause from the broker's log.

    The cause is quoted because the log is about to be deleted.
    """
    cause = "; ".join(line[:_MAX_EXCERPT_LINE_LENGTH] for line in _select_log_excerpt(broker))
    return f"broker {broker.node_id} {event}: {cause}"


def _select_log_excerpt(broker: SupervisedBroker) -> list[str]:
    """Return the first errors of a broker's log, or else the last warning, or else the last lines."""
    # Indented lines belong to stack traces.
    lines = [line for line in broker.log().splitlines() if line and not line[0].isspace()]
    errors = [line for line in lines if _is_error_line(line)]
    if errors:
        return errors[:2]
    warnings = broker.complaints()
    if warnings:
        return warnings[-1:]
    return lines[-2:] or ["its log is empty"]


def _is_error_line(line: str) -> bool:
    first_token, _, _ = line.partition(" ")
    return " ERROR " in line or "Exception" in first_token
