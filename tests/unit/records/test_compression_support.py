"""Compression options that Kafka cannot read are still decoded, but the tools report them."""

import pytest

import kafkaproto
from kafkaproto.records import decode_batch
from kafkaproto.records.segment import segment_name
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.bench.traffic import build_produce_exchange
from tests.unit.records.compression_samples import BATCHES, RECORDS

READABLE = [pytest.param(data, id=name) for name, (data, reason) in BATCHES.items() if not reason]
UNREADABLE = [pytest.param(data, reason, id=name) for name, (data, reason) in BATCHES.items() if reason]


def dump_segment(data, directory):
    segment = directory / segment_name(0)
    segment.write_bytes(data)
    return main(["dump-log", str(segment)])


def explain_produce_request(data):
    request, _, version = build_produce_exchange(data)
    return main(["explain", kafkaproto.encode_request(request, version).hex()])


def check_reported(capsys, reason):
    output = "".join(capsys.readouterr())
    assert "Kafka " in output
    assert reason in output


@pytest.mark.parametrize("data", [data for data, _ in BATCHES.values()], ids=BATCHES)
def test_every_compression_option_is_decoded(data):
    assert [record.value for record in decode_batch(data, legacy=True)] == [RECORDS[0].value]


@pytest.mark.parametrize("data", READABLE)
def test_tools_accept_what_kafka_can_decompress(data, tmp_path, capsys):
    assert dump_segment(data, tmp_path) == 0
    assert main(["explain", data.hex()]) == 0
    assert explain_produce_request(data) == 0
    assert "Kafka " not in "".join(capsys.readouterr())


@pytest.mark.parametrize(("data", "reason"), UNREADABLE)
def test_tools_report_what_kafka_cannot_decompress(data, reason, tmp_path, capsys):
    assert dump_segment(data, tmp_path) == 1
    check_reported(capsys, reason)

    assert main(["explain", data.hex()]) == 1
    check_reported(capsys, reason)

    # An error in nested content is a note, since the request itself is valid.
    assert explain_produce_request(data) == 0
    check_reported(capsys, reason)
