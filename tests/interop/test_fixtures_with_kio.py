"""kio, a codec with an enum for error codes and with time types, can use the exported fixtures.

Each of its failures must have a known cause, which both its error and the vector show.
"""

import io
import json
import re
from collections import Counter

import pytest
from kio import index
from kio.serial import entity_reader, entity_writer
from kio.serial.errors import BufferUnderflow, OutOfBoundValue, SerialError, UnexpectedNull

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.paths import ROOT
from tests.support.recordings.fixture_files import list_vectors, name_vector, read_documents

LOADERS = {"request": index.load_request_schema, "response": index.load_response_schema}
KIO_ERRORS = (SerialError, KeyError, ValueError, OverflowError)
ABSENT_TIMESTAMP = re.compile(r'Time(stamp)?Ms": "-1"')


@pytest.fixture(scope="module")
def documents(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fixtures")
    assert main(["fixtures", "--out", str(directory)]) == 0
    return read_documents(directory)


def iter_known_vectors(documents, section, message_type):
    """Yield the name, kio's class and the vector, for the versions that kio knows."""
    for document, vector in list_vectors(documents, section):
        if document["type"] != message_type:
            continue
        try:
            kio_class = LOADERS[message_type](document["apiKey"], vector["version"])
        except (index.UnknownAPIKey, index.UnknownEntity):
            continue
        yield name_vector(document, vector), kio_class, vector


def is_unknown_tag_error(error):
    return isinstance(error, KeyError) and "tag" in str(error)


def classify_valid(name, kio_class, vector):
    body = bytes.fromhex(vector["body"])
    try:
        message, _ = entity_reader(kio_class)(body, 0)
    except KIO_ERRORS as error:
        if is_unknown_tag_error(error) and "unknown-tags" in vector.get("mayLose", ()):
            return "rejects unknown tags"
        if isinstance(error, OutOfBoundValue) and ABSENT_TIMESTAMP.search(json.dumps(vector["value"])):
            return "rejects the timestamp -1"
        pytest.fail(f"{name}: {error!r}")

    output = io.BytesIO()
    entity_writer(kio_class)(output, message)
    assert output.getvalue() == body, name
    return "agrees"


def classify_invalid(name, kio_class, vector):
    try:
        entity_reader(kio_class)(bytes.fromhex(vector["body"]), 0)
    except KIO_ERRORS as error:
        names_the_defect = {
            "truncated": isinstance(error, BufferUnderflow),
            "length": isinstance(error, BufferUnderflow),
            "null": isinstance(error, UnexpectedNull),
            "limit": "too long" in str(error),
            "tag-version": is_unknown_tag_error(error),
        }
        if names_the_defect[vector["category"]]:
            return "rejects the defect"
        # A size needs a tag, and most messages define none.
        if is_unknown_tag_error(error) and vector["name"] == "tag-size-beyond-end":
            return "rejects unknown tags"
        pytest.fail(f"{name}: {error!r}")
    return f"accepts {vector['category']}"


def count_outcomes(documents, message_type, *, labelled):
    """Classify the populated vectors without arbitrary values. ``labelled`` selects those with ``mayLose``."""
    return Counter(
        classify_valid(name, kio_class, vector)
        for name, kio_class, vector in iter_known_vectors(documents, "valid", message_type)
        if vector["category"] != "defaults" and "arbitraryFields" not in vector and ("mayLose" in vector) == labelled
    )


@pytest.mark.parametrize("message_type", LOADERS)
def test_kio_reads_and_writes_nine_in_ten_unlabelled_vectors(documents, message_type):
    outcomes = count_outcomes(documents, message_type, labelled=False)
    assert outcomes["agrees"] / outcomes.total() >= 0.9


@pytest.mark.parametrize("message_type", LOADERS)
def test_kio_fails_only_on_the_unknown_tags_among_what_it_may_lose(documents, message_type):
    assert count_outcomes(documents, message_type, labelled=True).keys() == {"agrees", "rejects unknown tags"}


@pytest.mark.parametrize("message_type", LOADERS)
def test_kio_rejects_no_invalid_vector_for_its_values(documents, message_type):
    outcomes = {
        classify_invalid(name, kio_class, vector)
        for name, kio_class, vector in iter_known_vectors(documents, "invalid", message_type)
        # kio decodes in Rust, where a failed allocation ends the process.
        if "largeAllocation" not in vector
    }
    assert outcomes == {"rejects the defect", "rejects unknown tags", "accepts null"}


@pytest.mark.parametrize("labelled", [False, True])
def test_page_has_the_figures_for_responses(documents, labelled):
    outcomes = count_outcomes(documents, "response", labelled=labelled)
    assert f"| {outcomes.total():,} | {outcomes['agrees']:,} |" in (ROOT / "docs/dev/codec-tests.md").read_text("utf-8")
