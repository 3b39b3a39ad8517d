"""Sends the same requests about empty partitions and groups to three real brokers and to three mock brokers.

The first broker leads every partition and is the coordinator. The second is a follower, and the third has no replicas.
"""

import random
from contextlib import ExitStack, closing, contextmanager

from kafkaproto import messages
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.broker_side import BrokerSide
from tests.interop.differential.data_plane_phases import build_follower_probe, build_replicated_topics, list_phases
from tests.interop.differential.data_plane_steps import APIS, BrokerView, draw_steps
from tests.interop.three_brokers import mock_brokers, real_brokers
from tests.support.differential.steps import build_topic_deletion, fixed_step
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST
from tests.support.seeding import ROUNDS, SEED

ROLES = ("leader", "follower", "non-replica")
RECIPIENTS = ("leader", "leader", "leader", "follower", "non-replica")
"""The recipient of each request is drawn from these."""
SERIES_PER_PHASE = 8 * ROUNDS
_IGNORED_FIELDS = {"errorMessage", "logDir", "port", "topicId", "totalBytes", "usableBytes"}


def normalize(value):
    """Ignore order, the grouping of partitions by topic, and the values that each cluster chooses."""
    if isinstance(value, dict):
        return {key: normalize(item) for key, item in value.items() if key not in _IGNORED_FIELDS}
    if isinstance(value, list):
        if _is_topic_list(value):
            value = _split_by_partition(value)
        return sorted(map(normalize, value), key=str)
    return value


def _is_topic_list(items):
    return any(isinstance(item, dict) and "partitions" in item for item in items)


def _split_by_partition(topics):
    """Return one entry for each partition. The offsets topic is left out, because the real one is not empty."""
    entries = []
    for topic in topics:
        if topic.get("name") != "__consumer_offsets":
            entries += [{**topic, "partitions": partition} for partition in topic["partitions"]]
    return entries


class Cluster:
    """The connections to the three brokers of one side."""

    def __init__(self, brokers):
        self.brokers = brokers
        self.by_role = dict(zip(ROLES, brokers, strict=True))
        self.leader = self.by_role["leader"]

    def apply_change(self, step):
        """Send a write, and wait until every broker has applied it."""
        response = self.leader.send(step)
        for broker in self.brokers:
            broker.update_view(step, response)
        # A broker reports an offset before it has applied it, so wait for the next one too.
        for _ in range(2):
            self._create_and_delete_marker()
        self._wait_for_followers()

    def _create_and_delete_marker(self):
        """Write metadata that each broker visibly applies. Brokers apply records in order, so this is a barrier."""

        def count_markers():
            return sum("marker" in broker.list_topics() for broker in self.brokers)

        self.leader.send(build_replicated_topics("marker"))
        wait_until(lambda: count_markers() == len(self.brokers), "every broker has the marker topic")
        self.leader.send(build_topic_deletion("marker"))
        wait_until(lambda: count_markers() == 0, "no broker has the marker topic")

    def _wait_for_followers(self):
        # Until its followers have fetched, a new leader lets a DeleteRecords request with a short timeout expire.
        for broker in self.brokers:
            topics = broker.send(build_follower_probe())["topics"]
            errors = {partition["errorCode"] for topic in topics for partition in topic["partitions"]}
            assert ErrorCode.REQUEST_TIMED_OUT not in errors


@contextmanager
def connect_cluster(addresses):
    """Connect to each broker, and read the path of its log directory."""
    with ExitStack() as stack:
        brokers = []
        for address in map(Address.parse, addresses):
            broker = stack.enter_context(closing(BrokerSide(name="broker", host="127.0.0.1", port=address.port)))
            response = broker.send(fixed_step(version=2, message=messages.DescribeLogDirsRequest(topics=None)))
            broker.view = BrokerView(broker.view.cluster_id, log_dir=response["results"][0]["logDir"])
            brokers.append(broker)
        yield Cluster(brokers)


def read_served_versions(broker):
    response = broker.send(fixed_step(version=0, message=messages.ApiVersionsRequest()))
    return {api["apiKey"]: range(api["minVersion"], api["maxVersion"] + 1) for api in response["apiKeys"]}


def draw_requests(rng, served_versions):
    """Yield the steps of one phase, each with the role of the broker that receives it."""
    for _ in range(SERIES_PER_PHASE):
        for step in draw_steps(rng, served_versions):
            yield step, rng.choice(RECIPIENTS)


def compare_phases(real, mock):
    """Check that both clusters respond alike, and return the names of the compared APIs."""
    compared_apis = set()
    rng = random.Random(SEED)
    served_versions = read_served_versions(real.leader)
    for changes in list_phases():
        for change in changes:
            real.apply_change(change)
            mock.apply_change(change)
        for step, role in draw_requests(rng, served_versions):
            expected = normalize(real.by_role[role].send(step))
            actual = normalize(mock.by_role[role].send(step))
            request = step.message(real.by_role[role].view)
            assert actual == expected, (role, step.version, request)
            compared_apis.add(request.NAME.removesuffix("Request"))
    return compared_apis


def test_every_version_of_every_api_gets_the_same_response(kafka_tools, tmp_path):
    kafka_tools(NEWEST)  # Skips the test if this release is unavailable.
    print(f"KAFKAPROTO_SEED={SEED}")
    with (
        real_brokers(tmp_path) as real_addresses,
        mock_brokers() as mock_addresses,
        connect_cluster(real_addresses) as real,
        connect_cluster(mock_addresses) as mock,
    ):
        compared_apis = compare_phases(real, mock)
    assert compared_apis == set(APIS)
