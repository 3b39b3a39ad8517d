"""Tests that explanations hide secrets and their bytes, in both valid and corrupt messages (C8, K4)."""

from __future__ import annotations

import base64
import uuid
from typing import Any

import pytest

import kafkaproto
from kafkaproto import Explanation, UnknownTag
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.explanation import Row
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import ConfigRecord, FetchResponse, IncrementalAlterConfigsRequest, UnregisterControllerRequest
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource

CANARY = "canary-7f3a"

# Positions in a request frame.
API_KEY_AT = 4
API_VERSION_AT = 6
CORRELATION_ID_AT = 8
CLIENT_ID_TEXT_AT = 14


def find_row(explanation: Explanation, path: str) -> Row:
    (match,) = (row for row in explanation.rows if row.path == path)
    return match


def _encode_alter(name: str) -> bytes:
    configs = [AlterableConfig(name=name, value=CANARY), AlterableConfig(name="num.io.threads", value="8")]
    request = IncrementalAlterConfigsRequest(
        resources=[AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="1", configs=configs)]
    )
    return kafkaproto.encode_request(request, version=1, client_id="me")


def _render_all_views(explanation: Explanation) -> str:
    return (
        f"{explanation} {plain_text(explanation, full=True)} {explanation.to_json()} {explanation!r} {explanation.rows}"
    )


def _leaks(text: str, secret: str = CANARY) -> bool:
    raw = secret.encode()
    return secret in text or raw.hex() in text or raw.hex(" ") in text or base64.b64encode(raw).decode() in text


@pytest.mark.parametrize("name", ["ssl.key.password", "my.own", "listener.name.x.ssl.key.password"])
def test_secret_is_hidden_with_its_bytes(name: str) -> None:
    explanation = kafkaproto.explain_request(_encode_alter(name))
    row = find_row(explanation, "body.resources[0].configs[0].value")
    assert row.hidden is True
    assert row.value == CANARY
    assert row.length == len(CANARY) + 1
    assert find_row(explanation, "body.resources[0].configs[1].value").hidden is False
    assert not _leaks(_render_all_views(explanation))
    assert row.to_json() == {
        **row.to_json(show_secrets=True),
        "raw": row.raw[:1].hex(),
        "value": "[hidden]",
        "hidden": True,
    }
    assert "0c|[hidden]" in str(explanation)
    assert explanation.hidden == 1

    # The secret is shown on request, which also proves that the leak check works.
    assert _leaks(plain_text(explanation, full=True, show_secrets=True))
    assert _leaks(str(explanation.to_json(show_secrets=True)))


def _corrupt(frame: bytes) -> list[bytes]:
    """Return every truncation of the frame, every bit flip before the secret, and a longer and a shorter frame."""
    variants = [frame[:end] for end in range(len(frame))]
    # The API key is kept, because another key would make it another message.
    positions = [*range(API_KEY_AT), *range(API_VERSION_AT, frame.index(CANARY.encode()))]
    for position in positions:
        for bit in range(8):
            flipped = bytearray(frame)
            flipped[position] ^= 1 << bit
            variants.append(bytes(flipped))
    variants.append(frame + b"\0")
    variants.append(frame[:API_KEY_AT] + frame[API_KEY_AT + 1 :])
    return variants


def test_corrupt_message_reveals_no_part_of_a_secret_unless_secrets_are_requested() -> None:
    """This includes a corrupt length that makes another string extend over the secret."""
    fragments = [CANARY[start : start + 5] for start in range(len(CANARY) - 4)]
    for data in _corrupt(_encode_alter("ssl.key.password")):
        explanation = kafkaproto.explain_request(data)
        views = _render_all_views(explanation)
        assert not any(_leaks(views, fragment) for fragment in fragments)

        # On request, every byte is shown.
        document: dict[str, Any] = dict(explanation.to_json(show_secrets=True))
        rest = document["rest"]["raw"] if document["rest"] else ""
        assert "".join(row["raw"] for row in document["rows"]) + rest == data.hex()


def test_body_that_cannot_be_decoded_is_hidden() -> None:
    frame = _encode_alter("ssl.key.password")
    invalid_frames = {
        "unknown version": frame[:API_VERSION_AT] + b"\0\x63" + frame[CORRELATION_ID_AT:],
        "unknown API key": frame[:API_KEY_AT] + b"\x70\0" + frame[API_VERSION_AT:],
        "no length": frame[API_KEY_AT:],
        "leading byte": b"\x7f" + frame,
    }
    for label, data in invalid_frames.items():
        explanation = kafkaproto.explain_request(data)
        assert explanation.fault is not None
        assert not _leaks(_render_all_views(explanation))
        assert explanation.end + len(explanation.open_rest) == CLIENT_ID_TEXT_AT, label
        assert explanation.hidden == 1


def test_trailing_bytes_are_shown_if_the_message_has_no_secret_field() -> None:
    assert kafkaproto.explain(UnregisterControllerRequest, version=0, data=bytes(5) + b"x").hidden_from is None


def test_unknown_tags_are_hidden_where_a_secret_may_be() -> None:
    tagged = UnknownTag(tag=9, data=CANARY.encode())
    record_data = kafkaproto.encode(ConfigRecord(unknown_tagged_fields=(tagged,)), version=0)
    explanation = kafkaproto.explain("ConfigRecord", version=0, data=record_data)
    assert not _leaks(_render_all_views(explanation))
    assert _leaks(plain_text(explanation, full=True, show_secrets=True))


def test_unknown_tags_are_shown_if_the_message_has_no_secret_field() -> None:
    tagged = UnknownTag(tag=9, data=CANARY.encode())
    request_data = kafkaproto.encode(UnregisterControllerRequest(unknown_tagged_fields=(tagged,)), version=0)
    explanation = kafkaproto.explain(UnregisterControllerRequest, version=0, data=request_data)
    assert _leaks(plain_text(explanation, full=True))


def _build_fetch_response(version: int, *, name: str, topic_id: uuid.UUID) -> FetchResponse:
    """Build a response with the canary as its records. It identifies the topic by name, or by id from version 13."""
    identity = {"topic": name} if version < 13 else {"topic_id": topic_id}
    topic = FetchableTopicResponse(**identity, partitions=[PartitionData(records=CANARY.encode())])
    return FetchResponse(responses=[topic])


@pytest.mark.parametrize("version", [4, 12, 13, 17])
def test_records_of_the_metadata_log_are_hidden(version: int) -> None:
    response = _build_fetch_response(version, name=METADATA_TOPIC, topic_id=METADATA_TOPIC_ID)
    explanation = kafkaproto.explain(FetchResponse, version, kafkaproto.encode(response, version))
    assert not _leaks(_render_all_views(explanation))
    assert hide_in_form(response, kafkaproto.to_json(response, version)) == 1


@pytest.mark.parametrize("version", [4, 12, 13, 17])
def test_records_of_other_topics_are_shown(version: int) -> None:
    response = _build_fetch_response(version, name="other", topic_id=uuid.UUID(int=99))
    explanation = kafkaproto.explain(FetchResponse, version, kafkaproto.encode(response, version))
    assert _leaks(_render_all_views(explanation))
    assert hide_in_form(response, kafkaproto.to_json(response, version)) == 0


def test_credential_fields_are_always_hidden() -> None:
    messages = {
        "SaslAuthenticateRequest": {"auth_bytes": CANARY.encode()},
        "SaslAuthenticateResponse": {"auth_bytes": CANARY.encode()},
        "UserScramCredentialRecord": {name: CANARY.encode() for name in ("salt", "stored_key", "server_key")},
        "RenewDelegationTokenRequest": {"hmac": CANARY.encode()},
        "EnvelopeRequest": {"request_data": CANARY.encode()},
        "EnvelopeResponse": {"response_data": CANARY.encode()},
    }
    for name, values in messages.items():
        message = kafkaproto.SchemaSet.bundled().message(name)(**values)
        version = message.schema().valid_versions.highest
        explanation = kafkaproto.explain(name, version, kafkaproto.encode(message, version))
        assert explanation.hidden == len(values)
        assert not _leaks(_render_all_views(explanation))
        form = kafkaproto.to_json(message, version)
        assert hide_in_form(message, form) == len(values)
        assert not _leaks(f"{form} {message!r}")
