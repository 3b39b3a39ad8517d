"""Tests that each parser of users' files either parses damaged input or raises its own error."""

import gzip
import io
import random
import shutil
from pathlib import Path

import pytest

from kafkaproto import DecodeError, SchemaError
from kafkaproto.captures.capture import read_capture
from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import read_dump
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_reader import read_packets
from kafkaproto.common.text_files import TextFileError, decode_text, parse_json, parse_toml
from kafkaproto.config import ConfigError
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.contents.batches import BatchReader
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Record, iter_batches
from kafkaproto.schema.parse import parse_message
from kafkaproto.security import jks
from kafkaproto.security.jaas import parse_jaas_file
from kafkaproto.tools.inspect.capture_text import capture_lines
from kafkaproto.tools.inspect.dump_coordinators import CoordinatorDecoder
from tests.codec.user_files.pastes import PASTES
from tests.support.codec.random_messages import BUNDLED, random_damage, random_message
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.seeding import ROUNDS, SEED
from tests.support.user_files.samples import DATA, ENCODINGS, PROVIDERS, save

pytestmark = pytest.mark.debian


KEY_PASSWORD = "key-pass"
"""The password of the private keys in the sample key stores."""
RECORD_BATCH_MAGIC = 2
"""Lower magic values mark the legacy message formats."""


def fuzz(parse, samples, error, count=300):
    """Check that the samples parse, and that damaged copies raise nothing but ``error``."""
    rng = random.Random(SEED)
    for sample in samples:
        parse(sample)
    for _ in range(count * ROUNDS):
        sample = rng.choice(samples)
        if isinstance(sample, str):
            data = random_damage(rng, sample.encode()).decode("latin-1")
        else:
            data = random_damage(rng, sample)
        try:
            parse(data)
        except error:
            continue
        except Exception as unexpected:
            unexpected.add_note(f"KAFKAPROTO_SEED={SEED}: {data!r:.2000}")
            raise


@pytest.mark.parametrize(("parse", "text"), [(parse_json, '{"a": [1, "é"]}'), (parse_toml, "[a]\nb.c = [{d = 'é'}]")])
def test_damaged_json_and_toml_raise_only_text_file_error(parse, text):
    samples = [encode(text) for encode in ENCODINGS.values()]
    fuzz(lambda data: parse(decode_text(data)), samples, TextFileError)


def test_damaged_placeholders_raise_only_config_error(tmp_path, monkeypatch):
    """``PROVIDERS`` declares the environment, file and directory config providers as ``e``, ``f`` and ``d``."""

    def resolve(value):
        return ResolvedProperties(PROVIDERS | {"setting": value})["setting"]

    save(tmp_path / "file", "k=v")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("V", "v")
    fuzz(resolve, ["${e:V}${f:file:k}${d:.:file}"], ConfigError)


def test_damaged_jaas_files_raise_only_config_error():
    fuzz(parse_jaas_file, ['A { m required a="b\\"" c=d; /* e */ n optional; };\n// f\nB{};'], ConfigError)


def test_damaged_key_stores_raise_only_jks_error():
    def read(data):
        # Without a store password, the integrity check is skipped, so the damage reaches the parser.
        for encrypted_key, _ in jks.read_entries(data, password=""):
            if encrypted_key:
                jks.decrypt_key(encrypted_key, KEY_PASSWORD)

    fuzz(read, [path.read_bytes() for path in sorted(DATA.glob("*.jks"))], jks.JksError)


def test_damaged_legacy_messages_raise_only_decode_error():
    def leave_undecoded(key, value, is_control):
        return (), ()

    def read(data):
        BatchReader(open_record=leave_undecoded, secret=False).read(data)
        return [batch.records() for batch in iter_batches(data, verify=False, legacy=True)]

    batches = iter_batches((DATA / "every-format.segment").read_bytes(), legacy=True)
    fuzz(read, [batch.raw for batch in batches if batch.magic < RECORD_BATCH_MAGIC], DecodeError)


def test_damaged_coordinator_records_raise_only_decode_error():
    group_key = b"\0\2\0\0"  # Version 2, and an empty group id.

    def read(data):
        record = Record(data[len(group_key) :], key=data[: len(group_key)])
        CoordinatorDecoder(BUNDLED, "__consumer_offsets", hide=lambda *_: None).decode(record)

    groups = [random_message(random.Random(number), "GroupMetadataValue", version=3) for number in range(5)]
    for group in groups:
        group.protocol_type = "consumer"
    fuzz(read, [group_key + encode_versioned(BUNDLED, group, version=3) for group in groups], DecodeError)


def test_damaged_pasted_dumps_raise_only_dump_error():
    fuzz(read_dump, PASTES, DumpError)


def test_damaged_header_versions_raise_only_schema_error():
    definition = (DATA / "header-versions/PingRequest.json").read_text()
    fuzz(lambda text: parse_message(text, file=""), [definition], SchemaError)


@pytest.mark.parametrize(
    ("compress", "unpack"), [(bytes, lambda file: file), (gzip.compress, gzip.open)], ids=["plain", "gzip"]
)
def test_damaged_captures_raise_nothing(compress, unpack):
    def read(data):
        packets = read_packets(unpack(io.BytesIO(data)))
        capture = read_capture(BUNDLED, packets)
        list(capture_lines(capture, ExchangeFormatter(BUNDLED)))

    fuzz(read, [compress(path.read_bytes()) for path in sorted(DATA.glob("*.pcap"))], error=(), count=150)


def test_damaged_archives_raise_only_directory_error(tmp_path):
    def save_and_open(data):
        path = save(tmp_path / "archive", data)
        MetadataDirectory.find(path)

    root = write_cluster_directory(tmp_path / "data")
    archives = [Path(shutil.make_archive(root, form, root)).read_bytes() for form in ("zip", "tar", "gztar", "xztar")]
    fuzz(save_and_open, archives, DirectoryError, count=100)
