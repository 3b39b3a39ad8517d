"""A run stops at the first broker that returns without its directories, its records or free space."""

import json
import uuid

import pytest
import trio

from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.inspection.list_offsets import LATEST
from kafkaupgrade.rollout.state.state_file import read_state, write_state
from kafkaupgrade.rollout.verification import end_offsets
from mockcontroller.state.broker_state import LogDirectory
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import (
    FIRST,
    HIDDEN_LOG,
    ORDERS,
    QUICK,
    check_stopped_at_first,
    list_items,
    list_own_gaps,
    serve,
    virtually,
)

SINGLE = TopicSpec("single", ((FIRST,),))
OUTAGE = "offline=single"


def change_directory(cluster, **fields):
    def on_start(node_id):
        cluster.simulated.raft.broker_state.directories[node_id] = LogDirectory(**fields)

    cluster.on_start = on_start


def serve_offsets(cluster, *, before, after, end_of_epoch=None, epoch_errors=()):
    """Give each partition these end offsets before and after the first restart."""

    def set_latest(_, response):
        _, request = cluster.requests[-1]
        if all(topic.partitions[0].timestamp == LATEST for topic in request.topics):
            for topic in response.topics:
                for partition in topic.partitions:
                    partition.offset = after if cluster.restarted_ids else before

    def set_end_of_epoch(_, response):
        for topic in response.topics:
            for partition in topic.partitions:
                partition.end_offset = after if end_of_epoch is None else end_of_epoch
                if epoch_errors:
                    partition.error_code = epoch_errors.pop()

    cluster.edit(ApiKey.LIST_OFFSETS, set_latest)
    cluster.edit(ApiKey.OFFSET_FOR_LEADER_EPOCH, set_end_of_epoch)


@pytest.mark.extended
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


@pytest.mark.core
@pytest.mark.extended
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


@pytest.mark.extended
@pytest.mark.parametrize(("after", "end_of_epoch"), [(100, 100), (500, 120), (100, -1)])
@virtually
async def test_an_end_offset_that_stays_or_grows_is_verified(tmp_path, after, end_of_epoch):
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=after, end_of_epoch=end_of_epoch)

        assert (await cluster.apply(accept=[OUTAGE], **QUICK)).kind == "completed"
    assert "end offsets" in cluster.list_events("restarted")[0].fields["verified"]


@pytest.mark.extended
@virtually
async def test_a_grown_log_is_not_verified_without_the_end_of_its_earlier_epoch(tmp_path):
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=500, end_of_epoch=-1)
        ending = await cluster.apply(accept=[OUTAGE], **QUICK)

    assert ending.kind == "completed"
    assert "end offsets: new records could hide a loss" in str(ending.fields["notVerified"])


@virtually
async def test_an_error_for_the_earlier_epoch_is_retried_and_hides_no_loss(tmp_path):
    error_codes = [int(ErrorCode.NOT_LEADER_OR_FOLLOWER)]
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=500, end_of_epoch=0, epoch_errors=error_codes)

        check_stopped_at_first(cluster, await cluster.apply(accept=[OUTAGE], **QUICK), f"data-loss={FIRST}")
    assert error_codes == []


@pytest.mark.extended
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
        assert ending.fields["goBackRestarts"][0]["health"].endswith("--accept-impaired --no-keep-records")
        assert (await cluster.apply(accept=["risk=full-disk"], **QUICK)).kind == "completed"


@pytest.mark.extended
@pytest.mark.parametrize("is_repaired", [False, True])
@virtually
async def test_a_volume_that_was_full_before_blocks_no_restart(tmp_path, is_repaired):
    async with serve(tmp_path) as cluster:
        cluster.simulated.raft.broker_state.directories[3] = LogDirectory(free_bytes=0)
        if is_repaired:
            change_directory(cluster)
        ending = await cluster.apply(leaders="restore")

    assert ending.kind == "completed"
    assert len(list_own_gaps(ending)) == (0 if is_repaired else 1)


@pytest.mark.extended
@virtually
async def test_the_evidence_survives_the_state_file(tmp_path):
    async with serve(tmp_path, ORDERS, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=0)
        await cluster.apply(accept=[OUTAGE])
    state = read_state(cluster.state_file)
    text = cluster.state_file.read_text()
    write_state(cluster.state_file, state)

    evidence = state.pending[FIRST].evidence
    assert evidence["leadership"]["led_partitions"] == {"orders": [1, 3], "single": [0]}
    assert [end["offset"] for topic in evidence["data"]["end_offsets"] for end in topic["partitions"]] == [100]
    assert json.loads(cluster.state_file.read_text()) == json.loads(text)


@virtually
async def test_directory_ids_that_can_no_longer_be_read_stop_the_run(tmp_path):
    async with serve(tmp_path, **HIDDEN_LOG) as cluster:
        options = {"command_waits": True, **QUICK}
        await cluster.apply(accept=["incomplete"], verify=lambda _: not cluster.restarted_ids, **options)
        # An earlier run could read the log.
        stored = json.loads(cluster.state_file.read_text())
        stored["progress"]["pending"][0]["evidence"]["data"]["directory_ids"] = ["AAAAAAAAAAAAAAAAAAAAZA"]
        cluster.state_file.write_text(json.dumps(stored))

        ending = await cluster.apply(**options)
        assert (ending.kind, ending.fields["accept"]) == ("failed", [f"new-directory={FIRST}"])
        assert (await cluster.apply(accept=ending.fields["accept"], **options)).kind == "completed"


@virtually
async def test_a_partition_without_a_leader_is_not_taken_for_one_that_has_moved(tmp_path, monkeypatch):
    read_partitions = end_offsets.read_partitions

    async def read_without_leaders(*arguments):
        return [state._replace(leader=-1) for state in await read_partitions(*arguments)]

    monkeypatch.setattr(end_offsets, "read_partitions", read_without_leaders)
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=100, after=0)

        check_stopped_at_first(cluster, await cluster.apply(accept=[OUTAGE], **QUICK), f"data-loss={FIRST}")


@virtually
async def test_records_that_are_missing_from_unchanged_directories_may_be_in_a_stray_directory(tmp_path):
    async with serve(tmp_path, SINGLE) as cluster:
        serve_offsets(cluster, before=50, after=0)

        advice = (await cluster.apply(accept=[OUTAGE], **QUICK)).fields["goOn"]
        ending = await cluster.apply(accept=[OUTAGE, f"data-loss={FIRST}"], **QUICK)

    assert ("\nsingle-0.*-stray\n" in advice, "volume" in advice) == (True, False)
    assert list_items(ending, "Accepted losses") == ["Node 2 has lost records of partition single-0."]
