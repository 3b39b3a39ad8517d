"""Tests how text files are read in the encodings and line endings with which editors save them."""

import contextlib

import pytest
import trustme

from kafkaproto import SchemaSet
from kafkaproto.config import ConfigError, load_constraints, read_properties
from kafkaproto.security.stores import ssl_context
from kafkaproto.tools.kafka import kafka_storage
from mockcontroller.node.plan import Plan
from tests.support.user_files.samples import CLUSTER_ID, DATA, every_encoding, save

CONSTRAINT = '[[constraint]]\nconfig = "log.segment.bytes"\nfrom = "4.4-IV0"\nat_least = 16777216\n'
DEFINITION = '// é\n{"type": "data", "name": "Sample", "validVersions": "0", "flexibleVersions": "none", "fields": []}'


@every_encoding
def test_properties_are_read_in_every_encoding(encode, tmp_path):
    path = save(tmp_path / "server.properties", encode("a=1\\\n  2\nb=3\n"))
    assert read_properties(path) == {"a": "12", "b": "3"}


@every_encoding
def test_scenario_is_read_in_every_encoding(encode, tmp_path):
    path = save(tmp_path / "scenario.toml", encode("[options]\nrelease = 4.2\n"))
    assert Plan.of({"scenario": str(path)}).nodes[0].release == "4.2"


@every_encoding
def test_constraints_are_read_in_every_encoding(encode, tmp_path):
    path = save(tmp_path / "constraints.toml", encode(CONSTRAINT))
    assert [rule.config for rule in load_constraints(path).constraints] == ["log.segment.bytes"]


@every_encoding
def test_definition_is_read_in_every_encoding(encode, tmp_path):
    save(tmp_path / "Sample.json", encode(DEFINITION))
    assert SchemaSet.from_path(tmp_path).names == ["Sample"]


@every_encoding
def test_certificate_is_read_in_every_encoding(encode, tmp_path):
    pem = save(tmp_path / "ca.pem", encode(trustme.CA().cert_pem.bytes().decode()))
    assert len(ssl_context({"ssl.truststore.location": str(pem)}, server_side=False).get_ca_certs()) == 1


def test_properties_without_a_bom_are_latin_1(tmp_path):
    assert read_properties(save(tmp_path / "p", "a=é".encode())) == {"a": "Ã©"}
    assert read_properties(save(tmp_path / "p", "a=é".encode("utf-8-sig"))) == {"a": "é"}


def test_each_byte_of_properties_is_the_character_that_java_reads(tmp_path):
    """windows-1252 has other characters, or none, from 0x80 to 0x9F."""
    codes = range(0x80, 0x100)
    assert read_properties(save(tmp_path / "p", b"a=" + bytes(codes))) == {"a": "".join(map(chr, codes))}


@pytest.mark.parametrize("read", [read_properties, load_constraints])
@pytest.mark.parametrize(
    ("data", "cause"),
    [
        ("a=1\n".encode("utf-16-le"), "UTF-16 without a byte order mark"),
        ("a=1\n".encode("utf-16-be"), "UTF-16 without a byte order mark"),
        ("a=1\n".encode("utf-32"), "UTF-32"),
        (b"\xef\xbb\xbf\na=\xe9\n", "invalid UTF-8 in line 2"),
        ("\ufeff# \u010a\na=1".encode("utf-16-le")[:-1], "invalid UTF-16-LE in line 2"),
    ],
    ids=["utf-16-le", "utf-16-be", "utf-32", "wrong bom", "cut off"],
)
def test_error_names_the_file_that_cannot_be_decoded_and_the_cause(read, data, cause, tmp_path):
    with pytest.raises(ConfigError, match=f"settings.toml.*{cause}"):
        read(save(tmp_path / "settings.toml", data))


def format_storage(directory, *, first_line, encoding):
    """Format storage with a valid config that has this first line and encoding, and return the exit code.

    The config's log directory is "data" in ``directory``.
    """
    properties = first_line + (DATA / "leftover-listener.properties").read_text()
    path = save(directory / "server.properties", properties.encode(encoding))
    with contextlib.chdir(directory):
        return kafka_storage.main(["format", "-t", CLUSTER_ID, "-s", "-c", path.name])


@pytest.mark.parametrize(
    ("first_line", "encoding", "cause"), [("", "utf-8-sig", "(BOM)"), ("# comment\n", "utf-16", "UTF-16")]
)
def test_format_rejects_what_kafka_would_misread(first_line, encoding, cause, tmp_path, capsys):
    assert format_storage(tmp_path, first_line=first_line, encoding=encoding) == 1
    assert cause in capsys.readouterr().err
    assert not (tmp_path / "data").exists()


def test_format_accepts_a_bom_before_a_comment(tmp_path):
    assert format_storage(tmp_path, first_line="# comment\n", encoding="utf-8-sig") == 0
    assert (tmp_path / "data").exists()
