"""C8, K4: the annotated view hides secrets, with their bytes, in whole messages and in broken ones."""

from __future__ import annotations

import base64
import uuid
from typing import Any

import pytest

import kafkaproto
from kafkaproto import Explanation, UnknownTag
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.explanation import Row
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import ConfigRecord, FetchResponse, IncrementalAlterConfigsRequest, UnregisterControllerRequest
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource

CANARY = "canary-7f3a"


BITS = [1 << place for place in range(8)]


def row_at(explanation: Explanation, path: str) -> Row:
    (found,) = (row for row in explanation.rows if row.path == path)
    return found


def _alter_frame(name: str) -> bytes:
    configs = [AlterableConfig(name=name, value=CANARY), AlterableConfig(name="num.io.threads", value="8")]
    request = IncrementalAlterConfigsRequest(
        resources=[AlterConfigsResource(resource_type=4, resource_name="1", configs=configs)]
    )
    return kafkaproto.encode_request(request, 1, client_id="me")


def _views(explanation: Explanation) -> str:
    return (
        f"{explanation} {plain_text(explanation, full=True)} {explanation.to_json()} {explanation!r} {explanation.rows}"
    )


def _leaks(text: str, secret: str = CANARY) -> bool:
    raw = secret.encode()
    return secret in text or raw.hex() in text or raw.hex(" ") in text or base64.b64encode(raw).decode() in text


@pytest.mark.parametrize("name", ["ssl.key.password", "my.own", "listener.name.x.ssl.key.password"])
def test_a_secret_is_hidden_with_its_bytes(name: str) -> None:
    found = kafkaproto.explain_request(_alter_frame(name))
    row = row_at(found, "body.resources[0].configs[0].value")
    assert row.hidden is True
    assert row.value == CANARY
    assert row.length == len(CANARY) + 1
    assert row_at(found, "body.resources[0].configs[1].value").hidden is False
    assert not _leaks(_views(found))
    assert row.to_json() == {
        **row.to_json(show_secrets=True), "raw": row.raw[:1].hex(), "value": "[hidden]", "hidden": True,
    }  # fmt: skip
    assert "0c|[hidden]" in str(found)
    assert found.hidden == 1
    # The test can fail: asked for, it is there.
    assert _leaks(plain_text(found, full=True, show_secrets=True))
    assert _leaks(str(found.to_json(show_secrets=True)))


def test_a_broken_message_shows_no_more_of_it() -> None:
    """Cut at each byte, each bit changed, and one more behind the end: the value is hidden wherever it lies, also where
    the wrong length of another text takes it in.
    """
    frame = _alter_frame("ssl.key.password")
    at = frame.index(CANARY.encode())
    broken = [frame[:end] for end in range(len(frame))]
    # Another api key would make another message of it.
    places = [*range(4), *range(6, at)]
    broken += [frame[:one] + bytes([frame[one] ^ bit]) + frame[one + 1 :] for one in places for bit in BITS]
    broken += [frame + b"\0", frame[:4] + frame[5:]]
    for data in broken:
        found = kafkaproto.explain_request(data)
        views = _views(found)
        # No piece of it either.
        assert not any(_leaks(views, CANARY[start : start + 5]) for start in range(len(CANARY) - 4))
        shown: dict[str, Any] = dict(found.to_json(show_secrets=True))
        rest = shown["rest"]["raw"] if shown["rest"] else ""
        assert "".join(row["raw"] for row in shown["rows"]) + rest == data.hex()


def test_a_body_that_is_not_read_is_hidden() -> None:
    """No version of the request, no such request, no length in front."""
    frame = _alter_frame("ssl.key.password")
    for start, data in (
        (4, frame[:6] + b"\0\x63" + frame[8:]),
        (4, frame[:4] + b"\x70\0" + frame[6:]),
        (0, frame[4:]),
        (0, b"\x7f" + frame),
    ):
        found = kafkaproto.explain_request(data)
        assert found.fault is not None
        assert not _leaks(_views(found))
        assert found.end + len(found.open_rest) == 14, start
        assert found.hidden == 1
    # Nothing that can be shown is lost where there is no secret.
    assert kafkaproto.explain(UnregisterControllerRequest, 0, bytes(5) + b"x").hidden_from is None


def test_unknown_tags_are_hidden_where_a_secret_may_be() -> None:
    tagged = UnknownTag(9, CANARY.encode())
    found = kafkaproto.explain("ConfigRecord", 0, kafkaproto.encode(ConfigRecord(unknown_tagged_fields=(tagged,)), 0))
    assert not _leaks(_views(found))
    assert _leaks(plain_text(found, full=True, show_secrets=True))
    open_one = UnregisterControllerRequest(unknown_tagged_fields=(tagged,))
    assert _leaks(plain_text(kafkaproto.explain(type(open_one), 0, kafkaproto.encode(open_one, 0)), full=True))


@pytest.mark.parametrize("version", [4, 12, 13, 17])
def test_records_of_the_metadata_log_are_hidden(version: int) -> None:
    """Fetch names the topic, or from version 13 on its id; other topics are their users'."""
    for topic, topic_id, hidden in (
        ("__cluster_metadata", uuid.UUID(int=1), True),
        ("other", uuid.UUID(int=99), False),
    ):
        partition = PartitionData(records=CANARY.encode())
        answer = FetchResponse(responses=[FetchableTopicResponse(partitions=[partition])])
        if version < 13:
            answer.responses[0].topic = topic
        else:
            answer.responses[0].topic_id = topic_id
        found = kafkaproto.explain(FetchResponse, version, kafkaproto.encode(answer, version))
        assert _leaks(_views(found)) is not hidden
        form = kafkaproto.to_json(answer, version)
        assert hide_in_form(answer, form) == hidden


def test_secrets_in_themselves_are_hidden() -> None:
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
        found = kafkaproto.explain(name, version, kafkaproto.encode(message, version))
        assert found.hidden == len(values)
        assert not _leaks(_views(found))
        form = kafkaproto.to_json(message, version)
        assert hide_in_form(message, form) == len(values)
        assert not _leaks(f"{form} {message!r}")
