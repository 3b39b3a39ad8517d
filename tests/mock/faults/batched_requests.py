"""Builds requests with several items, and the responses that an injected error gives them."""

from kafkaproto import SchemaSet
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.faults.error_responses import InjectedErrorBuilder
from tests.support.mocks.large_messages import build_large_message

CODEC = SchemaSet.bundled()


def build_request(key, version, **values):
    """Build a request with two items in each array, named a0 and a1 or numbered 0 and 1.

    Nested arrays have two items in the first item, and one in the second. ``values`` override fields by name.
    """
    factories = {name: lambda *_, value=value: value for name, value in values.items()}
    body = build_large_message(CODEC, CODEC.request(key), version, size=2, factories=factories, nested=True)
    return CODEC.decode_request(CODEC.encode_request(body, version))


def build_error_response(request, error):
    """Build the response with the named error."""
    return InjectedErrorBuilder(CODEC, request, ErrorCode[error], message="text").build()
