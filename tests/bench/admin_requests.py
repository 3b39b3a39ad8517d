"""Compares the CPU time that the mock and a baseline server need for common admin requests.

A `Row` is one measurement, together with its baseline from the same benchmark run.
"""

import itertools
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from kafkaproto import Message, messages
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.error_fields import errors_of
from tests.bench.rows import Row
from tests.bench.server_process import Server, start_mock, start_server

_ROUNDS = 7
_REPETITIONS_PER_ROUND = 20
_TOPIC_COUNT = 1000
_PARTITIONS_PER_TOPIC = 3
_unused_topic_names = (f"new-{number}" for number in itertools.count())


class Request(NamedTuple):
    body: Message
    version: int


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """Two running servers that get the same kinds of requests."""

    mock: Server
    baseline: Server
    baseline_name: str

    def measure(self, case, *builders):
        """Return a row with each server's best time from alternating rounds.

        The time covers one request from each builder. They are called for every repetition, so requests can vary.
        """
        mock_ms = []
        baseline_ms = []
        with self.mock.connect_to_broker() as mock_client, self.baseline.connect_to_broker() as baseline_client:
            _check_requests_succeed(mock_client, builders)
            _check_requests_succeed(baseline_client, builders)
            for _ in range(_ROUNDS):
                mock_ms.append(self.mock.measure_cpu_ms(partial(_send_round, mock_client, builders)))
                baseline_ms.append(self.baseline.measure_cpu_ms(partial(_send_round, baseline_client, builders)))
        return Row(
            case,
            unit="ms",
            own=min(mock_ms) / _REPETITIONS_PER_ROUND,
            yardstick=min(baseline_ms) / _REPETITIONS_PER_ROUND,
            against=self.baseline_name,
            case=case,
            operation="scale",
        )


def compare_with_kfake(program):
    """Yield the rows against kfake, franz-go's mock broker, whose executable is ``program``."""
    names = [f"topic-{number}" for number in range(_TOPIC_COUNT)]
    untouched_names = iter(names)
    with start_mock() as mock, start_server(program) as kfake:
        for server in (mock, kfake):
            with server.connect_to_broker() as client:
                client.send(*_build_create_topics(names))
        comparison = Comparison(mock=mock, baseline=kfake, baseline_name="kfake")
        yield comparison.measure(f"Metadata, {_TOPIC_COUNT:,} topics", _build_metadata)
        yield comparison.measure(
            "a topic change and Metadata", lambda: _build_add_partition(next(untouched_names)), _build_metadata
        )
        yield comparison.measure("DescribeConfigs", lambda: _build_describe_configs(next(untouched_names)))
        yield comparison.measure("CreateTopics", _build_create_new_topic)


def measure_size_independent_requests(comparison):
    """Yield the rows of the requests that should take no longer in a larger cluster."""
    describe_first_page = Request(messages.DescribeTopicPartitionsRequest(), version=0)
    list_reassignments = Request(messages.ListPartitionReassignmentsRequest(), version=0)
    yield comparison.measure("CreateTopics", _build_create_new_topic)
    yield comparison.measure("DescribeTopicPartitions", lambda: describe_first_page)
    yield comparison.measure("ListPartitionReassignments", lambda: list_reassignments)


def _check_requests_succeed(client, builders):
    for build_request in builders:
        response = client.send(*build_request())
        assert not errors_of(response)


def _send_round(client, builders):
    """Send the requests of one round, without decoding the responses."""
    for _ in range(_REPETITIONS_PER_ROUND):
        for build_request in builders:
            client.frame(*build_request())


def _build_metadata():
    return Request(messages.MetadataRequest(topics=None), version=12)


def _build_create_topics(names):
    topics = [CreatableTopic(name=name, num_partitions=_PARTITIONS_PER_TOPIC, replication_factor=1) for name in names]
    return Request(messages.CreateTopicsRequest(topics=topics), version=7)


def _build_create_new_topic():
    return _build_create_topics([next(_unused_topic_names)])


def _build_add_partition(topic_name):
    topic = CreatePartitionsTopic(name=topic_name, count=_PARTITIONS_PER_TOPIC + 1, assignments=None)
    return Request(messages.CreatePartitionsRequest(topics=[topic], timeout_ms=1000), version=3)


def _build_describe_configs(topic_name):
    resource = DescribeConfigsResource(
        resource_type=ConfigResourceType.TOPIC, resource_name=topic_name, configuration_keys=None
    )
    return Request(messages.DescribeConfigsRequest(resources=[resource]), version=4)
