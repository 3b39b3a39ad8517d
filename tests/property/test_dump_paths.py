"""The fast paths of dump-log and of capture summaries give the results of the general ones."""

import random

import pytest

from kafkaproto.messages import ConfigRecord
from kafkaproto.records import backend
from kafkaproto.records.entries import metadata_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect.dump_records import Renderer
from tests.bench.loading import history
from tests.bench.traffic import batch
from tests.seeding import SEED

from .random_messages import BUNDLED, PAIRS, ROUNDS, random_damage, random_message


@pytest.mark.parametrize("option", ["--deep-iteration", "--json", "--skip-record-metadata"])
def test_dump_log(option, tmp_path, capsys, monkeypatch):
    source = random.Random(SEED)
    kinds = [(name, version) for name, version in PAIRS if BUNDLED.schema(name).kind is MessageKind.METADATA]
    batches = [[(random_message(source, *kind), kind[1])] for kind in kinds * 4 * ROUNDS]
    batches += [list(history(50, source))] * 2
    secret = ConfigRecord(resource_type=4, name="ssl.key.password", value="secret")
    batches += [[(secret, 0), (ConfigRecord(name=name), 0)] for name in 'a"\\\x7f\né']
    path = tmp_path / "test.checkpoint"
    path.write_bytes(b"".join(metadata_batch(found, base_offset=0, leader_epoch=1, timestamp=5) for found in batches))
    fast = dump_log.main([option, str(path)]), capsys.readouterr()
    monkeypatch.setattr(Renderer, "plain_payloads", lambda *_: [])
    assert (dump_log.main([option, str(path)]), capsys.readouterr()) == fast, SEED


def test_counting_records():
    source = random.Random(SEED)
    data = batch(2, 1) * 3
    assert backend.count_records(data, 0) == (6, len(data))
    for _ in range(2000 * ROUNDS):
        damaged = random_damage(source, data)
        assert backend.count_records(damaged, 0) == backend._count_records(damaged, 0), SEED
