"""Sends one request to a mock, and reads its response."""

from kafkaproto import SchemaSet
from tests.unit.faults.sample_requests import client_of

CODEC = SchemaSet.bundled()


async def exchange(cluster, body, version):
    async with client_of(cluster, "broker") as client:
        await client.send(CODEC.encode_request(body, version))
        return await client.answer()
