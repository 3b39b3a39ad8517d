"""A run stops at the first node that returns in sync but cannot do its work, and at no other."""

import json
import uuid

import pytest
import trio

from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.planner import check_stop, inspect_cluster_async
from mockcontroller.rollout import RolloutError, RunOptions
from mockcontroller.rollout.state.state_file import read_state, write_state
from mockcontroller.state.broker_state import LogDirectory
from tests.property.upgrades.simulation import BROKER_PORT
from tests.property.upgrades.specs import TopicSpec
from tests.unit.rollout.serving_cluster import BALANCED, FIRST, ORDERS, SHORT_LAG_TIME, WATCH_S, serve, virtually

SINGLE = TopicSpec("single", ((FIRST,),))
OFFSETS = TopicSpec("__consumer_offsets", BALANCED)
OUTAGE = "offline=single"
QUICK = {"stable_for_s": 0}
HIDDEN_LOG = {"through_broker": True, "hides_controllers": True}


def check_stopped_at_first(cluster, ending, *accept):
    assert (ending.kind, ending.node_id, ending.fields["accept"]) == ("failed", FIRST, list(accept)), ending
    assert cluster.restarted_ids == [FIRST]


def change_directory(cluster, **fields):
    def on_start(node_id):
        cluster.simulated.raft.broker_state.directories[node_id] = LogDirectory(**fields)

    cluster.on_start = on_start


def serve_offsets(cluster, *, before, after, end_of_epoch=None):
    """Give each partition these end offsets before and after the first restart."""

    def set_latest(_, response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.offset = after if cluster.restarted_ids else before

    def set_end_of_epoch(_, response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.end_offset = after if end_of_epoch is None else end_of_epoch

    cluster.edit(ApiKey.LIST_OFFSETS, set_latest)
    cluster.edit(ApiKey.OFFSET_FOR_LEADER_EPOCH, set_end_of_epoch)


@virtually
async def test_a_healthy_node_is_verified_in_every_respect_and_leads_what_it_led(tmp_path):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        ending = await cluster.apply()

        assert cluster.list_leaders() == cluster.list_leaders(OFFSETS.name) == [1, 2, 3, 2]
    assert (ending.kind, ending.fields["notVerified"], ending.fields["misplacedLeaders"]) == ("completed", [], 0)
    assert cluster.list_events("restarted")[0].message.startswith(
        "Done. Verified: health; configs; directory ids; free space; listeners CONTROLLER, PLAINTEXT; leadership; "
        "coordinators."
    )
    assert not any(body.NAME == "FindCoordinatorRequest" for _, body in cluster.requests)


@virtually
async def test_a_new_directory_is_accepted_for_one_node_at_a_time(tmp_path):
    async with serve(tmp_path) as cluster:
        cluster.on_start = lambda node_id: cluster.simulated.raft.broker_state.directories.update(
            {node_id: LogDirectory(uuid.uuid4())}
        )

        check_stopped_at_first(cluster, await cluster.apply(), f"new-directory={FIRST}")
        assert FIRST not in cluster.list_leaders()
        ending = await cluster.apply(accept=[f"new-directory={FIRST}"], **QUICK)

    assert (ending.fields["accept"], cluster.restarted_ids) == (["new-directory=3"], [FIRST, 3])
    assert "On node 2, directory ids: they have changed, which was accepted." in ending.fields["notVerified"]


@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@pytest.mark.parametrize(("after", "end_of_epoch"), [(0, 0), (99, -1), (500, 0)])
@virtually
async def test_an_accepted_outage_accepts_no_loss_even_if_a_producer_hides_it(tmp_path, access, after, end_of_epoch):
    async with serve(tmp_path, SINGLE, **access) as cluster:
        serve_offsets(cluster, before=100, after=after, end_of_epoch=end_of_epoch)
        options = {"command_waits": True, **QUICK}

        ending = await cluster.apply(accept=[OUTAGE, "incomplete"], **options)
        check_stopped_at_first(cluster, ending, f"data-loss={FIRST}")
        assert "partition single-0 fell from 100" in ending.fields["seen"][1]
        assert (await cluster.apply(accept=ending.fields["accept"], **options)).kind == "completed"


@pytest.mark.parametrize(("after", "end_of_epoch"), [(100, 100), (500, 120), (100, -1)])
@virtually
async def test_an_end_offset_that_stays_or_grows_is_verified(tmp_path, after, end_of_epoch):
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=after, end_of_epoch=end_of_epoch)

        assert (await cluster.apply(accept=[OUTAGE], **QUICK)).kind == "completed"
    assert "end offsets" in cluster.list_events("restarted")[0].fields["verified"]


@virtually
async def test_a_topic_that_is_deleted_meanwhile_is_no_loss(tmp_path):
    async with serve(tmp_path, SINGLE) as cluster, trio.open_nursery() as nursery:

        async def delete():
            async with cluster.make_admin() as admin:
                request = DeleteTopicsRequest(topics=[DeleteTopicState(name="single")], timeout_ms=1000)
                await admin.request(request, DeleteTopicsResponse)

        serve_offsets(cluster, before=100, after=0)
        cluster.on_start = lambda node_id: node_id == FIRST and nursery.start_soon(delete)

        assert (await cluster.apply(accept=[OUTAGE], **QUICK)).kind == "completed"


@pytest.mark.parametrize(("is_denied_before", "kind"), [(True, "completed"), (False, "failed")])
@virtually
async def test_offsets_that_cannot_be_read_stop_the_run_only_if_they_could_before(tmp_path, is_denied_before, kind):
    def deny(_, response):
        partition = response.topics[0].partitions[0]
        partition.offset = 100
        if is_denied_before or cluster.restarted_ids:
            partition.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)

    async with serve(tmp_path, SINGLE) as cluster:
        cluster.edit(ApiKey.LIST_OFFSETS, deny)
        ending = await cluster.apply(accept=[OUTAGE], **QUICK)

    assert ending.kind == kind
    assert any(
        "DESCRIBE permission on each topic" in text for text in ending.fields["notVerified"] + ending.fields["seen"]
    )


@virtually
async def test_a_volume_that_has_become_full_stops_the_run_without_waiting(tmp_path):
    async with serve(tmp_path) as cluster:
        change_directory(cluster, free_bytes=0)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, "risk=full-disk")
        assert ending.fields["goBackRestarts"][0]["health"].endswith("--accept-impaired")
        assert (await cluster.apply(accept=["risk=full-disk"], **QUICK)).kind == "completed"


@pytest.mark.parametrize("is_repaired", [False, True])
@virtually
async def test_a_volume_that_was_full_before_blocks_no_restart(tmp_path, is_repaired):
    async with serve(tmp_path) as cluster:
        cluster.simulated.raft.broker_state.directories[3] = LogDirectory(free_bytes=0)
        if is_repaired:
            change_directory(cluster)
        ending = await cluster.apply(leaders="restore")

    assert ending.kind == "completed"
    assert len(ending.fields["notVerified"]) == (0 if is_repaired else 1)


def block_listener(cluster, is_blocked):
    """Reject each probe of the broker listener of a node while ``is_blocked(node_id)``."""
    connect = cluster.connection["connect"]

    async def connect_unless_blocked(address):
        is_probe = "probe_listeners" in trio.lowlevel.current_task().name
        if is_probe and address.port == BROKER_PORT and is_blocked(int(address.host[len("node-")])):
            raise ConnectionRefusedError(111, "")
        return await connect(address)

    cluster.connection["connect"] = connect_unless_blocked


@virtually
async def test_a_listener_that_no_longer_responds_stops_the_run_before_any_election(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda node_id: node_id in cluster.restarted_ids)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, "listener=PLAINTEXT")
        assert ending.fields["seen"] == [f"Listener PLAINTEXT fails at node-2.test:{BROKER_PORT}: Connection refused."]
        assert FIRST not in cluster.list_leaders()
        assert (await cluster.apply(accept=["listener=plaintext"], **QUICK)).kind == "completed"


@virtually
async def test_a_load_balancer_that_lags_is_waited_for(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda _: cluster.restarted_ids and not cluster.list_events("waiting"))

        assert (await cluster.apply(**QUICK)).kind == "completed"
    assert "Listener PLAINTEXT fails" in cluster.list_events("waiting")[0].message


@virtually
async def test_a_listener_that_was_out_of_reach_is_named_by_the_ending_of_a_later_run_too(tmp_path):
    async with serve(tmp_path) as cluster:
        block_listener(cluster, lambda _: True)
        await cluster.apply(leaders="restore", verify=lambda node: 3 not in cluster.restarted_ids)
        assert cluster.restarted_ids == [FIRST, 3]
        ending = await cluster.apply(leaders="restore")

    assert ending.fields["notVerified"] == [
        "On nodes 1, 2, 3, listener PLAINTEXT: it was out of reach from here before the restart."
    ]


@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_a_leader_that_loses_its_followers_gets_no_more_and_can_be_stopped_for_its_repair(tmp_path, access):
    async with serve(tmp_path, **access) as cluster, trio.open_nursery() as nursery:

        async def drop_followers():
            await trio.sleep(3)
            await cluster.shrink_isr("orders", 1)

        cluster.on_event = lambda event: "leads partition" in event.message and nursery.start_soon(drop_followers)

        ending = await cluster.apply(accept=["incomplete"], command_waits=True)
        check_stopped_at_first(cluster, ending, "risk=leadership")
        assert ending.fields["seen"] == ["It leads partition orders-1, and brokers 1, 3 fell out of sync with it."]
        assert cluster.list_leaders().count(FIRST) == 1
        assert "--node-id 2 --accept-outage orders" in ending.fields["goOn"]
        resumed = await cluster.apply(accept=["incomplete"], command_waits=True)
        assert resumed.fields["seen"][0] == "Node 2 leads partition orders-1, whose followers may not reach it."
        assert "--node-id 2 --accept-outage orders" in resumed.fields["goOn"]
        facts = await inspect_cluster_async(**cluster.connection)

    assert check_stop(facts, FIRST).outcome == "blocked"
    assert check_stop(facts, FIRST, accept_outage=["other"]).outcome == "blocked"
    assert check_stop(facts, FIRST, accept_outage=["orders"]).outcome == "passed"


@virtually
async def test_a_leader_is_not_blamed_for_a_follower_that_other_leaders_have_lost_too(tmp_path):
    async with serve(tmp_path, TopicSpec("orders", ((2, 3), (1, 3)))) as cluster, trio.open_nursery() as nursery:

        async def drop_follower():
            await cluster.shrink_isr("orders", 1)
            await cluster.shrink_isr("orders", 0)

        cluster.on_event = lambda event: "leads partition" in event.message and nursery.start_soon(drop_follower)

        ending = await cluster.apply(accept=["under-min-isr=orders"])

    assert ending.fields["seen"] == ["Out of sync: replicas of topic orders on broker 3."]
    assert "--accept-outage" not in ending.fields["goOn"]


@pytest.mark.parametrize(
    ("options", "rebalances", "reason"),
    [
        ({"stable_for_s": WATCH_S}, "true", None),
        ({"stable_for_s": WATCH_S - 1}, "true", "--stable-for is shorter than the 8 s"),
        ({"stable_for_s": 0, "leaders": "restore"}, "false", None),
        ({}, "false", "auto.leader.rebalance.enable is false"),
        ({"leaders": "keep"}, "true", "--leaders keep"),
    ],
)
@virtually
async def test_leaders_are_elected_only_where_kafka_or_the_operator_wants_that(tmp_path, options, rebalances, reason):
    async with serve(tmp_path, properties={**SHORT_LAG_TIME, "auto.leader.rebalance.enable": rebalances}) as cluster:
        ending = await cluster.apply(**options)

    assert any(body.NAME == "ElectLeadersRequest" for _, body in cluster.requests) == (reason is None)
    if reason is None:
        assert ending.fields["electLeaders"] is None
    else:
        assert reason in ending.fields["notVerified"][0]
        assert ending.fields["electLeaders"].endswith("--election-type preferred --all-topic-partitions")


@virtually
async def test_by_default_the_probe_is_watched_for_50_seconds_which_include_the_stable_time(tmp_path):
    times = {}
    async with serve(tmp_path, properties={}) as cluster:
        cluster.on_event = lambda event: times.setdefault((event.kind, event.node_id), trio.current_time())
        await cluster.apply(stable_for_s=RunOptions.stable_for_s)

    assert 50 <= times["restarted", FIRST] - times["notice", FIRST] < 60


@pytest.mark.parametrize("topic", [OFFSETS, TopicSpec("followed", ((1, 2, 3),))])
@virtually
async def test_a_broker_without_a_suitable_partition_is_not_elected(tmp_path, topic):
    async with serve(tmp_path, topic) as cluster:
        await cluster.apply()

    gap, *_ = cluster.list_events("restarted")[0].fields["notVerified"]
    assert gap == "leadership: it led no partition that has a follower and is not internal"


@virtually
async def test_a_denied_election_stops_nothing(tmp_path):
    async with serve(tmp_path) as cluster:
        cluster.edit(ApiKey.ELECT_LEADERS, lambda _, response: setattr(response, "error_code", 31))
        ending = await cluster.apply()

    assert ending.fields["notVerified"] == [
        "On nodes 1, 2, 3, leadership: an election needs ALTER permission on the cluster."
    ]


def fail_groups(cluster, error, applies):
    def fail(node_id, response):
        for group in response.groups if applies(node_id) else ():
            group.error_code = int(error)

    cluster.edit(ApiKey.DESCRIBE_GROUPS, fail)


@virtually
async def test_a_group_coordinator_that_fails_after_the_restart_stops_the_run(tmp_path):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        fail_groups(cluster, ErrorCode.NOT_COORDINATOR, lambda node_id: node_id in cluster.restarted_ids)

        ending = await cluster.apply()
        check_stopped_at_first(cluster, ending, "risk=coordinators")
        assert "leads partitions 1, 3 of __consumer_offsets" in ending.fields["seen"][0]
        assert (await cluster.apply(accept=["risk=coordinators"], **QUICK)).kind == "completed"


@pytest.mark.parametrize("error", [ErrorCode.NOT_COORDINATOR, ErrorCode.UNKNOWN_SERVER_ERROR])
@virtually
async def test_without_an_election_the_groups_of_a_broker_must_be_served_by_its_successors(tmp_path, error):
    async with serve(tmp_path, OFFSETS) as cluster:
        fail_groups(cluster, error, lambda node_id: cluster.restarted_ids and node_id == 3)

        ending = await cluster.apply(**QUICK)

    check_stopped_at_first(cluster, ending, "risk=coordinators")
    assert ending.fields["seen"] == [
        "Broker 3 leads partition 1 of __consumer_offsets, but does not serve those groups."
    ]


@virtually
async def test_a_coordinator_that_leads_nothing_is_not_called_verified(tmp_path):
    async with serve(tmp_path, OFFSETS) as cluster:
        await cluster.apply(**QUICK)

    event = cluster.list_events("restarted")[0]
    assert "coordinators" not in event.fields["verified"]
    assert "the group coordinator: the broker leads no partition of __consumer_offsets" in event.fields["notVerified"]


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


@pytest.mark.parametrize(
    ("error", "reason"),
    [(ErrorCode.NOT_COORDINATOR, "before the restart either"), (ErrorCode.GROUP_AUTHORIZATION_FAILED, "permission")],
)
@virtually
async def test_an_earlier_failure_or_a_missing_permission_of_the_groups_stops_nothing(tmp_path, error, reason):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        fail_groups(cluster, error, lambda _: True)
        ending = await cluster.apply()

    assert ending.kind == "completed"
    assert reason in ending.fields["notVerified"][0]


@pytest.mark.parametrize(
    ("api_key", "name"), [(ApiKey.LIST_GROUPS, "group"), (ApiKey.LIST_TRANSACTIONS, "transaction")]
)
@virtually
async def test_a_coordinator_that_is_loading_is_waited_for(tmp_path, api_key, name):
    def load(_, response):
        if not cluster.list_events("waiting"):
            response.error_code = int(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    async with serve(tmp_path) as cluster:
        cluster.edit(api_key, load)

        assert (await cluster.apply(**QUICK)).kind == "completed"
    assert cluster.list_events("waiting")[0].message == f"The {name} coordinator of broker 2 is loading."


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


@virtually
async def test_without_the_log_the_ending_says_what_needs_it(tmp_path):
    async with serve(tmp_path, **HIDDEN_LOG) as cluster:
        ending = await cluster.apply(accept=["incomplete"], command_waits=True)

        assert cluster.list_leaders() == [1, 2, 3, 2]
    assert ending.kind == "completed"
    assert any("directory ids: that needs CLUSTER_ACTION" in text for text in ending.fields["notVerified"])


@virtually
async def test_a_dry_run_elects_no_leader_for_a_pending_node(tmp_path):
    async with serve(tmp_path) as cluster:
        await cluster.apply(leaders="keep", verify=lambda _: not cluster.restarted_ids)

        assert (await cluster.apply(dry_run=True, leaders="restore")).kind == "ready"
        assert FIRST not in cluster.list_leaders()


@virtually
async def test_the_evidence_survives_the_state_file(tmp_path):
    async with serve(tmp_path, ORDERS, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=0)
        await cluster.apply(accept=[OUTAGE])
    state = read_state(cluster.state_file)
    text = cluster.state_file.read_text()
    write_state(cluster.state_file, state)

    evidence = state.pending[FIRST].evidence
    assert evidence.led_partitions == {"orders": [1, 3], "single": [0]}
    assert [end.offset for ends in evidence.end_offsets.values() for end in ends] == [100]
    assert json.loads(cluster.state_file.read_text()) == json.loads(text)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"leaders": "all"}, "leaders: expected restore or keep"),
        ({"accept": ["data-loss=orders"]}, "expected node ids"),
    ],
)
def test_an_invalid_option_is_named(cluster, options, message):
    with pytest.raises(RolloutError, match=message):
        cluster.apply(**options)
