"""Builds requests from dicts, and sends them to a mock's listeners."""

from kafkaproto import messages
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.blocking_client import Client


def build_request(api, **fields):
    """Build a request of the named API. Its nested structs are given as dicts."""
    request_type = getattr(messages, f"{api}Request")
    schema = request_type.schema()

    def build(struct_type, name, values):
        arguments = dict(values)
        for field in schema.struct(name).fields:
            item_spec = schema.struct_of(field)
            items = values.get(field.attribute)
            if item_spec and items:
                item_type = request_type.STRUCTS[item_spec.name]
                arguments[field.attribute] = [build(item_type, item_spec.name, item) for item in items]
        return struct_type(**arguments)

    return build(request_type, request_type.NAME, fields)


def send(server, api, version, **fields):
    """Send one request to a local ``host:port`` on a new connection, and return the response."""
    _, _, port = server.rpartition(":")
    with Client(int(port)) as client:
        return client.send(build_request(api, **fields), version)


def create_assigned_topic(server, replicas, count=1):
    """Create the topic ``t`` with ``count`` partitions, each on the given replicas."""
    assignments = [{"partition_index": index, "broker_ids": replicas} for index in range(count)]
    topic = {"name": "t", "num_partitions": -1, "replication_factor": -1, "assignments": assignments}
    response = send(server, "CreateTopics", version=7, topics=[topic])
    assert response.topics[0].error_code == ErrorCode.NONE


def fetch(server, wait_ms):
    """Fetch partition 0 of the topic ``t``, and return its error code."""
    topics = [{"topic": "t", "partitions": [{}]}]
    response = send(server, "Fetch", version=12, max_wait_ms=wait_ms, min_bytes=1, topics=topics)
    return response.responses[0].partitions[0].error_code


def reassign(server, replicas, **fields):
    """Reassign partition 0 of the topic ``t``, and return the top-level error code."""
    topics = [{"name": "t", "partitions": [{"replicas": replicas}]}]
    return send(server, "AlterPartitionReassignments", version=0, topics=topics, **fields).error_code
