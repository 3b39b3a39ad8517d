"""Tests the wire format of the draft KIP that adds static configs to a broker's registration (C1, C2).

Requirement ids, such as C1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.messages import static_configs as overlay
from kafkaproto.sets import SchemaSet

UUID_HEX = "0102030405060708090a0b0c0d0e0f10"

REQUEST_V6 = bytes.fromhex(
    "00000001"  # broker 1
    "0263"  # cluster "c"
    + UUID_HEX  # incarnation
    + "01"  # no listener
    "01"  # no feature
    "00"  # no rack
    "00"  # not migrating
    "01"  # no log directory
    "ffffffffffffffff"  # no previous epoch
    "03"  # two static configs
    "026103313200"  # "a": "12"
    "02620000"  # "b": null
    "01"  # one tagged field
    "001102" + UUID_HEX  # tag 0, 17 bytes: one cordoned directory
)  # fmt: skip

RECORD_V5 = bytes.fromhex(
    "00000001"  # broker 1
    "00"  # not migrating
    + UUID_HEX  # incarnation
    + "0000000000000007"  # epoch
    "01"  # no endpoint
    "01"  # no feature
    "00"  # no rack
    "01"  # fenced
    "00"  # not shutting down
    "03"  # three tagged fields
    "001102" + UUID_HEX  # tag 0, 17 bytes: one log directory
    + "010101"  # tag 1: cordoned, none
    "020b03"  # tag 2, 11 bytes: two static configs
    "026103313200"  # "a": "12"
    "02620000"  # "b": null
)  # fmt: skip


def test_request_v6_matches_its_expected_bytes() -> None:
    request = SchemaSet.bundled("static-configs").decode("BrokerRegistrationRequest", version=6, data=REQUEST_V6)
    assert isinstance(request, overlay.BrokerRegistrationRequest)
    assert [(config.name, config.value) for config in request.static_configs] == [("a", "12"), ("b", None)]
    assert [directory.hex for directory in request.cordoned_log_dirs] == [UUID_HEX]
    assert SchemaSet.bundled("static-configs").encode(request, version=6) == REQUEST_V6


def test_record_v5_matches_its_expected_bytes() -> None:
    record = SchemaSet.bundled("static-configs").decode("RegisterBrokerRecord", version=5, data=RECORD_V5)
    assert isinstance(record, overlay.RegisterBrokerRecord)
    assert BrokerRegistration.of(record).static_configs == (("a", "12"), ("b", None))  # type: ignore[arg-type]
    assert BrokerRegistration.of(record).cordoned_log_dirs == ()  # type: ignore[arg-type]
    assert SchemaSet.bundled("static-configs").encode(record, version=5) == RECORD_V5
