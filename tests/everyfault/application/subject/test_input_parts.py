"""How a situation divides the input, and which keys its bad records get."""

import re

import pytest

from everyfault.application.model.input_log import UNDECODABLE_VALUE
from everyfault.application.subject.input_parts import add_bad_records, divide_input
from everyfault.application.subject.input_records import InputRecord


def build_records(keys, value=b"x"):
    return [InputRecord(key, value, 0, index + 1, slot=index) for index, key in enumerate(keys)]


@pytest.mark.parametrize("count", [0, 1, 2, 3, 4, 5, 20])
@pytest.mark.parametrize("nth", [1, 3, 11, 99])
def test_parts_have_each_record_in_order_and_as_few_as_possible_are_empty(count, nth):
    records = build_records([None] * count)

    (parts,) = divide_input(records, 1, nth)

    assert [record for part in parts for record in part] == records
    assert sum(map(bool, parts)) == min(count, 4)
    assert bool(parts[-1]) == (count > 1)


def test_input_that_is_sorted_by_partition_is_divided_in_each():
    records = [record._replace(slot=record.slot // 10) for record in build_records([None] * 20)]

    assert [list(map(len, parts)) for parts in divide_input(records, 2, nth=11)] == [[3, 2, 3, 2]] * 2


@pytest.mark.parametrize(
    ("keys", "form"),
    [
        ([b"1", b"2", b"3", b"4"], rb"[67]"),
        ([b'{"id":1}', b'{"id":2}'] * 2, rb'\{"id":[34]\}'),
        ([b"alice", b"bob"] * 2, rb"alice\d"),
        ([number.to_bytes(4) for number in range(4)], rb"\0\0\0[^\0-\3]"),
        ([b"\0\0\0\0\x31" + bytes([2 * number]) for number in range(4)], rb"\0\0\0\0\x31[\x08-\x7f]"),
        ([b"\0\0\0\0\x01\0" + field for field in (b"", b"\x08\x01")] * 2, rb"\0\0\0\0\x01\0\x08[\x02-\x7f]"),
        ([b"\0\0\0\0\x01\x0aA700%d\0" % number for number in range(4)], rb"\0\0\0\0\x01\x0aA700[45]\0"),
        ([None] * 4, rb"\d"),
    ],
)
@pytest.mark.parametrize("partition_count", [1, 2])
def test_bad_records_have_unused_keys_of_the_usual_form_and_input_behind_them(keys, form, partition_count):
    records = build_records(keys, value=b'{"id": 5}')
    partitions = divide_input(records, partition_count, nth=3)

    bad_keys = add_bad_records(partitions, records)

    assert len({key for key in bad_keys if re.fullmatch(form, key)}) == 2
    assert {record.value for parts in partitions for record in parts[2] if record.key in bad_keys} == {
        None,
        UNDECODABLE_VALUE,
    }
    assert all(parts[-1][-1] in records for parts in partitions)
