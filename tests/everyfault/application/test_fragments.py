"""Which pieces of a record may be an id."""

import pytest

from everyfault.application.model.entries import Entry
from everyfault.application.model.fragments import iter_fragments, iter_tokens, list_fragments

UUID = b"550e8400-e29b-4123-a716-446655440000"
EMAIL_OF_25 = b"2alice.johnson@example.com"
"""An Avro string whose length is the character 2."""


def list_texts(value):
    return [text for _, text in iter_fragments(Entry("", value=value))]


@pytest.mark.parametrize(
    "template",
    [
        b"%s",
        b'{"event_id": "%s"}',
        b"sent %s to 7",
        b"order-%s-1",
        b"_%s_",
        b"H%s" + EMAIL_OF_25,
        b"\0\0\0\0\x01H%s" + EMAIL_OF_25,
        b"\n$%s0\x07",
    ],
)
@pytest.mark.parametrize("uuid", [UUID, UUID.upper()])
def test_uuid_is_one_fragment_and_no_part_of_it_is_another(template, uuid):
    texts = list_texts(template % uuid)

    groups = uuid.decode().split("-")
    assert texts.count(uuid.decode()) == 1
    assert [text for text in texts if uuid.decode() not in text and any(group in text for group in groups)] == []


def test_item_of_a_batch_has_no_group_of_a_uuid_as_a_token():
    assert list(iter_tokens({"event_id": UUID.decode(), "order_id": "1001"})) == [UUID.decode(), "1001"]


@pytest.mark.parametrize("value", [b"ORD-17", b"invoice for ORD-17, paid", b'{"note": "see ORD-17"}'])
def test_id_of_several_words_is_a_fragment_once(value):
    assert list_texts(value).count("ORD-17") == 1


@pytest.mark.parametrize("length", [b"\x12", b"\n\x09"], ids=["Avro", "Protobuf"])
def test_text_behind_its_length_is_a_fragment_once_whatever_byte_follows(length):
    for byte in range(256):
        entry = Entry("", value=b"\0\0\0\0\x01" + length + b"ORD-10001" + bytes([byte]) + b"abc")

        (path,) = [path for path, text in iter_fragments(entry) if text == "ORD-10001"]

        assert list_fragments(entry, path) == ["ORD-10001"]


def test_line_break_in_a_text_is_no_length():
    assert "10001" not in list_texts(b"orders\n100012\n")
