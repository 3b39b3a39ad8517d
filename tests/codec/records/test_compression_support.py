"""Compression options that Kafka cannot read are still decoded, but the tools report them."""

import pytest

import kafkaproto
from kafkaproto.records import BatchError, decode_batch
from kafkaproto.records.segment import segment_name
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.compression_samples import BATCHES, READ_ONLY_BY_KAFKA, RECORDS
from tests.support.codec.traffic import build_produce_exchange

ALL_BATCHES = [pytest.param(sample.data, id=name) for name, sample in BATCHES.items()]
READABLE = [pytest.param(sample.data, id=name) for name, sample in BATCHES.items() if sample.is_readable]
UNREADABLE = [
    pytest.param(sample.data, sample.rejection, id=name) for name, sample in BATCHES.items() if not sample.is_readable
]
REPORT_MARKER = "Kafka "
"""Occurs in the output only where a tool reports what Kafka cannot read."""


def dump_segment(data, directory):
    segment = directory / segment_name(0)
    segment.write_bytes(data)
    return main(["dump-log", str(segment)])


def explain_produce_request(data):
    request, _, version = build_produce_exchange(data)
    return main(["explain", kafkaproto.encode_request(request, version).hex()])


def check_reported(capsys, reason):
    output = "".join(capsys.readouterr())
    assert REPORT_MARKER in output
    assert reason in output


@pytest.mark.parametrize("data", ALL_BATCHES)
def test_every_compression_option_is_decoded(data):
    assert [record.value for record in decode_batch(data, legacy=True)] == [RECORDS[0].value]


@pytest.mark.parametrize("data", READ_ONLY_BY_KAFKA.values(), ids=READ_ONLY_BY_KAFKA)
def test_damage_after_the_last_record_is_rejected_with_the_name_of_the_compression(data):
    batch = decode_batch(data)
    with pytest.raises(BatchError, match=f"invalid {batch.compression.name.lower()}: "):
        batch.records()


@pytest.mark.extended
@pytest.mark.parametrize("data", READABLE)
def test_tools_accept_what_kafka_can_decompress(data, tmp_path, capsys):
    assert dump_segment(data, tmp_path) == 0
    assert main(["explain", data.hex()]) == 0
    assert explain_produce_request(data) == 0
    assert REPORT_MARKER not in "".join(capsys.readouterr())


@pytest.mark.parametrize(("data", "reason"), UNREADABLE)
def test_dump_log_fails_on_a_batch_that_kafka_cannot_decompress(data, reason, tmp_path, capsys):
    assert dump_segment(data, tmp_path) == 1
    check_reported(capsys, reason)


@pytest.mark.parametrize(("data", "reason"), UNREADABLE)
def test_explain_fails_on_a_batch_that_kafka_cannot_decompress(data, reason, capsys):
    assert main(["explain", data.hex()]) == 1
    check_reported(capsys, reason)


@pytest.mark.parametrize(("data", "reason"), UNREADABLE)
def test_explain_fails_on_a_request_with_a_batch_that_kafka_cannot_decompress(data, reason, capsys):
    assert explain_produce_request(data) == 1
    check_reported(capsys, reason)
