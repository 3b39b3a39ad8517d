"""Tests that each parser of users' files either parses damaged input or raises its own error."""

import gzip
import io
import random
import shutil
from pathlib import Path

import pytest

from kafkaproto import DecodeError, SchemaError
from kafkaproto.captures.capture import read_capture
from kafkaproto.captures.dumps import DumpError, read_dump
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_reader import read_packets
from kafkaproto.config import ConfigError
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.contents.batches import BatchReader
from kafkaproto.protocol.prefixes import encode_versioned
from kafkaproto.records import Record, iter_batches
from kafkaproto.schema.parse import parse_message
from kafkaproto.security import jks
from kafkaproto.security.jaas import parse_jaas_file
from kafkaproto.text_files import TextFileError, decode_text, parse_json, parse_toml
from kafkaproto.tools.inspect.capture_text import capture_lines
from kafkaproto.tools.inspect.dump_coordinators import decode_coordinator_record
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from tests.seeding import SEED
from tests.unit.storage.samples import write_cluster_directory
from tests.unit.user_files.pastes import PASTES
from tests.unit.user_files.samples import DATA, ENCODINGS, PROVIDERS, save

from .random_messages import BUNDLED, ROUNDS, random_damage, random_message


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
    fuzz(lambda data: parse(decode_text(data)), [encode(text) for encode in ENCODINGS.values()], TextFileError)


def test_damaged_placeholders_raise_only_config_error(tmp_path, monkeypatch):
    monkeypatch.chdir(save(tmp_path / "file", "k=v").parent)
    monkeypatch.setenv("V", "v")
    fuzz(lambda text: ResolvedProperties(PROVIDERS | {"a": text})["a"], ["${e:V}${f:file:k}${d:.:file}"], ConfigError)


def test_damaged_jaas_files_raise_only_config_error():
    fuzz(parse_jaas_file, ['A { m required a="b\\"" c=d; /* e */ n optional; };\n// f\nB{};'], ConfigError)


def test_damaged_key_stores_raise_only_jks_error():
    def read(data):
        return [key and jks.decrypt_key(key, "key-pass") for key, _ in jks.read_entries(data, "")]

    fuzz(read, [path.read_bytes() for path in sorted(DATA.glob("*.jks"))], jks.JksError)


def test_damaged_legacy_messages_raise_only_decode_error():
    def read(data):
        BatchReader(lambda *_: ((), ()), secret=False).read(data)
        return [batch.records() for batch in iter_batches(data, verify=False, legacy=True)]

    batches = iter_batches((DATA / "every-format.segment").read_bytes(), legacy=True)
    fuzz(read, [batch.raw for batch in batches if batch.magic < 2], DecodeError)


def test_damaged_coordinator_records_raise_only_decode_error():
    group_key = b"\0\2\0\0"  # Version 2, and an empty group id.

    def read(data):
        record = Record(data[len(group_key) :], key=data[: len(group_key)])
        decode_coordinator_record(BUNDLED, "__consumer_offsets", record, lambda *_: 0)

    groups = [random_message(random.Random(number), "GroupMetadataValue", version=3) for number in range(5)]
    for group in groups:
        group.protocol_type = "consumer"
    fuzz(read, [group_key + encode_versioned(BUNDLED, group, version=3) for group in groups], DecodeError)


def test_damaged_pastes_raise_only_dump_error():
    fuzz(read_dump, PASTES, DumpError)


def test_damaged_header_versions_raise_only_schema_error():
    fuzz(lambda text: parse_message(text, ""), [(DATA / "header-versions/PingRequest.json").read_text()], SchemaError)


@pytest.mark.parametrize(("compress", "unpack"), [(bytes, lambda file: file), (gzip.compress, gzip.open)])
def test_damaged_captures_raise_nothing(compress, unpack):
    def read(data):
        packets = read_packets(unpack(io.BytesIO(data)))
        capture = read_capture(BUNDLED, packets)
        list(capture_lines(capture, ExchangeFormatter(BUNDLED)))

    fuzz(read, [compress(path.read_bytes()) for path in sorted(DATA.glob("*.pcap"))], error=(), count=150)


def test_damaged_archives_raise_only_directory_error(tmp_path):
    root = write_cluster_directory(tmp_path / "data")
    archives = [Path(shutil.make_archive(root, form, root)).read_bytes() for form in ("zip", "tar", "gztar", "xztar")]
    fuzz(lambda data: MetadataDirectory.find(save(tmp_path / "archive", data)), archives, DirectoryError, count=100)
