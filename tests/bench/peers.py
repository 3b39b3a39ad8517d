"""Adapts other Python codecs to the benchmark, as calls that decode and encode each case that they support.

Peers are imported from ``.venv/bench-peers`` or the current environment.

- kio reads in Rust and writes in Python. For UnregisterController it uses UnregisterBroker, which has the same layout.
- kafka-python lacks UnregisterController and BrokerRegistration, so its own loader gets Kafka's definitions of them.
- aiokafka is only measured on record batches, which it handles in Cython.
"""

from __future__ import annotations

import dataclasses
import importlib
import importlib.metadata
import io
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records import decode_batch
from kafkaproto.schema.directories import bundled_directory
from tests.bench.building import compile_builder
from tests.bench.cases import BATCH, Case
from tests.bench.timing import Call
from tests.support.paths import ROOT

PEERS_DIRECTORY = ROOT / ".venv" / "bench-peers"
PEERS = {"kio": "kio.serial", "kafka-python": "kafka.protocol", "aiokafka": "aiokafka.record"}
"""For each distribution, a module that can be imported if it is installed."""

_KIO_MODULES = {
    "ApiVersionsResponse": "kio.schema.api_versions.v4.response",
    "MetadataResponse": "kio.schema.metadata.v12.response",
    "FetchResponse": "kio.schema.fetch.v12.response",
    "BrokerRegistrationRequest": "kio.schema.broker_registration.v4.request",
}
"""kio has a module per version. These are the versions of the samples."""
_START_OFFSET = 0
"""kio's readers take a buffer and an offset, and return a value and its size."""


class CodecCalls(NamedTuple):
    """A codec's calls, bound to one sample."""

    decode: Call
    encode: Call
    """Encodes objects that exist already."""
    build_and_encode: Call | None = None
    """Builds the objects from plain values, and encodes them."""


def import_installed() -> dict[str, str]:
    """Add the peers' directory to ``sys.path``, import the installed peers, and return their versions."""
    if PEERS_DIRECTORY.is_dir() and str(PEERS_DIRECTORY) not in sys.path:
        sys.path.append(str(PEERS_DIRECTORY))
    versions = {}
    for name, module in PEERS.items():
        try:
            importlib.import_module(module)
        except ImportError:
            continue
        versions[name] = importlib.metadata.version(name)
    return versions


def build_message_calls(peer: str, case: Case) -> CodecCalls | None:
    """Return the peer's calls for a message, or None if it is not measured on that message."""
    match peer:
        case "kio" if case.has_header:
            return _prepare_kio_request(case)
        case "kio" if case.name in _KIO_MODULES:
            return _prepare_kio(case)
        case "kafka-python" if case.name != "RegisterControllerRecord":  # A metadata record is not an API message.
            return _prepare_kafka_python(case)
        case _:
            return None


def build_batch_calls(peer: str) -> CodecCalls:
    """Return the peer's calls for the batch. Decoding verifies the checksum and reads every record."""
    if peer == "kio":
        return _prepare_kio_batch()
    module = importlib.import_module("kafka.record.default_records")
    return CodecCalls(
        decode=_bind_batch_reader(module.DefaultRecordBatch),
        encode=_bind_batch_writer(module.DefaultRecordBatchBuilder),
    )


def _bind_kio_writers(*parts: tuple[Callable[[io.BytesIO, object], None], object]) -> Call:
    """Return a call that encodes these pairs of a writer and its value into one buffer."""

    def call() -> bytes:
        buffer = io.BytesIO()
        for write, value in parts:
            write(buffer, value)
        return buffer.getvalue()

    return call


def _bind_kio_builders(*parts: tuple[Callable[[io.BytesIO, object], None], object]) -> Call:
    """Return a call that builds each value of these pairs anew, and encodes it as `_bind_kio_writers` does."""
    builders = [(write, compile_builder(value, _list_kio_arguments)) for write, value in parts]

    def call() -> bytes:
        buffer = io.BytesIO()
        for write, build in builders:
            write(buffer, build())
        return buffer.getvalue()

    return call


def _list_kio_arguments(value: object) -> dict[str, object] | None:
    if not dataclasses.is_dataclass(value):
        return None
    fields = dataclasses.fields(value)
    return {field.name: getattr(value, field.name) for field in fields if getattr(value, field.name) != field.default}


def _prepare_kio(case: Case) -> CodecCalls:
    serial = importlib.import_module("kio.serial")
    message_class = getattr(importlib.import_module(_KIO_MODULES[case.name]), case.name)
    decode = partial(serial.entity_reader(message_class), case.data, _START_OFFSET)
    message, _ = decode()
    part = (serial.entity_writer(message_class), message)
    calls = CodecCalls(decode, _bind_kio_writers(part), _bind_kio_builders(part))
    assert calls.encode() == calls.build_and_encode() == case.data
    return calls


def _prepare_kio_request(case: Case) -> CodecCalls:
    serial = importlib.import_module("kio.serial")
    header_class = importlib.import_module("kio.schema.request_header.v2.header").RequestHeader
    body_class = importlib.import_module("kio.schema.unregister_broker.v0.request").UnregisterBrokerRequest
    read_header = serial.entity_reader(header_class)
    read_body = serial.entity_reader(body_class)
    # Replace the API key, which is the first int16 of the header.
    data = ApiKey.UNREGISTER_BROKER.to_bytes(2) + case.data[2:]

    def decode() -> tuple[object, object]:
        header, header_size = read_header(data, _START_OFFSET)
        body, _ = read_body(data, header_size)
        return header, body

    header, body = decode()
    parts = (serial.entity_writer(header_class), header), (serial.entity_writer(body_class), body)
    calls = CodecCalls(decode, _bind_kio_writers(*parts), _bind_kio_builders(*parts))
    assert calls.encode() == calls.build_and_encode() == data
    return calls


def _prepare_kio_batch() -> CodecCalls:
    readers = importlib.import_module("kio.records.readers")
    writers = importlib.import_module("kio.records.writers")
    decode = partial(readers.read_batch, BATCH, _START_OFFSET)
    batch, _ = decode()
    return CodecCalls(decode, encode=_bind_kio_writers((writers.write_batch, batch)))


def _prepare_kafka_python(case: Case) -> CodecCalls:
    message_class = _load_kafka_python_class(case)
    if case.has_header:
        return _prepare_kafka_python_request(case, message_class)
    decode = partial(message_class.decode, case.data, version=case.version)
    message = decode()
    message._header = None  # Its decode omits this attribute, but its encode needs it.
    build = compile_builder(message, _list_kafka_python_arguments)
    version = case.version
    calls = CodecCalls(decode, partial(message.encode, version=version), lambda: build().encode(version=version))
    assert bytes(calls.encode()) == bytes(calls.build_and_encode()) == case.data
    return calls


def _prepare_kafka_python_request(case: Case, message_class: type) -> CodecCalls:
    version = case.version
    decode = partial(message_class.decode, case.data, version=version, header=True)
    message = decode()
    message.with_header(correlation_id=1, client_id="client")
    # The request needs its version to build its header.
    build = compile_builder(message, lambda value: _list_kafka_python_arguments(value, version=version))

    def build_and_encode() -> object:
        request = build()
        request.with_header(correlation_id=1, client_id="client")
        return request.encode(version=version, header=True)

    calls = CodecCalls(decode, partial(message.encode, version=version, header=True), build_and_encode)
    assert calls.encode() == calls.build_and_encode()
    return calls


def _list_kafka_python_arguments(value: object, **further: object) -> dict[str, object] | None:
    if not isinstance(value, importlib.import_module("kafka.protocol.data_container").DataContainer):
        return None
    fields = type(value).fields
    return {name: getattr(value, name) for name in fields if getattr(value, name) != fields[name].default} | further


def _load_kafka_python_class(case: Case) -> type:
    """Return kafka-python's class for the message, or generate one from a temporary package with its definition."""
    for module in ("metadata", "admin", "consumer", "producer"):
        message_class = getattr(importlib.import_module(f"kafka.protocol.{module}"), case.name, None)
        if message_class is not None:
            return message_class
    base = importlib.import_module("kafka.protocol.api_message").ApiMessage
    with tempfile.TemporaryDirectory() as directory:
        package = Path(directory) / "kafka_python_definitions"
        package.mkdir()
        (package / "__init__.py").touch()
        text = (bundled_directory() / "message" / f"{case.name}.json").read_text(encoding="utf-8")
        (package / f"{case.name}.json").write_text(text, encoding="utf-8")
        sys.path.insert(0, directory)
        sys.modules.pop(package.name, None)
        try:
            definitions = importlib.import_module(package.name)
            metaclass = type(base)
            return metaclass(case.name, (base,), {"__slots__": ()}, load_json=definitions)
        finally:
            sys.path.remove(directory)


def _bind_batch_reader(batch_class: type) -> Call:
    def read() -> object:
        batch = batch_class(BATCH)
        assert batch.validate_crc()
        return list(batch)

    return read


def _bind_batch_writer(builder_class: type) -> Call:
    # As for the other codecs, the input is prepared outside the measured call.
    records = list(decode_batch(BATCH))
    rows = [
        (record.offset, record.timestamp, record.key, record.value, list(map(tuple, record.headers)))
        for record in records
    ]

    def write() -> bytes | bytearray:
        builder = builder_class(
            magic=2,
            compression_type=0,
            is_transactional=0,
            producer_id=-1,
            producer_epoch=-1,
            base_sequence=-1,
            batch_size=2**30,
        )
        append = builder.append
        for offset, timestamp, key, value, headers in rows:
            append(offset, timestamp, key, value, headers)
        written: bytes | bytearray = builder.build()
        return written

    assert list(decode_batch(bytes(write()))) == records
    return write
