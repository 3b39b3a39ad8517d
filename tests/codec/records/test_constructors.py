"""Tests that `Record` and `Header` behave as Python classes do, although the C codec makes their objects."""

import copy
import inspect
import pickle
import sys

import pytest

from kafkaproto.records import Header, Record


def list_fields(record):
    return [record.value, record.key, record.headers, record.offset, record.timestamp]


def test_omitted_arguments_take_their_defaults():
    assert list_fields(Record()) == [None, None, (), 0, -1]
    assert Header("trace") == ("trace", None)


def test_arguments_are_stored_under_their_names_in_any_order():
    headers = [("trace", b"7f")]
    record = Record(timestamp=4, headers=headers, value=b"v", offset=3, key=b"k")
    assert list_fields(record) == [b"v", b"k", headers, 3, 4]
    assert record.headers is headers
    assert Header(value=b"v", key="k") == Header("k", b"v") == ("k", b"v")


def test_keywords_that_are_built_at_run_time_work():
    assert Record(**{"OFFSET".lower(): 7}).offset == 7


@pytest.mark.parametrize(
    ("cls", "arguments", "keywords", "text"),
    [
        (Record, [b"v", b"k"], {}, "positional arguments but 3 were given"),
        (Record, [b"v"], {"value": b"w"}, "multiple values for argument 'value'"),
        (Record, [], {"partition": 1}, "unexpected keyword argument 'partition'"),
        (Header, [], {"value": b"v"}, "missing 1 required positional argument: 'key'"),
        (Header, ["k", b"v", 1], {}, "positional arguments but 4 were given"),
    ],
)
def test_invalid_arguments_get_the_errors_of_python(cls, arguments, keywords, text):
    with pytest.raises(TypeError, match=text):
        cls(*arguments, **keywords)


def test_subclass_runs_its_own_constructor():
    class Order(Record):
        def __init__(self, number):
            super().__init__(b"%d" % number, offset=number)
            self.number = number

    order = Order(7)
    assert (type(order), order.number, order.value, order.offset) == (Order, 7, b"7", 7)


@pytest.mark.parametrize("duplicate", [copy.copy, copy.deepcopy, lambda value: pickle.loads(pickle.dumps(value))])
def test_objects_can_be_copied_and_pickled(duplicate):
    record = Record(b"v", headers=[Header("k", b"v")], offset=3)
    assert duplicate(record) == record
    assert type(duplicate(record).headers[0]) is Header


def test_header_is_a_named_tuple():
    assert repr(Header("k")._replace(value=b"v")) == "Header(key='k', value=b'v')"
    assert list(inspect.signature(Header).parameters) == ["key", "value"]


def test_objects_release_their_arguments():
    value = bytes(100)
    count = sys.getrefcount(value)
    Record(value, key=value, headers=[Header("k", value)])
    assert sys.getrefcount(value) == count
