"""A real broker treats null and empty as the labels of the vectors say."""

import pytest

from kafkaproto import SchemaSet
from kafkaproto.fixtures.null_meanings import SAME_IN_REQUESTS
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol.addresses import Address
from mockcontroller.real_kafka.quorum_member import OF_ONE_BROKER, send_request
from tests.support.real_kafka.nodes import RealCombined, wait_until
from tests.support.releases import NEWEST

BUNDLED = SchemaSet.bundled()
TOPIC = "orders"
TOPIC_RESOURCE = 2
TRANSACTION_KEY = 1
NO_MEMBER = {"generationIdOrMemberEpoch": -1, "memberId": ""}


def send(node, api, version, **fields):
    """Send a request with these fields, and return its response. Both are in Kafka's JSON form."""
    request = BUNDLED.from_json(f"{api}Request", version, fields)
    response_class = class_of(BUNDLED.schema(f"{api}Response"))
    return BUNDLED.to_json(
        send_request(Address.parse(node.bootstrap_server), request, version, response_class), version
    )


def commit_and_fetch(node, metadata):
    partition = {"partitionIndex": 0, "committedOffset": 1, "committedMetadata": metadata}
    send(node, "OffsetCommit", 5, groupId="readers", topics=[{"name": TOPIC, "partitions": [partition]}], **NO_MEMBER)
    return send(node, "OffsetFetch", 5, groupId="readers", topics=None)


@pytest.fixture(scope="module")
def node(kafka_tools):
    """A broker with a topic, a committed offset, a SCRAM user and a transactional id, so that "all" is not nothing."""
    kafka_tools(NEWEST)
    with RealCombined(NEWEST, properties=OF_ONE_BROKER) as node:
        topic = {"name": TOPIC, "numPartitions": 1, "replicationFactor": 1, "assignments": [], "configs": []}
        send(node, "CreateTopics", 4, topics=[topic], timeoutMs=30_000, validateOnly=False)
        user = {"name": "alice", "mechanism": 1, "iterations": 4096, "salt": "AA==", "saltedPassword": "AA=="}
        send(node, "AlterUserScramCredentials", 0, deletions=[], upsertions=[user])
        send(node, "FindCoordinator", 0, key="readers")
        send(node, "FindCoordinator", 1, key="writer", keyType=TRANSACTION_KEY)

        def is_ready():
            producer = send(node, "InitProducerId", 0, transactionalId="writer", transactionTimeoutMs=60_000)
            users = send(node, "DescribeUserScramCredentials", 0, users=None)
            return producer["errorCode"] == 0 and users["results"] and commit_and_fetch(node, "first")["topics"]

        wait_until(is_ready, "the coordinators")
        yield node


def describe_configs(node, keys):
    resource = {"resourceType": TOPIC_RESOURCE, "resourceName": TOPIC, "configurationKeys": keys}
    return send(node, "DescribeConfigs", 1, resources=[resource], includeSynonyms=False)


def list_transactions(node, pattern):
    filters = {"stateFilters": [], "producerIdFilters": [], "durationFilter": -1}
    return send(node, "ListTransactions", 2, transactionalIdPattern=pattern, **filters)


PROBES = {
    "DescribeConfigsRequest.ConfigurationKeys": (describe_configs, []),
    "DescribeLogDirsRequest.Topics": (lambda node, topics: send(node, "DescribeLogDirs", 3, topics=topics), []),
    "DescribeUserScramCredentialsRequest.Users": (
        lambda node, users: send(node, "DescribeUserScramCredentials", 0, users=users),
        [],
    ),
    "ListTransactionsRequest.TransactionalIdPattern": (list_transactions, ""),
    "MetadataRequest.Topics": (lambda node, topics: send(node, "Metadata", 1, topics=topics), []),
    "OffsetCommitRequest.CommittedMetadata": (commit_and_fetch, ""),
    "OffsetFetchRequest.Topics": (
        lambda node, topics: send(node, "OffsetFetch", 5, groupId="readers", topics=topics),
        [],
    ),
}
"""For each field, a function that sends a value in it and returns the result, and the field's empty value."""


@pytest.mark.parametrize("field", PROBES)
def test_broker_gives_the_same_result_for_null_and_empty_only_in_the_listed_fields(node, field):
    probe, empty = PROBES[field]
    assert (probe(node, None) == probe(node, empty)) == (field in SAME_IN_REQUESTS)
