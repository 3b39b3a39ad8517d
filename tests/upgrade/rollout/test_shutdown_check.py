"""A run warns of a broker that has ended without a controlled shutdown, and goes on."""

import pytest

from kafkaproto.messages import BrokerRegistrationChangeRecord
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, ORDERS, QUICK, serve, virtually


@pytest.mark.parametrize(
    ("topic", "is_controlled", "is_warned"),
    [(ORDERS, False, True), (ORDERS, True, False), (TopicSpec("followed", ((1, 2, 3),)), False, False)],
)
@virtually
async def test_only_a_killed_leader_gets_a_warning(tmp_path, topic, is_controlled, is_warned):
    async with serve(tmp_path, topic) as cluster:
        restart = cluster.restart

        async def shut_down_and_restart(request):
            epoch = cluster.simulated.image.brokers[FIRST].epoch
            change = BrokerRegistrationChangeRecord(broker_id=FIRST, broker_epoch=epoch, in_controlled_shutdown=1)
            await cluster.simulated.write(change)
            await restart(request)

        if is_controlled:
            cluster.restart = shut_down_and_restart
        ending = await cluster.apply(max_nodes=1, **QUICK)

    warned_ids = [event.node_id for event in cluster.list_events("notice") if "grace period" in event.message]
    assert (ending.kind, warned_ids) == ("paused", [FIRST] if is_warned else [])
