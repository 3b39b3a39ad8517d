"""Text files give the same result however they were saved, and values are accepted as people type them."""

import pytest
import trustme

from kafkaproto import SchemaSet
from kafkaproto.config import load_constraints, read_properties
from kafkaproto.security.stores import ssl_context
from kafkaproto.tools.kafka import kafka_storage
from mockcontroller.node.plan import Plan

from .samples import CLUSTER_ID, DATA, every_encoding, save

CONSTRAINT = '[[constraint]]\nconfig = "log.segment.bytes"\nfrom = "4.4-IV0"\nat_least = 16777216\n'
DEFINITION = '// é\n{"type": "data", "name": "Sample", "validVersions": "0", "flexibleVersions": "none", "fields": []}'


@every_encoding
def test_each_kind_of_file(encode, tmp_path):
    def saved(name, text):
        return save(tmp_path / name, encode(text))

    assert read_properties(saved("p", "a=1\\\n  2\nb=3\n")) == {"a": "12", "b": "3"}
    assert Plan.of({"scenario": str(saved("s.toml", "[options]\nrelease = 4.2\n"))}).nodes[0].release == "4.2"
    assert [rule.config for rule in load_constraints(saved("c.toml", CONSTRAINT)).constraints] == ["log.segment.bytes"]
    assert SchemaSet.from_path(saved("Sample.json", DEFINITION).parent).names == ["Sample"]
    pem = saved("ca.pem", trustme.CA().cert_pem.bytes().decode())
    assert len(ssl_context({"ssl.truststore.location": str(pem)}, server_side=False).get_ca_certs()) == 1


def test_properties_without_a_bom_are_latin_1(tmp_path):
    assert read_properties(save(tmp_path / "p", "a=é".encode())) == {"a": "Ã©"}
    assert read_properties(save(tmp_path / "p", "a=é".encode("utf-8-sig"))) == {"a": "é"}


@pytest.mark.parametrize(
    ("first_line", "encoding", "cause"),
    [("", "utf-8-sig", "(BOM)"), ("# comment\n", "utf-16", "UTF-16"), ("# comment\n", "utf-8-sig", "")],
)
def test_format_rejects_what_kafka_would_misread(first_line, encoding, cause, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    save(tmp_path / "p", (first_line + (DATA / "leftover-listener.properties").read_text()).encode(encoding))
    assert kafka_storage.main(["format", "-t", CLUSTER_ID, "-s", "-c", "p"]) == bool(cause)
    assert cause in capsys.readouterr().err
    assert (tmp_path / "data").exists() == (not cause)


def test_values_as_typed():
    (node,) = Plan.of({"metadata_version": "3.9.1", "static_voters": "3000@127.0.0.1:9093, 1@[::1]:9093"}).nodes
    assert node.metadata_version == 21
    assert node.static_voters == (3000, 1)


def test_scenarios(tmp_path):
    save(tmp_path / "beside.toml", CONSTRAINT)
    scenario = save(tmp_path / "s.toml", "[options]\nconfig_constraints = 'beside.toml'")
    assert Plan.of({"scenario": str(scenario)}).nodes[0].configs.constraints is not None
    with pytest.raises(ValueError, match="is spelled 'metadata_version'"):
        Plan.of({"scenario": str(save(scenario, "[options]\nmetadata-version = '3.9'"))})
