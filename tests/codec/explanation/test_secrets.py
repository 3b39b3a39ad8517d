"""Explanations hide secrets and their bytes, in valid and corrupt messages (C8 and K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import base64
import uuid

import pytest

import kafkaproto
from kafkaproto import Explanation, UnknownTag
from kafkaproto.common.constants import METADATA_TOPIC, METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import ConfigRecord, FetchResponse, IncrementalAlterConfigsRequest, UnregisterControllerRequest
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from tests.codec.explanation.row_search import find_row

CANARY = "canary-7f3a"
"""The secret value, which no view may reveal."""
SECRET_CONFIGS = [
    pytest.param("ssl.key.password", id="password"),
    pytest.param("my.own", id="unknown config"),
    pytest.param("listener.name.x.ssl.key.password", id="password of a listener"),
]
FRAGMENT_LENGTH = 5
"""A part of the secret with this many characters counts as a leak."""
UNKNOWN_VERSION = (99).to_bytes(2)
UNKNOWN_API_KEY = (0x7000).to_bytes(2)

# Positions in a request frame.
API_KEY_AT = 4
API_VERSION_AT = 6
CORRELATION_ID_AT = 8
CLIENT_ID_TEXT_AT = 14


def _encode_alter(name: str) -> bytes:
    """Encode a request that sets the config ``name`` to the secret, and then a config that is not secret."""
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


def _build_fetch_response(version: int, *, name: str, topic_id: uuid.UUID) -> FetchResponse:
    """Build a response with the canary as its records. It identifies the topic by name, or by id from version 13."""
    identity = {"topic": name} if version < 13 else {"topic_id": topic_id}
    topic = FetchableTopicResponse(**identity, partitions=[PartitionData(records=CANARY.encode())])
    return FetchResponse(responses=[topic])


@pytest.mark.parametrize("name", SECRET_CONFIGS)
def test_secret_is_hidden_with_its_bytes(name: str) -> None:
    explanation = kafkaproto.explain_request(_encode_alter(name))
    row = find_row(explanation, "body.resources[0].configs[0].value")
    assert row.hidden is True
    assert row.value == CANARY
    assert row.length == len(CANARY) + 1  # with the length prefix
    assert find_row(explanation, "body.resources[0].configs[1].value").hidden is False
    assert not _leaks(_render_all_views(explanation))
    length_prefix = f"{len(CANARY) + 1:02x}"
    assert row.to_json() == {
        **row.to_json(show_secrets=True),
        "raw": length_prefix,
        "value": "[hidden]",
        "hidden": True,
    }
    assert f"{length_prefix}|[hidden]" in str(explanation)
    assert explanation.hidden == 1


@pytest.mark.parametrize("name", SECRET_CONFIGS)
def test_secret_is_shown_on_request(name: str) -> None:
    explanation = kafkaproto.explain_request(_encode_alter(name))
    assert _leaks(plain_text(explanation, full=True, show_secrets=True))
    assert _leaks(str(explanation.to_json(show_secrets=True)))


@pytest.fixture(scope="module")
def explanations_by_corrupt_frame() -> dict[bytes, Explanation]:
    return {frame: kafkaproto.explain_request(frame) for frame in _corrupt(_encode_alter("ssl.key.password"))}


@pytest.mark.extended
def test_corrupt_message_reveals_no_part_of_a_secret(explanations_by_corrupt_frame) -> None:
    """This includes a corrupt length that makes another string extend over the secret."""
    fragments = [CANARY[end - FRAGMENT_LENGTH : end] for end in range(FRAGMENT_LENGTH, len(CANARY) + 1)]
    for explanation in explanations_by_corrupt_frame.values():
        views = _render_all_views(explanation)
        assert not any(_leaks(views, fragment) for fragment in fragments)


def test_every_byte_of_a_corrupt_message_is_shown_on_request(explanations_by_corrupt_frame) -> None:
    for frame, explanation in explanations_by_corrupt_frame.items():
        document = explanation.to_json(show_secrets=True)
        rest = document["rest"]["raw"] if document["rest"] else ""
        assert "".join(row["raw"] for row in document["rows"]) + rest == frame.hex()


@pytest.mark.parametrize(
    "damage",
    [
        pytest.param(
            lambda frame: frame[:API_VERSION_AT] + UNKNOWN_VERSION + frame[CORRELATION_ID_AT:], id="unknown version"
        ),
        pytest.param(lambda frame: frame[:API_KEY_AT] + UNKNOWN_API_KEY + frame[API_VERSION_AT:], id="unknown API key"),
        pytest.param(lambda frame: frame[API_KEY_AT:], id="no length"),
    ],
)
def test_undecodable_request_is_hidden_after_the_fixed_part_of_its_header(damage) -> None:
    explanation = kafkaproto.explain_request(damage(_encode_alter("ssl.key.password")))
    assert explanation.fault is not None
    assert not _leaks(_render_all_views(explanation))
    shown_byte_count = explanation.end + len(explanation.open_rest)
    assert shown_byte_count == CLIENT_ID_TEXT_AT
    assert explanation.hidden == 1


@pytest.mark.parametrize(
    "data",
    [
        pytest.param(b"\x7f" + _encode_alter("ssl.key.password"), id="leading byte"),
        pytest.param(b"\0al\0" + CANARY.encode(), id="PLAIN token"),
        pytest.param(b"\0\0\0\x0f\0al\0" + CANARY.encode(), id="PLAIN token with its length"),
        pytest.param(b"\0al\0canary", id="short PLAIN token"),
    ],
)
def test_input_without_a_request_header_is_hidden(data: bytes) -> None:
    explanation = kafkaproto.explain_request(data)
    assert explanation.open_rest == b""
    assert not _leaks(_render_all_views(explanation))
    assert explanation.hidden == 1


def test_trailing_bytes_are_shown_if_the_message_has_no_secret_field() -> None:
    data = kafkaproto.encode(UnregisterControllerRequest(), version=0) + b"x"
    assert kafkaproto.explain(UnregisterControllerRequest, version=0, data=data).hidden_from is None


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


@pytest.mark.parametrize("version", [4, 12, 13, 17])
def test_records_of_the_metadata_log_are_hidden(version: int) -> None:
    response = _build_fetch_response(version, name=METADATA_TOPIC, topic_id=METADATA_TOPIC_ID)
    explanation = kafkaproto.explain(FetchResponse, version, kafkaproto.encode(response, version))
    assert not _leaks(_render_all_views(explanation))
    hidden_count = hide_in_form(response, kafkaproto.to_json(response, version))
    assert hidden_count == 1


@pytest.mark.parametrize("version", [4, 12, 13, 17])
def test_records_of_other_topics_are_shown(version: int) -> None:
    response = _build_fetch_response(version, name="other", topic_id=uuid.UUID(int=99))
    explanation = kafkaproto.explain(FetchResponse, version, kafkaproto.encode(response, version))
    assert _leaks(_render_all_views(explanation))
    hidden_count = hide_in_form(response, kafkaproto.to_json(response, version))
    assert hidden_count == 0


@pytest.mark.parametrize(
    ("name", "secret_fields"),
    [
        ("SaslAuthenticateRequest", ["auth_bytes"]),
        ("SaslAuthenticateResponse", ["auth_bytes"]),
        ("UserScramCredentialRecord", ["salt", "stored_key", "server_key"]),
        ("RenewDelegationTokenRequest", ["hmac"]),
        ("EnvelopeRequest", ["request_data"]),
        ("EnvelopeResponse", ["response_data"]),
    ],
)
def test_credential_fields_are_always_hidden(name: str, secret_fields: list[str]) -> None:
    message_type = kafkaproto.SchemaSet.bundled().message(name)
    message = message_type(**dict.fromkeys(secret_fields, CANARY.encode()))
    version = message.schema().valid_versions.highest
    explanation = kafkaproto.explain(name, version, kafkaproto.encode(message, version))
    assert explanation.hidden == len(secret_fields)
    assert not _leaks(_render_all_views(explanation))
    form = kafkaproto.to_json(message, version)
    assert hide_in_form(message, form) == len(secret_fields)
    assert not _leaks(f"{form} {message!r}")
