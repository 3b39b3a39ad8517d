"""The fast rows and errors equal those that the reference codec's constructs produce."""

import random
from dataclasses import FrozenInstanceError, fields, replace

import pytest

from kafkaproto.backends.reference.primitives import Input
from kafkaproto.explanation import Row
from kafkaproto.explanation.outlines import get_outline
from kafkaproto.explanation.reading import find_end, iter_rows
from kafkaproto.explanation.tracing import trace
from tests.codec.property.codec_cases import note_case
from tests.support.codec.large_messages import build_metadata_response
from tests.support.codec.random_messages import BUNDLED, PAIRS, get_layout, random_damage, random_message
from tests.support.recordings.corpora import load_rows
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.soak

ROW_FIELDS = [field.name for field in fields(Row)]


def list_values(rows):
    """Unlike the rows themselves, this tells 1 from True, and finds two NaNs equal."""
    return [[repr(getattr(row, name)) for name in ROW_FIELDS] for row in rows]


def check_same_reading(name, version, data, part="", secrets=False):
    """Compare the two readers, and return whether the message is valid."""
    outline = get_outline(BUNDLED.schema(name), version)
    expected_rows, expected_error = trace(get_layout(name, version), data, part=part, secrets=secrets)
    end, error = find_end(outline, data, part=part)

    with note_case(name, version, part, data.hex()):
        assert list_values(iter_rows(outline, data, part=part, secrets=secrets)) == list_values(expected_rows)
        assert str(error) == str(expected_error)
        assert end == (sum(row.length for row in expected_rows) if error is None else expected_error.offset)
    return error is None


@pytest.mark.extended
@pytest.mark.parametrize("corpus", ["messages", "mutated"])
def test_golden_corpus_has_the_reference_rows(corpus):
    verdicts = [
        check_same_reading(row["schema"], row["version"], bytes.fromhex(row["hex"])) for row in load_rows(corpus)
    ]
    assert any(verdicts)


def test_damaged_messages_have_the_reference_rows():
    rng = random.Random(SEED)
    verdicts = set()
    for name, version in rng.choices(PAIRS, k=100 * ROUNDS):
        valid = BUNDLED.encode(random_message(rng, name, version), version)
        for data in (valid, random_damage(rng, valid), random_damage(rng, valid)):
            verdicts.add(check_same_reading(name, version, data, rng.choice(["", "body"]), secrets=rng.random() < 0.5))
    assert verdicts == {True, False}


@pytest.mark.parametrize(
    ("version", "data"),
    [
        pytest.param(1, b"\xff\xff\xff\xfe", id="other negative count"),
        pytest.param(1, (101).to_bytes(4) + b"\0\1a" * 101, id="long array"),
        pytest.param(1, (10**6 + 1).to_bytes(4) + bytes(10**6 + 1), id="too many elements"),
        pytest.param(9, b"\x82\0\x82\0a\x80\0\2\0\0\0", id="padded varints"),
        pytest.param(9, b"\2\x80\x80\2" + bytes(2**15 + 4), id="longest string"),
        pytest.param(9, b"\2\x81\x80\2" + bytes(2**15 + 5), id="too long string"),
        pytest.param(9, b"\2\4\xed\xa0\x80" + bytes(5), id="surrogate"),
    ],
)
def test_limits_have_the_reference_rows(version, data):
    check_same_reading("MetadataRequest", version, data)


def test_usual_elements_need_no_construct(monkeypatch):
    data = BUNDLED.encode(build_metadata_response(100), 12)
    offsets = []
    monkeypatch.setattr(Input, "left", property(lambda stream: offsets.append(stream.tell()) or 1))

    assert BUNDLED.explain("MetadataResponse", 12, data).end == len(data)
    # Only the tag section of the message itself is left.
    assert min(offsets) == len(data) - 1


def test_fast_row_is_a_frozen_row():
    (row,) = BUNDLED.explain("MetadataRequest", 1, bytes(4)).rows
    assert type(row) is Row
    assert hash(row) == hash(replace(row))
    with pytest.raises(FrozenInstanceError):
        row.note = "changed"
