"""Tests the validation of a mock's TLS and SASL options (L2 and L4 of docs/dev/requirements.md)."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from mockcontroller.node.plan import Plan

SECRET = "secret-of-alice-0d51"
USER = f"alice={SECRET}"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"tls": "yes"}, "--tls: must be auto", id="unknown TLS mode"),
        pytest.param({"tls_dir": "x"}, "--tls-dir requires --tls auto", id="TLS directory without TLS"),
        pytest.param({"sasl_user": SECRET}, "--sasl-user: expected NAME=PASSWORD", id="user without a separator"),
        pytest.param({"sasl_user": f"={SECRET}"}, "--sasl-user: expected NAME=PASSWORD", id="user without a name"),
        pytest.param(
            {"sasl_user": USER, "override": "listener.security.protocol.map=CONTROLLER:SSL"},
            "ssl.keystore.location: is missing",
            id="SSL listener without a key",
        ),
        pytest.param(
            {"sasl_user": USER, "override": "listener.security.protocol.map=CONTROLLER:PLAINTEXT"},
            "--sasl-user: no listener uses SASL",
            id="user without a SASL listener",
        ),
        pytest.param(
            {"tls": "auto", "override": "ssl.keystore.location=/a"},
            "--tls: no listener needs a key",
            id="generated key beside an own key",
        ),
        pytest.param(
            {"tls": "auto", "advertise": "a_b:1"},
            "--tls: a certificate can't name one of the hosts",
            id="invalid host name",
        ),
        pytest.param(
            {"override": f"ssl.engine.factory.class={SECRET}"},
            "ssl.engine.factory.class: is not supported here",
            id="custom SSL engine",
        ),
        pytest.param(
            {"override": f"sasl.enabld.mechanisms={SECRET}"},
            "sasl.enabld.mechanisms: Kafka has no such setting",
            id="misspelt setting",
        ),
        pytest.param(
            {"override": f"principal.builder.class={SECRET}"},
            "principal.builder.class: is not supported here",
            id="custom principal builder",
        ),
        pytest.param(
            {"override": "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT"},
            "sasl.enabled.mechanisms: must have",
            id="SASL listener without a mechanism",
        ),
    ],
)
def test_invalid_security_options_are_reported_without_secrets(options: dict[str, object], message: str) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(message)}") as raised:
        Plan.of(options)
    assert SECRET not in str(raised.value)


def test_tls_dir_with_a_damaged_authority_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "authority.pem").write_text("nothing")
    with pytest.raises(ValueError, match=r"^--tls-dir: .*authority\.pem is damaged"):
        Plan.of({"tls": "auto", "tls_dir": tmp_path})


def test_tls_dir_that_cannot_be_created_is_rejected() -> None:
    with pytest.raises(ValueError, match=r"^--tls-dir: /dev/null"):
        Plan.of({"tls": "auto", "tls_dir": "/dev/null/x"})


def test_unsupported_settings_are_accepted_at_kafkas_default() -> None:
    default = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"
    plan = Plan.of({"override": [f"principal.builder.class={default}", "ssl.engine.factory.class="]})
    assert plan.security.access == {}
