"""Sends one request to a mock, and reads its response."""

from kafkaproto import SchemaSet
from tests.mock.faults.sample_requests import connect

CODEC = SchemaSet.bundled()


async def exchange(cluster, body, version):
    """Send a request to the broker listener. Return the response frame, which is empty if the mock disconnects."""
    async with connect(cluster, "broker") as client:
        await client.send(CODEC.encode_request(body, version))
        return await client.receive()
