"""Compression options that Kafka cannot read are still decoded, but the tools report them."""

import pytest

import kafkaproto
from kafkaproto.records import decode_batch
from kafkaproto.records.segment import segment_name
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.bench.traffic import build_produce_exchange
from tests.unit.records.compression_samples import BATCHES, RECORDS


@pytest.mark.parametrize(("data", "reason"), BATCHES.values(), ids=BATCHES)
def test_tools_report_what_kafka_cannot_decompress(data, reason, tmp_path, capsys):
    assert [record.value for record in decode_batch(data, legacy=True)] == [RECORDS[0].value]
    segment = tmp_path / segment_name(0)
    segment.write_bytes(data)
    request, _, version = build_produce_exchange(data)
    batch_exit_code = 1 if reason else 0
    exit_codes = {
        ("dump-log", str(segment)): batch_exit_code,
        ("explain", data.hex()): batch_exit_code,
        # An error in nested content is a note, since the request itself is valid.
        ("explain", kafkaproto.encode_request(request, version).hex()): 0,
    }
    for arguments, exit_code in exit_codes.items():
        assert main(arguments) == exit_code
        output = "".join(capsys.readouterr())
        assert reason in output
        assert ("Kafka " in output) == bool(reason)
