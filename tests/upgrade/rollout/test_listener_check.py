"""A run stops at the first node with a listener that responds worse than before."""

import pytest
import trio

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.upgrade.property.simulation import BROKER_PORT
from tests.upgrade.rollout.serving_cluster import (
    FIRST,
    QUICK,
    block_listener,
    check_stopped_at_first,
    list_own_gaps,
    serve,
    virtually,
)


@pytest.mark.extended
@virtually
async def test_a_listener_that_no_longer_responds_stops_the_run_before_any_election(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda node_id: node_id in cluster.restarted_ids)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, "listener=PLAINTEXT")
        assert ending.fields["seen"] == [f"Listener PLAINTEXT fails at node-2.test:{BROKER_PORT}: Connection refused."]
        assert FIRST not in cluster.list_leaders()
        assert (await cluster.apply(accept=["listener=plaintext"], **QUICK)).kind == "completed"


@pytest.mark.extended
@virtually
async def test_a_load_balancer_that_lags_is_waited_for(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda _: cluster.restarted_ids and not cluster.list_events("waiting"))

        assert (await cluster.apply(**QUICK)).kind == "completed"
    assert "Listener PLAINTEXT fails" in cluster.list_events("waiting")[0].message


@pytest.mark.extended
@virtually
async def test_a_listener_that_was_out_of_reach_is_named_by_the_ending_of_a_later_run_too(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda _: True)
        await cluster.apply(leaders="restore", verify=lambda node: 3 not in cluster.restarted_ids)
        assert cluster.restarted_ids == [FIRST, 3]
        ending = await cluster.apply(leaders="restore")

    assert list_own_gaps(ending) == [
        "On nodes 1, 2, 3, listener PLAINTEXT: it was out of reach from here before the restart."
    ]


@pytest.mark.extended
@virtually
async def test_a_listener_that_advertises_the_address_of_another_node_stops_the_run(tmp_path):
    def add_listeners(node_id, endpoints, **options):
        host = "node-3.test" if node_id in cluster.restarted_ids else f"node-{node_id}.test"
        add(node_id, (*endpoints, Endpoint("EXTERNAL", host, 9999)), **options)

    async with serve(tmp_path) as cluster:
        broker_state = cluster.simulated.raft.broker_state
        add, broker_state.add = broker_state.add, add_listeners
        for node_id, endpoints in broker_state.endpoints.items():
            add_listeners(node_id, endpoints, rack=None, release=broker_state.releases[node_id], offset=0)
        await cluster.simulated.settle()
        ending = await cluster.apply(**QUICK)

    check_stopped_at_first(cluster, ending, "listener=EXTERNAL")
    assert "node 3 advertises the same address" in ending.fields["seen"][0]


@virtually
async def test_a_crash_is_not_waited_out_by_a_later_check(tmp_path):
    async with serve(tmp_path) as cluster, trio.open_nursery() as nursery:
        block_listener(cluster, lambda node_id: node_id in cluster.restarted_ids)

        def crash(event):
            if (
                event.message.startswith("Listener")
                and not nursery.child_tasks
                and FIRST in cluster.simulated.processes
            ):
                nursery.start_soon(cluster.simulated.stop, FIRST)

        cluster.on_event = crash

        assert (await cluster.apply(wait_s=600)).message == "Node 2 is not stable."


@pytest.mark.extended
@virtually
async def test_a_listener_at_which_the_broker_hides_its_id_is_a_gap(tmp_path):
    def deny(_node_id, response):
        for result in response.results:
            # The probe asks for this config alone.
            if [config.name for config in result.configs] == ["process.roles"]:
                result.error_code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED

    async with serve(tmp_path) as cluster:
        cluster.edit(ApiKey.DESCRIBE_CONFIGS, deny)
        ending = await cluster.apply(leaders="restore")

    (gap,) = list_own_gaps(ending)
    assert gap.startswith("On nodes 1, 2, 3, the route to listener PLAINTEXT: ")
