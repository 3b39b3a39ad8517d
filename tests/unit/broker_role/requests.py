"""Requests to a mock's listeners, with structs given as dicts."""

from kafkaproto import messages
from tests.unit.storage.client import Client


def build_request(api, **fields):
    """A request whose structs are given as dicts."""
    request_type = getattr(messages, f"{api}Request")
    schema = request_type.schema()

    def build(struct_type, name, values):
        for field in schema.struct(name).fields:
            if (child := schema.struct_of(field)) and values.get(field.attribute):
                items = [build(request_type.STRUCTS[child.name], child.name, item) for item in values[field.attribute]]
                values = {**values, field.attribute: items}
        return struct_type(**values)

    return build(request_type, request_type.NAME, fields)


def send(server, api, version, **fields):
    with Client(int(server.rpartition(":")[2])) as client:
        return client.ask(build_request(api, **fields), version)


def create(server, replicas, count=1):
    assignments = [{"partition_index": index, "broker_ids": replicas} for index in range(count)]
    topic = {"name": "t", "num_partitions": -1, "replication_factor": -1, "assignments": assignments}
    assert send(server, "CreateTopics", 7, topics=[topic]).topics[0].error_code == 0
