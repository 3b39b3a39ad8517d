"""``--input-format jsonl``."""

import re

import pytest

from everyfault.application.kafka.input_producer import InputProducer
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.subject.input_records import load_input_records
from everyfault.application.subject.key_hash import hash_key
from kafkaproto.common.command_options import OptionError
from kafkaproto.records import iter_batches
from tests.everyfault.application.simulated_run import INPUT, SimulatedBroker


def load(directory, *lines):
    path = directory / "orders.jsonl"
    path.write_text("\n".join(lines), "utf-8")
    return load_input_records(DeliverySettings(input=path, input_format="jsonl"))


@pytest.mark.parametrize(
    ("text", "data"), [('"é"', "é".encode()), ('""', b""), ('{"base64": "AP8="}', b"\0\xff"), ("null", None)]
)
def test_each_part_is_text_base64_or_null(tmp_path, text, data):
    (record,) = load(tmp_path, f'{{"key": {text}, "value": {text}, "headers": {{"type": {text}}}}}')

    assert (record.key, record.value, record.headers) == (data, data, (("type", data),))


def test_list_of_headers_may_repeat_a_name(tmp_path):
    (record,) = load(tmp_path, '{"value": "a", "headers": [["via", "x"], ["via", "y"]]}')

    assert record.headers == (("via", b"x"), ("via", b"y"))


def test_records_are_partitioned_by_key_or_else_in_turn(tmp_path):
    records = load(tmp_path, '{"value": "a"}', '{"value": "b"}', '{"key": "k", "value": "c"}')

    assert [record.slot for record in records] == [0, 1, hash_key(b"k")]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('{"value": "a"', "invalid JSON at column 14"),
        ('"a"', "expected an object"),
        ('{"key": "a"}', 'expected an object with "value"'),
        ('{"value": "a", "header": {}}', "unknown field 'header'"),
        ('{"value": "a", "value": "b"}', "the field 'value' occurs twice"),
        ('{"value": {"order": 7}}', "value: expected a string"),
        ('{"value": {"base64": "AA==", "text": "a"}}', "value: expected a string"),
        ('{"value": "a", "key": 7}', "key: expected a string"),
        ('{"value": {"base64": "A A=="}}', "value: invalid Base64"),
        ('{"value": "a", "headers": ["ab"]}', "headers: expected an object"),
        ('{"value": "a", "headers": false}', "headers: expected an object"),
        (r'{"value": "\ud800"}', "'utf-8' codec can't encode"),
        pytest.param("[" * 100_000, "the JSON is nested too deeply", id="deep"),
    ],
)
def test_invalid_line_is_rejected_with_its_number(tmp_path, line, message):
    with pytest.raises(OptionError, match=re.escape(f"orders.jsonl: line 3: {message}")):
        load(tmp_path, '{"value": "a"}', "", line)


async def test_headers_and_nulls_reach_the_broker(tmp_path):
    broker = SimulatedBroker()

    await InputProducer(broker).write(INPUT, 0, load(tmp_path, '{"value": null, "headers": {"type": "order"}}'))

    ((record,),) = iter_batches(*broker.batches[INPUT])
    assert (record.key, record.value, list(record.headers)) == (None, None, [("type", b"order")])
