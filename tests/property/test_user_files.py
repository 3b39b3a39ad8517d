"""Each parser of users' files either parses damaged input or raises its own error."""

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
from tests.unit.storage.samples import cluster_directory
from tests.unit.user_files.pastes import PASTES
from tests.unit.user_files.samples import DATA, ENCODINGS, PROVIDERS, save

from .random_messages import BUNDLED, ROUNDS, random_damage, random_message


def check(parse, samples, error, count=300):
    """The samples parse; damaged, they raise nothing but ``error``."""
    source = random.Random(SEED)
    for sample in samples:
        parse(sample)
    for _ in range(count * ROUNDS):
        sample = source.choice(samples)
        data = (
            random_damage(source, sample.encode()).decode("latin-1")
            if isinstance(sample, str)
            else random_damage(source, sample)
        )
        try:
            parse(data)
        except error:
            continue
        except Exception as unexpected:
            unexpected.add_note(f"KAFKAPROTO_SEED={SEED}: {data!r:.2000}")
            raise


@pytest.mark.parametrize(("parse", "text"), [(parse_json, '{"a": [1, "é"]}'), (parse_toml, "[a]\nb.c = [{d = 'é'}]")])
def test_text(parse, text):
    check(lambda data: parse(decode_text(data)), [encode(text) for encode in ENCODINGS.values()], TextFileError)


def test_placeholders(tmp_path, monkeypatch):
    monkeypatch.chdir(save(tmp_path / "file", "k=v").parent)
    monkeypatch.setenv("V", "v")
    check(lambda text: ResolvedProperties(PROVIDERS | {"a": text})["a"], ["${e:V}${f:file:k}${d:.:file}"], ConfigError)


def test_jaas_files():
    check(parse_jaas_file, ['A { m required a="b\\"" c=d; /* e */ n optional; };\n// f\nB{};'], ConfigError)


def test_jks():
    def read(data):
        return [key and jks.decrypt_key(key, "key-pass") for key, _ in jks.read_entries(data, "")]

    check(read, [path.read_bytes() for path in sorted(DATA.glob("*.jks"))], jks.JksError)


def test_legacy_messages():
    def read(data):
        BatchReader(lambda *_: ((), ()), secret=False).read(data)
        return [batch.records() for batch in iter_batches(data, verify=False, legacy=True)]

    batches = iter_batches((DATA / "every-format.segment").read_bytes(), legacy=True)
    check(read, [batch.raw for batch in batches if batch.magic < 2], DecodeError)


def test_coordinator_records():
    def read(data):
        decode_coordinator_record(BUNDLED, "__consumer_offsets", Record(data[4:], key=data[:4]), lambda *_: 0)

    groups = [random_message(random.Random(number), "GroupMetadataValue", 3) for number in range(5)]
    for group in groups:
        group.protocol_type = "consumer"
    check(read, [b"\0\2\0\0" + encode_versioned(BUNDLED, group, 3) for group in groups], DecodeError)


def test_pastes():
    check(read_dump, PASTES, DumpError)


def test_header_versions():
    check(lambda text: parse_message(text, ""), [(DATA / "header-versions/PingRequest.json").read_text()], SchemaError)


@pytest.mark.parametrize(("compress", "unpack"), [(bytes, lambda file: file), (gzip.compress, gzip.open)])
def test_captures(compress, unpack):
    def read(data):
        list(capture_lines(read_capture(BUNDLED, read_packets(unpack(io.BytesIO(data)))), ExchangeFormatter(BUNDLED)))

    check(read, [compress(path.read_bytes()) for path in sorted(DATA.glob("*.pcap"))], (), 150)


def test_archives(tmp_path):
    root = cluster_directory(tmp_path / "data")
    archives = [Path(shutil.make_archive(root, form, root)).read_bytes() for form in ("zip", "tar", "gztar", "xztar")]
    check(lambda data: MetadataDirectory.find(save(tmp_path / "archive", data)), archives, DirectoryError, 100)
