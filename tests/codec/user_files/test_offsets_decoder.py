"""Tests ``dump-log --offsets-decoder`` on a segment of __consumer_offsets."""

from kafkaproto import SchemaSet
from kafkaproto.messages import OffsetCommitKey, OffsetCommitValue
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Record, encode_batch
from tests.codec.command.explain_runs import run
from tests.support.coordinator_keys import encode_coordinator_key
from tests.support.user_files.samples import save

BUNDLED = SchemaSet.bundled()
SEGMENT_NAME = f"{0:020}.log"


def test_offsets_decoder_shows_commits_and_tombstones(tmp_path, capsys):
    key = encode_coordinator_key(BUNDLED, OffsetCommitKey(group="g", topic="t", partition=2))
    records = [
        Record(encode_versioned(BUNDLED, OffsetCommitValue(offset=5), version=0), key=key),
        Record(key=key, offset=1),
    ]
    segment = save(tmp_path / SEGMENT_NAME, encode_batch(records))
    line_prefix = '| key: {"type":"1","data":{"group":"g","topic":"t","partition":2}} payload: '
    assert run(capsys, "dump-log", "--offsets-decoder", "--skip-record-metadata", segment).splitlines()[-2:] == [
        line_prefix + '{"version":"0","data":{"offset":5,"metadata":"","commitTimestamp":0}}',
        line_prefix + "<DELETE>",
    ]


def test_each_record_is_decoded_in_the_version_of_its_own_prefix(tmp_path, capsys):
    key = encode_coordinator_key(BUNDLED, OffsetCommitKey(group="g"))
    values = [encode_versioned(BUNDLED, OffsetCommitValue(leader_epoch=7), version) for version in (3, 0, 3)]
    records = [Record(value, key=key, offset=offset) for offset, value in enumerate(values)]
    segment = save(tmp_path / SEGMENT_NAME, encode_batch(records))
    lines = run(capsys, "dump-log", "--offsets-decoder", segment).splitlines()[-3:]
    assert ['"leaderEpoch":7' in line for line in lines] == [True, False, True]
