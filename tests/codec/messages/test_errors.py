"""Tests what the errors of all the codec's entry points have in common.

See K4 in docs/dev/requirements.md.
"""

from __future__ import annotations

import copy
import pickle
from collections.abc import Callable

import pytest

import kafkaproto
from kafkaproto import (
    DecodeError,
    EncodeError,
    JsonFormError,
    KafkaProtoError,
    SchemaError,
    SchemaSet,
    UnknownMessageError,
    UnsupportedVersionError,
)
from kafkaproto.messages import (
    CreateTopicsRequest,
    MetadataRequest,
    UnregisterControllerRequest,
)
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.releases import get_versions


@pytest.mark.parametrize("version", [-1, get_versions("UnregisterControllerRequest").highest + 1, 99, 32768])
def test_every_entry_point_rejects_an_unsupported_version(version: int) -> None:
    valid = str(get_versions("UnregisterControllerRequest"))
    calls: list[Callable[[], object]] = [
        lambda: kafkaproto.encode(UnregisterControllerRequest(), version),
        lambda: kafkaproto.decode(UnregisterControllerRequest, version, bytes.fromhex("0000270600")),
        lambda: kafkaproto.to_json(UnregisterControllerRequest(), version),
        lambda: kafkaproto.from_json(UnregisterControllerRequest, version, {}),
        lambda: kafkaproto.encode_request(UnregisterControllerRequest(), version),
        lambda: kafkaproto.decode_response(bytes.fromhex("000000050000000000"), ApiKey.UNREGISTER_CONTROLLER, version),
    ]
    for call in calls:
        with pytest.raises(UnsupportedVersionError) as caught:
            call()
        assert caught.value.version == version
        assert caught.value.valid == valid
        assert caught.value.path == ""
        assert f"version {version} is not one of its versions ({valid})" in str(caught.value)


@pytest.mark.parametrize(
    "call",
    [
        pytest.param(
            lambda: kafkaproto.decode(UnregisterControllerRequest, version=0, data=b""), id="truncated message"
        ),
        pytest.param(lambda: kafkaproto.decode_request(b"\0\0\0\4abcd"), id="invalid frame"),
        pytest.param(
            lambda: kafkaproto.encode(
                CreateTopicsRequest(topics=[CreatableTopic(), CreatableTopic(name=None)]), version=7
            ),
            id="invalid field",
        ),
        pytest.param(
            lambda: kafkaproto.encode(MetadataRequest(allow_auto_topic_creation=False), version=0),
            id="field of another version",
        ),
        pytest.param(lambda: kafkaproto.decode("Nothing", version=0, data=b""), id="unknown message"),
        pytest.param(lambda: kafkaproto.from_json(UnregisterControllerRequest, version=0, value={}), id="invalid JSON"),
        pytest.param(lambda: SchemaSet.bundled("nothing"), id="unknown overlay"),
    ],
)
def test_errors_can_be_copied_and_pickled(call: Callable[[], object]) -> None:
    with pytest.raises(KafkaProtoError) as caught:
        call()
    error = caught.value
    for duplicate in (copy.copy(error), pickle.loads(pickle.dumps(error))):
        assert type(duplicate) is type(error)
        assert str(duplicate) == str(error)
        for name in ("path", "offset", "reason", "rule", "file", "field", "line", "version", "valid", "message"):
            assert getattr(duplicate, name, None) == getattr(error, name, None), name


def test_all_errors_derive_from_kafkaproto_error() -> None:
    error_classes = (DecodeError, EncodeError, JsonFormError, SchemaError, UnknownMessageError, UnsupportedVersionError)
    assert all(issubclass(error_class, KafkaProtoError) for error_class in error_classes)
