"""Tests ``kafka-upgrade health --only-listener`` on a mock with two SASL listeners."""

import pytest
from javaproperties import dumps

from mockcontroller import running
from tests.support.commands.command_lines import run_line
from tests.support.real_kafka.secured import build_password_settings, format_jaas_config
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, PASSED, shorten_waits


@pytest.fixture
def ask(monkeypatch, tmp_path):
    """Return a function that runs the check as a client with a password."""
    shorten_waits(monkeypatch)
    monkeypatch.chdir(tmp_path)
    properties = {
        "listeners": ",".join(f"{name}://127.0.0.1:0" for name in ("CONTROLLER", "PLAINTEXT", "APPS", "OTHER")),
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,APPS:SASL_PLAINTEXT,"
        "OTHER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.apps.plain.sasl.jaas.config": format_jaas_config("plain.Plain", options='user_app="right"'),
        "listener.name.other.plain.sasl.jaas.config": format_jaas_config("plain.Plain", options='user_app="other"'),
    }
    (tmp_path / "server.properties").write_text(dumps(properties))

    def run_check(options, password="right"):
        client = build_password_settings("PLAIN", user="app", password=password)
        (tmp_path / "app").write_text(dumps({"security.protocol": "SASL_PLAINTEXT", **client}))
        code, out, err = run_line(f"kafka-upgrade health --bootstrap-controller {mock.bootstrap} {options}")
        return code, " ".join((out + err).split())

    with running(node_id=1, config=tmp_path / "server.properties", broker_listen="127.0.0.1:0") as mock:
        yield run_check


def test_client_passes_only_with_the_password_of_the_named_listener(ask):
    code, text = ask("--node-id 1 --only-listener apps=app")
    assert (code, text.startswith("Node 1 serves its client at listener APPS.")) == (PASSED, True)

    code, text = ask("--node-id 1 --only-listener APPS=app", password="other")
    assert (code, "rejected authentication" in text) == (BLOCKED, True)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("options", "expected_code", "message"),
    [
        ("--node-id 1 --only-listener APS=app", BLOCKED, "No broker has listener APS"),
        ("--node-id 1 --only-listener CONTROLLER=app", BLOCKED, "No broker has listener CONTROLLER"),
        ("--node-id 1 --only-listener PLAINTEXT=app", BLOCKED, "it has PLAINTEXT, but the client has SASL_PLAINTEXT"),
        ("--node-id 7 --only-listener APPS=app", ERROR, "no such node"),
        ("--node-id 1 --only-listener APPS=missing", ERROR, "missing"),
        ("--node-id 1 --only-listener APPS=app --only-listener apps=app", ERROR, "one file for each listener"),
        ("--node-id 1 --only-listener APPS=app --release-version 4.4", ERROR, "would not check --release-version"),
        ("--only-listener APPS=app", ERROR, "needs --node-id"),
    ],
)
def test_check_that_would_prove_nothing_does_not_pass(ask, options, expected_code, message):
    code, text = ask(options)

    assert (code, message in text) == (expected_code, True), text
