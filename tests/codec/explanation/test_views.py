"""The text and JSON views of an explanation (K4 in docs/dev/requirements.md).

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import base64
import json

import pytest

import kafkaproto
from kafkaproto import Explanation
from kafkaproto.explanation.text import lines, plain_text
from kafkaproto.messages import ApiVersionsRequest, UnregisterControllerRequest

SHOWN_CHARACTERS = 40
"""How much of a string the abbreviated view shows."""
SHOWN_TRAILING_BYTES = 64
"""How much of the data after the last row the abbreviated view shows."""
UNREGISTER_BODY = bytes.fromhex("00002706 00")
"""An UnregisterController request of five bytes: the controller id 9990, and no tags."""


@pytest.fixture
def explanation_with_notes() -> Explanation:
    """A request with invalid UTF-8, non-canonical tags and trailing bytes."""
    frame = bytes.fromhex(
        "0000001e 005e 0000 00000007"  # length, UnregisterController, version, correlation id
        "0003 6dff65 00"  # a client id that is not UTF-8, and no tags
        "00002706"  # controller id
        "02 8500 01 ff 04 03 616263"  # two tags: 5 as an overlong varint, then 4
        "dead"  # trailing bytes
    )
    return kafkaproto.explain_request(frame)


def render_lines(explanation: Explanation, width: int) -> list[str]:
    return ["".join(span for _, span in line) for line in lines(explanation, width=width)]


def test_long_value_is_abbreviated_except_in_the_full_view() -> None:
    data = kafkaproto.encode(ApiVersionsRequest(client_software_name="n" * 100, client_software_version="1"), version=3)
    explanation = kafkaproto.explain(ApiVersionsRequest, version=3, data=data)
    assert f'"{"n" * SHOWN_CHARACTERS}" … (100 characters)' in str(explanation)
    assert f'"{"n" * 100}"' not in str(explanation)
    assert f'"{"n" * 100}"' in plain_text(explanation, full=True)
    assert (b"n" * 100).hex(" ") in plain_text(explanation, full=True)


def test_control_characters_are_escaped() -> None:
    name = '\x1b[2J"\n\u202e\x9b'
    data = kafkaproto.encode(ApiVersionsRequest(client_software_name=name, client_software_version="1"), version=3)
    view = str(kafkaproto.explain(ApiVersionsRequest, version=3, data=data))
    assert all(line.isprintable() for line in view.split("\n"))
    assert r'"\x1b[2J\"\n\u202e\x9b"' in view


def test_long_trailing_data_is_abbreviated() -> None:
    view = str(kafkaproto.explain(UnregisterControllerRequest, version=0, data=UNREGISTER_BODY + bytes(1000)))
    assert "broken at offset 5: the message: 1000 bytes left over" in view
    assert f"… {1000 - SHOWN_TRAILING_BYTES} more" in view


def test_json_view_has_rows_error_and_rest() -> None:
    data = UNREGISTER_BODY + b"\xff"
    document = json.loads(json.dumps(kafkaproto.explain(UnregisterControllerRequest, version=0, data=data).to_json()))
    assert document["rows"][0] == {
        "offset": 0,
        "length": 4,
        "raw": "00002706",
        "head": 0,
        "path": "controller_id",
        "name": "controller_id",
        "depth": 0,
        "kind": "field",
        "type": "int32",
        "value": 9990,
        "hidden": False,
        "note": "",
        "inside": [],
    }
    assert document["fault"] == {"path": "", "offset": 5, "reason": "1 bytes left over"}
    assert document["rest"] == {"offset": 5, "length": 1, "raw": "ff", "hidden": 0}


def test_json_view_shows_bytes_as_base64() -> None:
    (row,) = kafkaproto.explain("SaslAuthenticateRequest", version=0, data=bytes.fromhex("00000002 fffe")).rows
    assert row.to_json(show_secrets=True)["value"] == base64.b64encode(b"\xff\xfe").decode()


def test_wide_table_has_the_bytes_column(explanation_with_notes: Explanation) -> None:
    _title, header, *_ = render_lines(explanation_with_notes, width=140)
    assert "bytes" in header


@pytest.mark.parametrize("width", [100, 80, 60, 50])
def test_narrow_table_drops_the_bytes_column(explanation_with_notes: Explanation, width: int) -> None:
    _title, header, *_ = render_lines(explanation_with_notes, width)
    assert "bytes" not in header


@pytest.mark.parametrize("width", [140, 100, 80, 60, 50])
def test_table_fits_into_the_width_with_every_name_and_note(explanation_with_notes: Explanation, width: int) -> None:
    rendered = render_lines(explanation_with_notes, width)
    _title, header, *body = rendered

    assert [line for line in (header, *body) if len(line.rstrip()) > width] == []
    without_spaces = "".join("".join(rendered).split())
    for row in explanation_with_notes.rows:
        assert row.name.replace(" ", "") in without_spaces
        assert row.note.replace(" ", "") in without_spaces
