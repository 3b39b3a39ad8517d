"""Kafka 4.4.0's own classes agree with every vector of record batches, and real producers write the compressed ones.

``BatchVectors.java`` defines the commands that pass a vector to Kafka, and their results.
"""

import json
import re

import pytest

from kafkaproto.fixtures.batches.recordings import RECORDINGS
from kafkaproto.fixtures.files import build_batch_file
from kafkaproto.records import decode_batch, encode_batch, iter_batches
from tests.support.programs import require_program
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

from .compressing_producers import record_batches

DOCUMENT = json.loads(build_batch_file().text)
VALID = {vector["name"]: vector for vector in DOCUMENT["validBatches"]}
INVALID = {vector["name"]: vector for vector in DOCUMENT["invalidBatches"]}

REJECTIONS = {
    "checksum": "CorruptRecordException",
    "batch-header": "CorruptRecordException|IllegalArgumentException",
    "count": "InvalidRecordException",
    "record": "InvalidRecordException|IllegalArgumentException",
    "compression": "KafkaException|InvalidRecordException",
}
"""Kafka's exceptions by category. They show that a wrong checksum does not hide a vector's own defect."""


@pytest.fixture(scope="module")
def run_commands(kafka_tools):
    """Return a function that takes commands by name, and returns their results by name."""

    def run(commands):
        return dict(zip(commands, run_java(kafka_tools(NEWEST), "BatchVectors.java", commands.values()), strict=True))

    return run


@pytest.mark.core
def test_kafka_reads_each_valid_vector_to_its_batches_and_records(run_commands):
    results = run_commands({name: f"read {vector['data']}" for name, vector in VALID.items()})
    for name, vector in VALID.items():
        assert not results[name].startswith("error"), name
        assert json.loads(results[name]) == {key: vector[key] for key in ("batches", "partialBytes")}, name


@pytest.mark.core
def test_kafka_rejects_each_invalid_vector_for_its_defect(run_commands):
    results = run_commands({name: f"read {vector['data']}" for name, vector in INVALID.items()})
    for name, vector in INVALID.items():
        assert re.match(rf"error [\w.]+\.({REJECTIONS[vector['category']]}):", results[name]), (name, results[name])


@pytest.mark.core
def test_kafkas_cleaner_writes_the_compacted_batches(run_commands):
    """The first batch of ``batches-removed`` is the one from which the others' records are removed."""
    whole, _ = iter_batches(bytes.fromhex(VALID["batches-removed"]["data"]))
    with_tombstone = decode_batch(bytes.fromhex(VALID["delete-horizon"]["data"]))
    originals = dict.fromkeys(["gaps", "first-records-removed", "last-records-removed", "empty-batch"], whole.raw)
    originals["delete-horizon"] = encode_batch(with_tombstone.records(), leader_epoch=with_tombstone.leader_epoch)

    commands = {}
    for name, original in originals.items():
        kept_offsets = [record["offset"] for record in VALID[name]["batches"][0]["records"]]
        commands[name] = " ".join(["compact", original.hex(), *kept_offsets])
    assert run_commands(commands) == {name: VALID[name]["data"] for name in originals}


@pytest.mark.usefixtures("newest_kafka")
@pytest.mark.timeout(600)
def test_producers_write_the_recorded_batches():
    """If a newer library writes other bytes, record them as ``compressing_producers.py`` explains."""
    require_program("go")
    recorded = json.loads(RECORDINGS.read_bytes())
    assert [entry["batch"] for entry in record_batches()] == [entry["batch"] for entry in recorded]
