"""Partitions change their leader and ISR as brokers leave and return (N2 in docs/dev/requirements.md).

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
``tests/golden/test_nodes.py`` replays whole recordings, and ``tests/interop/differential`` compares with a real
controller.
"""

import pytest
import trio

from kafkaproto.messages import (
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS, SHUT_DOWN, UNFENCED, draw_uuid
from tests.support.mocks.config_requests import BROKER, SET, alter_configs
from tests.support.mocks.controller_harness import running_controller

from .partitions import NO_LEADER, RECOVERED, RECOVERING, Cluster, build_change, run_cluster

SESSION_S = 9
"""Kafka's default broker.session.timeout.ms, in seconds."""

FENCE_RECORD = ("BrokerRegistrationChange", {"fenced": 1})
UNFENCE_RECORD = ("BrokerRegistrationChange", {"fenced": -1})
SHUTDOWN_RECORD = ("BrokerRegistrationChange", {"in_controlled_shutdown": 1})


async def expire_all_sessions_but(cluster, broker_id):
    """Advance the clock just past one session, and renew only this broker's session before it ends."""
    await trio.sleep(SESSION_S - 1)
    await cluster.send_heartbeat(broker_id)
    await trio.sleep(1.1)


async def test_expired_session_moves_leadership_before_the_broker_is_fenced(autojump_clock):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await expire_all_sessions_but(cluster, broker_id=2)

        assert cluster.take_records() == [build_change(isr=[2], leader=2), FENCE_RECORD]


async def test_last_in_sync_replica_stays_eligible_and_leads_when_it_returns(autojump_clock):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await expire_all_sessions_but(cluster, broker_id=2)
        cluster.take_records()

        await trio.sleep(SESSION_S)
        offline = build_change(isr=[], leader=NO_LEADER, eligible_leader_replicas=[2], last_known_elr=[2])
        assert cluster.take_records() == [offline, FENCE_RECORD]

        # Broker 1 is not eligible, so its return elects no leader.
        assert await cluster.send_heartbeat(1) == UNFENCED
        assert cluster.take_records() == [UNFENCE_RECORD]

        assert await cluster.send_heartbeat(2) == UNFENCED
        broker_record, (_, changed_fields) = cluster.take_records()
        assert broker_record == UNFENCE_RECORD
        assert changed_fields["isr"] == [2]
        assert changed_fields["leader"] == 2
        partition = cluster.partition()
        # The leader has changed three times: to broker 2, to none, and to broker 2 again.
        assert partition.leader_epoch == 3
        assert partition.partition_epoch == 3
        assert partition.eligible_leader_replicas is None


async def test_controlled_shutdown_waits_until_every_broker_has_read_the_new_leader():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.send_heartbeat(1, want_shut_down=True) == UNFENCED
        assert cluster.take_records() == [SHUTDOWN_RECORD, build_change(isr=[2], leader=2)]
        change_offset = len(cluster.peer.records) - 1

        await cluster.send_heartbeat(2, offset=change_offset)
        await cluster.send_heartbeat(3, offset=change_offset - 1)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == UNFENCED

        await cluster.send_heartbeat(3, offset=change_offset)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == SHUT_DOWN
        assert cluster.take_records() == [FENCE_RECORD]


async def test_broker_that_leads_nothing_shuts_down_at_once():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.send_heartbeat(3, want_shut_down=True) == SHUT_DOWN


async def test_brokers_that_shut_down_are_fenced_again_when_their_sessions_expire(autojump_clock):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        # Broker 1 leads, so its shutdown completes only after the others have read the new leader.
        await cluster.send_heartbeat(1, want_shut_down=True)
        await cluster.send_heartbeat(2)
        await cluster.send_heartbeat(3)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == SHUT_DOWN
        await cluster.send_heartbeat(3, want_shut_down=True)
        cluster.take_records()

        await expire_all_sessions_but(cluster, broker_id=2)

        assert cluster.take_records() == [FENCE_RECORD, FENCE_RECORD]


@pytest.mark.parametrize(
    ("reports_previous_epoch", "records_before_registration", "recovery_state"),
    [
        pytest.param(True, [], RECOVERED, id="clean shutdown"),
        pytest.param(False, ["PartitionChange"], RECOVERING, id="crash"),
    ],
)
async def test_returning_leader_must_recover_only_after_a_crash(
    reports_previous_epoch, records_before_registration, recovery_state, autojump_clock
):
    """A broker that does not report its previous epoch may have lost records, so it stops being eligible."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        cluster = Cluster(peer)
        directories = [draw_uuid()]
        await cluster.start(1, log_dirs=directories)
        await cluster.create([1])
        await trio.sleep(SESSION_S + 0.1)
        cluster.take_records()
        previous_epoch = cluster.epochs[1] if reports_previous_epoch else -1

        await cluster.start(1, log_dirs=directories, previous_broker_epoch=previous_epoch)

        names = [name for name, _ in cluster.take_records()]
        assert names == [*records_before_registration, "RegisterBroker", "BrokerRegistrationChange", "PartitionChange"]
        partition = cluster.partition()
        assert partition.leader == 1
        assert partition.isr == [1]
        assert partition.leader_recovery_state == recovery_state


async def test_unregistering_a_broker_moves_its_leaderships():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await cluster.peer.send(UnregisterBrokerResponse, UnregisterBrokerRequest(broker_id=1))

        assert cluster.take_records() == [build_change(isr=[2], leader=2), ("UnregisterBroker", {})]


async def test_non_numeric_default_min_isr_does_not_prevent_an_election():
    """A controller accepts any text as the value of a broker config."""
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await alter_configs(cluster.peer, BROKER, "", ("min.insync.replicas", "abc", SET)) == ErrorCode.NONE

        await cluster.send_heartbeat(1, want_fence=True)

        assert cluster.partition().leader == 2
