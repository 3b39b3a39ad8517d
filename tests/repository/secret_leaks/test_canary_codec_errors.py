"""Tests that no error of the codec repeats a secret from its input.

A canary stands in for the secret. Add a case for each new error.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pickle
import traceback
from collections.abc import Callable

import pytest

from kafkaproto import KafkaProtoError
from kafkaproto.config.static import read_properties
from kafkaproto.messages import ConfigRecord, IncrementalAlterConfigsRequest
from kafkaproto.messages import incremental_alter_configs_request as incremental
from kafkaproto.messages.base import Message
from tests.repository.secret_leaks.canary_inputs import ENCODED_RECORD, build_alter_json
from tests.support.codec.canary import BROKER, CANARY, CODEC, MESSAGES, build_incremental_alter, leaks

pytestmark = pytest.mark.extended


_VALID_JSON = CODEC.to_json(build_incremental_alter("ssl.key.password"), version=1)


def _build_record(**fields: object) -> ConfigRecord:
    record = ConfigRecord(resource_type=BROKER, name="my.own", value=CANARY)
    for name, value in fields.items():
        setattr(record, name, value)
    return record


def _build_alter(value: object, *other_resources: object) -> Message:
    config = incremental.AlterableConfig(name="ssl.key.password")
    config.value = value  # type: ignore[assignment]
    resource = incremental.AlterConfigsResource(resource_type=BROKER, configs=[config])
    return IncrementalAlterConfigsRequest(resources=[resource, *other_resources])  # type: ignore[list-item]


def _decode_record(data: bytes) -> Message:
    return CODEC.decode(ConfigRecord, version=0, data=data)


def _parse_alter(form: dict[str, object]) -> Message:
    return CODEC.from_json(IncrementalAlterConfigsRequest, version=1, value=form)


@pytest.mark.parametrize(
    "failing_call",
    [
        pytest.param(lambda: CODEC.encode(_build_alter(CANARY.encode()), version=1), id="bytes in place of a string"),
        pytest.param(lambda: CODEC.encode(_build_alter([CANARY]), version=1), id="a list in place of a string"),
        pytest.param(lambda: CODEC.encode(_build_alter(CANARY * 4000), version=1), id="a string that is too long"),
        pytest.param(
            lambda: CODEC.encode_request(_build_alter(CANARY * 4000), version=1),
            id="a string that is too long, in a frame",
        ),
        pytest.param(
            lambda: CODEC.encode(_build_record(value=f"{CANARY}\ud800", resource_type=1000), version=0),
            id="a lone surrogate and an invalid field",
        ),
        pytest.param(
            lambda: CODEC.encode(_build_alter(CANARY, None), version=1), id="an invalid field after the secret"
        ),
        pytest.param(lambda: CODEC.to_json(_build_alter(CANARY.encode()), version=1), id="JSON form of bytes"),
        pytest.param(
            lambda: CODEC.to_json(_build_record(value=CANARY.encode()), version=0),
            id="JSON form of a record with bytes",
        ),
        pytest.param(
            lambda: CODEC.encode(MESSAGES["registration"]("my.own"), version=4), id="a version without the field"
        ),
        pytest.param(lambda: CODEC.encode(_build_record(), version=9), id="no such version"),
        pytest.param(lambda: _decode_record(ENCODED_RECORD[:-4]), id="truncated inside the secret"),
        pytest.param(lambda: _decode_record(ENCODED_RECORD + CANARY.encode()), id="trailing bytes"),
        pytest.param(
            lambda: _decode_record(ENCODED_RECORD.replace(b"\x0ccanary", b"\x7fcanary")), id="oversized length"
        ),
        pytest.param(
            lambda: _decode_record(ENCODED_RECORD.replace(b"canary", b"\xff\xfeanar")[:-1]),
            id="truncated, with invalid UTF-8",
        ),
        pytest.param(
            lambda: CODEC.decode_request(CODEC.encode_request(build_incremental_alter("my.own"), version=1)[:-2]),
            id="truncated frame",
        ),
        pytest.param(lambda: _parse_alter(build_alter_json(value=[CANARY])), id="an array in place of a string"),
        pytest.param(lambda: _parse_alter(build_alter_json(value={CANARY: 1})), id="an object in place of a string"),
        pytest.param(
            lambda: _parse_alter(build_alter_json(configOperation=CANARY)), id="the secret in place of a number"
        ),
        pytest.param(lambda: _parse_alter({**_VALID_JSON, "resources": CANARY}), id="the secret in place of a list"),
        pytest.param(lambda: _parse_alter({**_VALID_JSON, "validateOnly": CANARY}), id="the secret in place of a bool"),
        pytest.param(
            lambda: CODEC.from_json("SaslAuthenticateRequest", version=2, value={"authBytes": f"{CANARY}!"}),
            id="invalid base64",
        ),
        pytest.param(lambda: _parse_alter(build_alter_json(more=CANARY)), id="unknown key"),
        pytest.param(lambda: read_properties(f"ssl.key.password=\\u{CANARY}"), id="properties with a bad escape"),
    ],
)
def test_codec_error_does_not_contain_the_secret(failing_call: Callable[[], object]) -> None:
    with pytest.raises(KafkaProtoError) as raised:
        failing_call()
    error = raised.value
    unpickled = pickle.loads(pickle.dumps(error))
    texts = [str(error), repr(error), str(error.args), str(unpickled), repr(unpickled)]
    # Include the chained exceptions, but not the indented source lines.
    formatted = "".join(traceback.format_exception(error))
    texts += [line for line in formatted.splitlines() if not line.startswith("    ")]
    assert not leaks("\n".join(texts))
