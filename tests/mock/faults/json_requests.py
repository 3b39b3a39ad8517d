"""Runs two mock brokers, and sends them requests whose fields are given in Kafka's JSON form."""

from mockcontroller import arunning_cluster
from tests.mock.faults.raw_exchange import CODEC, exchange


def run_two_brokers():
    """Return the context manager of a cluster with two topics, whose node 3000 has narrowed API versions."""
    nodes = "3000=4.4/api-versions=Metadata=4-8+DescribeAcls=none,3001=4.4"
    return arunning_cluster(nodes=nodes, broker_listen="127.0.0.1:0", topic=["a:3", "b"])


async def send_request(mock, api, version, **json_fields):
    """Send a request to the broker listener of node 3000, and return the response."""
    body = CODEC.from_json(f"{api}Request", version, json_fields)
    frame = await exchange(mock, body, version)
    return CODEC.decode_response(frame, body.schema().api_key, version).body


async def count_partitions(mock):
    """Return the number of partitions of each topic, as node 3000 reports it."""
    response = await send_request(mock, "Metadata", version=4, topics=None, allowAutoTopicCreation=False)
    return {topic.name: len(topic.partitions) for topic in response.topics}
