"""Every function that takes bytes also takes any other buffer, reads it in place, and keeps no hold on it."""

import array
import gc
import mmap
import tracemalloc

import pytest

import kafkaproto
from kafkaproto import DecodeError, SchemaSet, UnknownTag
from kafkaproto.messages import FetchResponse, MetadataResponse, ProduceRequest, SaslAuthenticateRequest
from kafkaproto.messages.fetch_response import AbortedTransaction, FetchableTopicResponse, PartitionData
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from tests.support.codec.large_messages import build_metadata_response

pytestmark = pytest.mark.sanitized

VERSION = 12
HEADER_VERSION = 2
LARGE = 2**23
TAGS = (UnknownTag(99, b"\xfflater"),)


def build_response(records=b"\x80records", tags=TAGS):
    aborted = [AbortedTransaction(producer_id=-number, first_offset=200) for number in range(3)]
    partition = PartitionData(records=records, aborted_transactions=aborted, unknown_tagged_fields=tags)
    return FetchResponse(responses=[FetchableTopicResponse(topic="t" * 200, partitions=[partition])])


def build_request(records=b"\x80records"):
    topic = TopicProduceData(name="orders", partition_data=[PartitionProduceData(records=records)])
    return ProduceRequest(topic_data=[topic], unknown_tagged_fields=TAGS)


BODY = kafkaproto.encode(build_response(), VERSION)
REQUEST = kafkaproto.encode_request(build_request(), VERSION, client_id="me")
RESPONSE = kafkaproto.encode_response(build_response(), VERSION, correlation_id=1)
METADATA = kafkaproto.encode(build_metadata_response(300), VERSION)

CALLS = {
    "decode": (BODY, lambda schemas, data: schemas.decode(FetchResponse, VERSION, data)),
    "decode runs of items": (METADATA, lambda schemas, data: schemas.decode(MetadataResponse, VERSION, data)),
    "decode_prefix": (b"abc" + BODY, lambda schemas, data: schemas.decode_prefix(FetchResponse, VERSION, data, 3)),
    "decode_request": (REQUEST, lambda schemas, data: schemas.decode_request(data)),
    "decode_request_header": (REQUEST, lambda schemas, data: schemas.decode_request_header(data, HEADER_VERSION)),
    "request_decoder": (REQUEST, lambda schemas, data: schemas.request_decoder(data)(data)),
    "an existing request_decoder": (REQUEST, lambda schemas, data: schemas.request_decoder(REQUEST)(data)),
    "decode_response": (RESPONSE, lambda schemas, data: schemas.decode_response(data, FetchResponse, VERSION)),
}
"""For each function, valid bytes and a call."""


def map_in_memory(data):
    mapped = mmap.mmap(-1, len(data))
    mapped.write(data)
    return mapped


def view_with_gaps(data):
    spread = bytearray(2 * len(data))
    spread[::2] = data
    return memoryview(spread)[::2]


def view_wide_items(data):
    return memoryview(data).cast("B" if len(data) % 2 else "H")


BUFFERS = {
    "bytearray": bytearray,
    "view": memoryview,
    "part of a view": lambda data: memoryview(bytearray(b"xx" + data + b"yy"))[2:-2],
    "mmap": map_in_memory,
    "signed array": lambda data: array.array("b", data),
    "wide items": view_wide_items,
    "two dimensions": lambda data: memoryview(data).cast("B", (1, len(data))),
    "gaps": view_with_gaps,
    "subclass of bytes": type("Subclass", (bytes,), {}),
}


@pytest.fixture
def schemas():
    """A set whose first call of each function finds no cached reader."""
    return SchemaSet(SchemaSet.bundled().definitions)


def describe(error):
    return error.message, error.path, error.offset, error.reason


def find_outcome(call, schemas, data):
    try:
        return call(schemas, data)
    except DecodeError as error:
        return describe(error)


def measure_peak_bytes(call):
    call()
    tracemalloc.start()
    try:
        call()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("kind", BUFFERS)
@pytest.mark.parametrize("function", CALLS)
def test_buffer_gives_the_same_message_or_error_as_bytes(schemas, function, kind):
    valid, call = CALLS[function]
    for data in (valid, valid, valid[:2], valid[:13], valid[:40], valid + b"\0", valid + b"\0\0"):
        assert find_outcome(call, schemas, BUFFERS[kind](data)) == find_outcome(call, SchemaSet.bundled(), data)


def test_bytes_left_over_are_counted_in_bytes_and_not_in_items():
    two_items = array.array("H", b"\1\0\0\0")
    with pytest.raises(DecodeError, match="2 bytes left over"):
        kafkaproto.decode(SaslAuthenticateRequest, 2, two_items)


@pytest.mark.parametrize("kind", BUFFERS)
def test_decoded_fields_are_bytes(kind):
    (partition,) = kafkaproto.decode(FetchResponse, VERSION, BUFFERS[kind](BODY)).responses[0].partitions
    assert type(partition.records) is type(partition.unknown_tagged_fields[0].data) is bytes


@pytest.fixture
def _without_garbage_collection():
    """Keep the collector from releasing a view that only a reference cycle holds."""
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("_without_garbage_collection")
@pytest.mark.parametrize("wrap", [lambda buffer: buffer, memoryview], ids=["bytearray", "view"])
@pytest.mark.parametrize("function", CALLS)
def test_buffer_can_be_cleared_while_the_message_or_error_exists(schemas, function, wrap):
    valid, call = CALLS[function]
    # Unlike the test's own call, the functions of the package may not keep the view in a traceback.
    for data in (valid, valid, valid[:13], valid + b"\0", valid[:12] + b"\x7f" + b"\xff" * LARGE):
        buffer = bytearray(data)
        try:
            outcome = call(schemas, wrap(buffer))
        except DecodeError as error:
            error.__traceback__.tb_next.tb_frame.clear()
            buffer.clear()
            outcome = describe(error)
        buffer.clear()
        assert outcome == find_outcome(call, schemas, data)


@pytest.mark.parametrize("kind", ["bytearray", "view", "mmap", "signed array", "wide items"])
@pytest.mark.parametrize("message", [BODY, BODY[:10] + b"\xff" * 6], ids=["valid", "invalid"])
def test_prefix_is_decoded_without_a_copy_of_the_buffer(message, kind):
    data = BUFFERS[kind](bytes(LARGE) + message.ljust(LARGE))

    def call(schemas, data):
        return schemas.decode_prefix(FetchResponse, VERSION, data, offset=LARGE)

    assert find_outcome(call, kafkaproto, data) == find_outcome(call, kafkaproto, bytes(data))
    assert measure_peak_bytes(lambda: find_outcome(call, kafkaproto, data)) < LARGE // 10


def test_records_of_a_frame_are_copied_only_once():
    request = bytearray(kafkaproto.encode_request(build_request(bytes(LARGE)), VERSION))
    response = bytearray(kafkaproto.encode_response(build_response(bytes(LARGE)), VERSION, correlation_id=1))
    assert measure_peak_bytes(lambda: kafkaproto.decode_request(request)) < 1.1 * LARGE
    assert measure_peak_bytes(lambda: kafkaproto.decode_response(response, FetchResponse, VERSION)) < 1.1 * LARGE


@pytest.mark.parametrize("kind", ["bytearray", "view", "wide items", "two dimensions", "gaps"])
def test_buffer_in_a_field_is_encoded_like_bytes(kind):
    convert = BUFFERS[kind]
    message = build_response(convert(b"\x80records"), [UnknownTag(tag, convert(data)) for tag, data in TAGS])
    assert kafkaproto.encode(message, VERSION) == BODY
    assert kafkaproto.encode_response(message, VERSION, correlation_id=1) == RESPONSE
