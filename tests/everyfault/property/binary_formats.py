"""Writes and reads records with the libraries of Avro and Protobuf."""

from io import BytesIO

import fastavro
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.unknown_fields import UnknownFieldSet

Field = descriptor_pb2.FieldDescriptorProto


class Avro:
    """An Avro record type with the fields of ``example``. With a ``schema_id``, it has Confluent's framing."""

    def __init__(self, example, schema_id=None):
        types = {str: "string", int: "long", float: "double"}
        fields = [{"name": name, "type": types[type(value)]} for name, value in example.items()]
        self._schema = fastavro.parse_schema({"type": "record", "name": "Record", "fields": fields})
        self._frame = b"" if schema_id is None else b"\0" + schema_id.to_bytes(4)

    def encode(self, fields):
        stream = BytesIO()
        fastavro.schemaless_writer(stream, self._schema, fields)
        return self._frame + stream.getvalue()

    def decode(self, data):
        assert data.startswith(self._frame)
        stream = BytesIO(data.removeprefix(self._frame))
        fields = fastavro.schemaless_reader(stream, self._schema)
        assert stream.read() == b""
        return fields


class Protobuf:
    """A Protobuf message type with the fields of ``example``. With a ``schema_id``, it has Confluent's framing."""

    def __init__(self, example, schema_id=None, first_number=1):
        types = {str: Field.TYPE_STRING, int: Field.TYPE_INT64, float: Field.TYPE_DOUBLE}
        file = descriptor_pb2.FileDescriptorProto(name="record.proto", syntax="proto3")
        message = file.message_type.add(name="Record")
        for number, (name, value) in enumerate(example.items(), start=first_number):
            message.field.add(name=name, number=number, type=types[type(value)], label=Field.LABEL_OPTIONAL)
        pool = descriptor_pool.DescriptorPool()
        pool.Add(file)
        self._class = message_factory.GetMessageClass(pool.FindMessageTypeByName("Record"))
        self._names = list(example)
        # The last byte selects the first message of the schema.
        self._frame = b"" if schema_id is None else b"\0" + schema_id.to_bytes(4) + b"\0"

    def encode(self, fields):
        return self._frame + self._class(**fields).SerializeToString()

    def decode(self, data):
        assert data.startswith(self._frame)
        message = self._class.FromString(data.removeprefix(self._frame))
        assert len(UnknownFieldSet(message)) == 0
        return {name: getattr(message, name) for name in self._names}
