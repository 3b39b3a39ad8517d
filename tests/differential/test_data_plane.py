"""The same requests about empty partitions and groups, at three real brokers and at three mock brokers.

A request goes to a leader, a follower or a broker without the replica, and to the coordinator or another broker.
"""

import random
from contextlib import ExitStack, closing

import pytest

from kafkaproto import messages
from kafkaproto.protocol.error_codes import ErrorCode
from tests.differential import data_plane_steps as steps
from tests.differential.broker_side import BrokerSide
from tests.differential.steps import fixed_step
from tests.interop.real_kafka import wait_until
from tests.interop.three_brokers import mock_brokers, real_brokers
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

_IGNORED_FIELDS = {"errorMessage", "logDir", "port", "topicId", "totalBytes", "usableBytes"}


def normalize(value):
    """Ignore order, the grouping of partitions by topic, and the values that each cluster chooses."""
    if isinstance(value, dict):
        return {key: normalize(item) for key, item in value.items() if key not in _IGNORED_FIELDS}
    if isinstance(value, list):
        if value and isinstance(value[0], dict) and "partitions" in value[0]:
            # The real offsets topic is not empty.
            topics = (topic for topic in value if topic.get("name") != "__consumer_offsets")
            value = [{**topic, "partitions": partition} for topic in topics for partition in topic["partitions"]]
        return sorted(map(normalize, value), key=str)
    return value


class Cluster:
    """The connections to the three brokers of one side."""

    def __init__(self, stack, addresses):
        ports = [int(address.rpartition(":")[2]) for address in addresses]
        self.brokers = [stack.enter_context(closing(BrokerSide("broker", "127.0.0.1", port))) for port in ports]
        for broker in self.brokers:
            response = broker.send(fixed_step(version=2, message=messages.DescribeLogDirsRequest(topics=None)))
            broker.view = steps.BrokerView(broker.view.cluster_id, log_dir=response["results"][0]["logDir"])

    def change(self, step):
        """Send a write, and wait until every broker has applied it."""
        response = self.brokers[0].send(step)
        for broker in self.brokers:
            broker.update_view(step, response)
        # A broker reports an offset before it has applied it, so wait for the next one too.
        for _ in range(2):
            self._create_and_delete_marker()
        self._wait_for_followers()

    def _create_and_delete_marker(self):
        def count_markers():
            return sum("marker" in broker.list_topics() for broker in self.brokers)

        self.brokers[0].send(steps.create_topics("marker"))
        wait_until(lambda: count_markers() == len(self.brokers), "every broker has the marker topic")
        self.brokers[0].send(steps.delete_topics("marker"))
        wait_until(lambda: count_markers() == 0, "no broker has the marker topic")

    def _wait_for_followers(self):
        # Until its followers have fetched, a new leader lets a DeleteRecords request with a short timeout expire.
        for broker in self.brokers:
            topics = broker.send(steps.build_follower_probe())["topics"]
            errors = {partition["errorCode"] for topic in topics for partition in topic["partitions"]}
            assert ErrorCode.REQUEST_TIMED_OUT not in errors


def read_served_versions(broker):
    response = broker.send(fixed_step(version=0, message=messages.ApiVersionsRequest()))
    return {api["apiKey"]: range(api["minVersion"], api["maxVersion"] + 1) for api in response["apiKeys"]}


def draw_requests(rng, served_versions, rounds):
    """Yield each step with the index of the broker that receives it."""
    for _ in range(rounds):
        for step in steps.list_steps(rng, served_versions):
            # Most requests go to the first broker, which is the leader and the coordinator.
            yield step, rng.choice([0, 0, 0, 1, 2])


def compare(real, mock, phases, rounds):
    """Check that both clusters respond alike, and return the names of the compared APIs."""
    compared_apis = set()
    rng = random.Random(SEED)
    served_versions = read_served_versions(real.brokers[0])
    for changes in phases:
        for change in changes:
            real.change(change)
            mock.change(change)
        for step, broker_index in draw_requests(rng, served_versions, rounds):
            expected = normalize(real.brokers[broker_index].send(step))
            actual = normalize(mock.brokers[broker_index].send(step))
            request = step.message(real.brokers[broker_index].view)
            assert actual == expected, (broker_index, step.version, request)
            compared_apis.add(request.NAME.removesuffix("Request"))
    return compared_apis


def test_every_version_of_every_api_gets_the_same_response(kafka_tools, tmp_path):
    kafka_tools("4.4.0")
    print(f"KAFKAPROTO_SEED={SEED}")
    with real_brokers(tmp_path) as real_addresses, mock_brokers() as mock_addresses, ExitStack() as stack:
        compared_apis = compare(
            Cluster(stack, real_addresses), Cluster(stack, mock_addresses), steps.PHASES, rounds=8 * ROUNDS
        )
    assert compared_apis == set(steps.APIS)
