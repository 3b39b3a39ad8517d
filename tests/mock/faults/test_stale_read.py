"""The fault ``stale-read`` keeps brokers behind each write for a time. The tests move trio's clock."""

import logging

import pytest
import trio

from kafkaproto.client import AdminClient
from kafkaproto.common.command_options import OptionError
from mockcontroller import arunning
from mockcontroller.faults.fault import Fault
from tests.mock.faults.json_requests import count_partitions, run_two_brokers, send_request


@pytest.fixture
async def cluster(mock_clock):
    async with run_two_brokers() as running_cluster:
        yield running_cluster


async def delete_topic(cluster, name):
    await send_request(cluster, "DeleteTopics", version=5, topicNames=[name], timeoutMs=1000)


async def list_topics(cluster):
    return "".join(sorted(await count_partitions(cluster)))


async def test_each_write_shows_a_second_after_its_own_response(cluster, mock_clock):
    fault = cluster.fault(stale_read=True)
    await delete_topic(cluster, "a")
    mock_clock.jump(0.75)
    await delete_topic(cluster, "b")

    seen = []
    for seconds in (0, 0.25, 0.5, 0.25):
        mock_clock.jump(seconds)
        seen.append(await list_topics(cluster))

    assert seen == ["ab", "b", "b", ""]
    assert fault.hits == 2


async def test_deleted_quota_and_credential_are_still_described_and_the_log_says_so(mock_clock, caplog):
    caplog.set_level(logging.INFO)
    async with (
        arunning(broker_listen="127.0.0.1:0", fault="stale-read=0.2") as mock,
        AdminClient(bootstrap_servers=mock.bootstrap_server) as admin,
    ):
        await admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})
        await admin.set_scram_credential("alice", "SCRAM-SHA-256", "wonderland")
        mock_clock.jump(0.25)
        await admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": None})
        await admin.delete_scram_credential("alice", "SCRAM-SHA-256")
        caplog.clear()

        assert await admin.describe_client_quotas({"user": "alice"})
        assert await admin.describe_scram_credentials()
        mock_clock.jump(0.25)
        assert not await admin.describe_client_quotas({"user": "alice"})
        assert not await admin.describe_scram_credentials()

    stale_apis = [line.split()[1] for line in caplog.messages if "gets a stale response" in line]
    assert stale_apis == ["DescribeClientQuotas", "DescribeUserScramCredentials"]


@pytest.mark.parametrize(
    ("faults", "topics"),
    [
        (["stale-read skip=1"], "b"),
        (["stale-read times=1"], "ab"),
        (["stale-read node=3001"], ""),
        (["stale-read node=3001", "stale-read node=3000"], "ab"),
        (["CreateTopics stale-read optional"], ""),
        (["stale-read", "DeleteTopics throttle_time_ms=1"], "ab"),
        (["stale-read times=1", "DeleteTopics error=POLICY_VIOLATION"], "ab"),
    ],
)
async def test_parameters_select_the_writes_and_the_broker(cluster, faults, topics):
    for fault in faults:
        cluster.fault(fault)
    await delete_topic(cluster, "a")
    await delete_topic(cluster, "b")

    assert await list_topics(cluster) == topics


async def test_write_that_changes_nothing_does_not_use_up_the_fault(cluster):
    cluster.fault("stale-read times=1")
    await delete_topic(cluster, "missing")
    await delete_topic(cluster, "a")

    assert await list_topics(cluster) == "ab"


@pytest.mark.parametrize(("text", "untriggered_count"), [("stale-read=2", 0), ("CreateTopics stale-read", 1)])
async def test_only_a_fault_that_selects_writes_must_trigger(cluster, text, untriggered_count):
    cluster.fault(text)

    assert len(cluster.cluster.faults.take_unmet()) == untriggered_count


async def test_times_limits_overlapping_writes(cluster):
    fault = cluster.fault("stale-read times=1")
    hold = cluster.fault("DeleteTopics commit=hold times=2")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(delete_topic, cluster, "a")
        nursery.start_soon(delete_topic, cluster, "b")
        await hold.wait(hits=2)
        hold.release()

    assert fault.hits == 1


async def test_write_at_a_controller_is_hidden_until_the_release(cluster):
    fault = cluster.fault("stale-read")
    async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        await admin.delete_topics(["a"])
    assert await list_topics(cluster) == "ab"

    fault.release()
    await delete_topic(cluster, "b")
    assert await list_topics(cluster) == ""


@pytest.mark.parametrize("given", ["stale-read", "stale_read=1", {"stale-read": True}, {"stale_read": 1}])
def test_both_spellings_give_the_same_fault(given):
    assert str(Fault.parse(given)) == "times=always stale-read=1.0"


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("stale-read=200ms", "stale-read=200ms: expected a number of seconds"),
        ("stale-read=0", "above 0"),
        ("stale-read=false", "needs an action"),
        ("stale-read delay=1", "delay: has no effect with stale-read"),
        ("stale-read stale_read=2", "duplicate"),
        ("Metadata stale-read", "Metadata is none"),
    ],
)
def test_invalid_fault_is_rejected(text, reason):
    with pytest.raises(OptionError, match=reason):
        Fault.parse(text)
