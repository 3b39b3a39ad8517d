"""Adapts other Python codecs to the benchmark, as a decode call and an encode call for each case that they support.

Peers are imported from ``.venv/bench-peers`` or the current environment.

- kio reads in Rust and writes in Python. For case ``a`` it uses UnregisterBroker, which has the same layout.
- kafka-python lacks the messages of cases ``a`` and ``d``, so its own loader gets Kafka's definitions of them.
- aiokafka is only measured on record batches, which it handles in Cython.
"""

from __future__ import annotations

import importlib
import io
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.records import decode_batch
from kafkaproto.schema.directories import bundled_directory
from tests.bench.cases import BATCH, Case
from tests.bench.timing import Call

PEERS_DIRECTORY = Path(__file__).parents[2] / ".venv" / "bench-peers"
PEERS = ("kio", "kafka-python", "aiokafka")

Pair = tuple[Call | None, Call | None]
"""Decode and encode; ``None`` for what the peer does not do."""

_KIO_CLASSES = {
    "b": ("kio.schema.api_versions.v4.response", "ApiVersionsResponse"),
    "c": ("kio.schema.metadata.v12.response", "MetadataResponse"),
    "c2": ("kio.schema.metadata.v12.response", "MetadataResponse"),
    "d": ("kio.schema.broker_registration.v4.request", "BrokerRegistrationRequest"),
}


def import_installed() -> dict[str, str]:
    """Add the peers' directory to ``sys.path``, import the installed peers, and return their versions."""
    if PEERS_DIRECTORY.is_dir() and str(PEERS_DIRECTORY) not in sys.path:
        sys.path.append(str(PEERS_DIRECTORY))
    versions = {}
    for name, module in (("kio", "kio.serial"), ("kafka-python", "kafka.protocol"), ("aiokafka", "aiokafka.record")):
        try:
            importlib.import_module(module)
        except ImportError:
            continue
        versions[name] = importlib.import_module("importlib.metadata").version(name)
    return versions


def build_message_calls(peer: str, case: Case) -> Pair:
    """The peer's calls for a message."""
    match peer:
        case "kio" if case.has_header:
            return _prepare_kio_request(case)
        case "kio" if case.letter in _KIO_CLASSES:
            return _prepare_kio(case)
        case "kafka-python" if case.name != "RegisterControllerRecord":  # A metadata record is not an API message.
            return _prepare_kafka_python(case)
        case _:
            return None, None


def build_batch_calls(peer: str) -> Pair:
    """Return the peer's calls for the batch. Decoding verifies the checksum and reads every record."""
    makers: dict[str, Callable[[], Pair]] = {
        "kio": _prepare_kio_batch,
        "kafka-python": _prepare_kafka_python_batch,
        "aiokafka": _prepare_aiokafka_batch,
    }
    return makers[peer]()


def _bind_kio_writers(*parts: tuple[Any, Any]) -> Call:
    def call() -> bytes:
        buffer = io.BytesIO()
        for write, value in parts:
            write(buffer, value)
        return buffer.getvalue()

    return call


def _prepare_kio(case: Case) -> Pair:
    serial = importlib.import_module("kio.serial")
    module, name = _KIO_CLASSES[case.letter]
    message_class = getattr(importlib.import_module(module), name)
    read = serial.entity_reader(message_class)
    message, _ = read(case.data, 0)
    write = _bind_kio_writers((serial.entity_writer(message_class), message))
    assert write() == case.data
    return partial(read, case.data, 0), write


def _prepare_kio_request(case: Case) -> Pair:
    serial = importlib.import_module("kio.serial")
    header = importlib.import_module("kio.schema.request_header.v2.header").RequestHeader
    body = importlib.import_module("kio.schema.unregister_broker.v0.request").UnregisterBrokerRequest
    read_header = serial.entity_reader(header)
    read_body = serial.entity_reader(body)
    # Replace the API key, which is the first int16 of the header.
    data = ApiKey.UNREGISTER_BROKER.to_bytes(2) + case.data[2:]

    def read() -> object:
        decoded_header, size = read_header(data, 0)
        return decoded_header, read_body(data, size)[0]

    header_value, size = read_header(data, 0)
    body_value, _ = read_body(data, size)
    assert size
    write = _bind_kio_writers((serial.entity_writer(header), header_value), (serial.entity_writer(body), body_value))
    assert write() == data
    return read, write


def _prepare_kio_batch() -> Pair:
    readers = importlib.import_module("kio.records.readers")
    writers = importlib.import_module("kio.records.writers")
    batch, _ = readers.read_batch(BATCH, 0)
    return partial(readers.read_batch, BATCH, 0), _bind_kio_writers((writers.write_batch, batch))


def _prepare_kafka_python(case: Case) -> Pair:
    message_class = _load_kafka_python_class(case)
    if case.has_header:
        message = message_class.decode(case.data, version=case.version, header=True)
        message.with_header(correlation_id=1, client_id="client")
        decode: Call = partial(message_class.decode, case.data, version=case.version, header=True)
        return decode, partial(message.encode, version=case.version, header=True)
    message = message_class.decode(case.data, version=case.version)
    message._header = None  # Its decode omits this attribute, but its encode needs it.
    assert bytes(message.encode(version=case.version)) == case.data
    return partial(message_class.decode, case.data, version=case.version), partial(message.encode, version=case.version)


def _load_kafka_python_class(case: Case) -> Any:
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
            return type(base)(case.name, (base,), {"__slots__": ()}, load_json=definitions)
        finally:
            sys.path.remove(directory)


def _prepare_kafka_python_batch() -> Pair:
    return _bind_batch_calls("kafka.record.default_records")


def _prepare_aiokafka_batch() -> Pair:
    return _bind_batch_calls("aiokafka.record.default_records")


def _bind_batch_calls(module_name: str) -> Pair:
    """Bind the batch classes of kafka-python or aiokafka, which have the same interface."""
    module = importlib.import_module(module_name)
    return _bind_batch_reader(module.DefaultRecordBatch), _bind_batch_writer(module.DefaultRecordBatchBuilder)


def _bind_batch_reader(batch_class: Any) -> Call:
    def read() -> object:
        batch = batch_class(BATCH)
        assert batch.validate_crc()
        return list(batch)

    return read


def _bind_batch_writer(builder_class: Any) -> Call:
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
