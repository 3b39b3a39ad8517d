"""Listeners that cut off their clients must stop ``apply`` at the first node. A rotation of a CA must not."""

from __future__ import annotations

import re
import shlex
import sys
from functools import partial
from pathlib import Path

import trustme
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, pkcs12

from kafkaproto.client import ClientConfig
from kafkaupgrade.rollout.endings.gaps import summarize_gaps
from kafkaupgrade.rollout.state.state_file import read_state
from kafkaupgrade.text.document import WIDTH, Section, render_text
from tests.support.certificates import PASSWORD, Certificates
from tests.support.real_kafka.secured import build_password_settings, format_jaas_config
from tests.support.releases import NEWEST_RELEASE
from tests.support.server_certificates import FOR_CLIENTS, FOR_SERVERS, issue_authority, issue_server

from .apply_process import STATE_FILE
from .execution import Executor
from .network import format_host_name
from .node import BROKER, COMBINED, MIN_ISR
from .planner import request_report
from .upgrade import under_load

_OLD = "3.9"
_TWO_NODES = {1: COMBINED, 2: BROKER}
_PROTOCOLS = "listener.security.protocol.map"
_APPS = "listener.name.apps."
_BRIEF_WAIT = ("--wait", "30")
"""COMMAND waits for the start. A check uses all of this on a defect that could go away."""


def check_changed_listeners(cluster, release):
    """Another protocol, a lost mechanism and the port of another listener each stop the run. A new one does not."""
    users = format_jaas_config("plain.Plain", options='user_app="app"')
    cluster.settings |= {
        _PROTOCOLS: "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,APPS:PLAINTEXT,USERS:SASL_PLAINTEXT,NEW:PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.users.plain.sasl.jaas.config": users,
        "listener.name.users.scram-sha-256.sasl.jaas.config": format_jaas_config("scram.Scram", options=""),
    }
    authority = _make_authority(cluster, "nodes")
    (node,) = cluster.define(release, {1: COMBINED})
    node.settings |= authority.write_key_store(node.host)
    apps_address = _add_listener(cluster, node, "APPS")
    _add_listener(cluster, node, "USERS")
    cluster.start_all()

    def advertise(address):
        return {"advertised.listeners": node.settings["advertised.listeners"].replace(apps_address, address)}

    cluster.network.connect_to["router.test:9092"] = node.broker_address
    for changes, reason in [
        ({_PROTOCOLS: node.settings[_PROTOCOLS].replace("APPS:PLAINTEXT", "APPS:SSL")}, "was PLAINTEXT, and is SSL"),
        ({"sasl.enabled.mechanisms": "PLAIN"}, "SCRAM-SHA-256"),
        (advertise(node.bootstrap), "does not offer Metadata and Produce"),
        (advertise("router.test:9092"), f"advertises {node.broker_address}"),
    ]:
        assert reason in _break_first_node(cluster, changes)

    client = {"security.protocol": "SASL_PLAINTEXT", **build_password_settings("PLAIN", user="app", password="app")}
    verify = _follow_offer(cluster, client)
    changes = {"listener.name.users.plain.sasl.jaas.config": users.replace("user_app", "user_other")}
    assert "rejected authentication" in _break_first_node(cluster, changes, *verify)

    _add_listener(cluster, node, "NEW")
    assert "On node 1, listener NEW: it is new." in _complete_roll(cluster, *verify)


def check_dropped_authority(cluster):
    """The run's own certificate shows the loss of its CA, and the printed ``--verify`` that of another."""
    own, of_apps = _make_authority(cluster, "nodes"), _make_authority(cluster, "apps")
    settings = {**_trust_at_apps(cluster, own, of_apps), f"{_APPS}ssl.enabled.protocols": "TLSv1.2"}
    _boot_with_mutual_tls(cluster, _TWO_NODES, own, settings)

    seen = _break_first_node(cluster, _trust_at_apps(cluster, of_apps))
    assert "with the run's certificate" in seen, seen
    assert 'no longer lists CA "OU=nodes,O=test"' in seen, seen

    verify = _follow_offer(
        cluster, {"security.protocol": "SSL", **_trust(cluster, own), **of_apps.write_key_store("app")}
    )
    assert "cannot use listener APPS" in _break_first_node(cluster, _trust_at_apps(cluster, own), *verify)


def check_rotated_authority(cluster):
    """Three rolls add a CA, replace the certificates and drop the old CA. The run names the last two changes."""
    old, new = _make_authority(cluster, "old"), _make_authority(cluster, "new")
    _boot_with_mutual_tls(cluster, _TWO_NODES, old)

    _configure_clients(cluster, old, _trust(cluster, old, new))
    for node in cluster.nodes.values():
        node.settings |= _trust(cluster, old, new)
    assert "the clients of" not in _complete_roll(cluster)

    for node in cluster.nodes.values():
        node.settings |= new.write_key_store(node.host, format_host_name(node.node_id))
    assert 'APPS: it has a certificate of another issuer, "OU=new,O=test"' in _complete_roll(cluster)

    _configure_clients(cluster, new, _trust(cluster, new))
    for node in cluster.nodes.values():
        node.settings |= _trust(cluster, new)
    assert 'APPS: it no longer lists CA "OU=old,O=test"' in _complete_roll(cluster)


def check_changed_certificates(cluster, release, settings):
    """A client's certificate and a lost intermediate each stop the run. A renewal with a shorter chain does not."""
    cluster.settings |= {_PROTOCOLS: "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,APPS:SSL", **settings}
    cluster.settings |= _trust_at_apps(cluster, _make_authority(cluster, "apps"))
    nodes = cluster.define(release, _TWO_NODES)
    old_root = issue_authority("old root")
    cross_signed_root = issue_authority("root", old_root)
    intermediate = issue_authority("intermediate", cross_signed_root)

    def write_key_store(name, issuer, usage, chain):
        server = issue_server(issuer, usage, hosts={node.host for node in nodes})
        path = cluster.directory / f"{name}.p12"
        others = [authority.certificate for authority in chain]
        encryption = BestAvailableEncryption(PASSWORD.encode())
        path.write_bytes(
            pkcs12.serialize_key_and_certificates(b"own", server.key, server.certificate, others, encryption)
        )
        return {f"{_APPS}ssl.keystore.location": str(path)}

    for node in nodes:
        node.settings |= {f"{_APPS}ssl.keystore.type": "PKCS12", f"{_APPS}ssl.keystore.password": PASSWORD}
        node.settings |= write_key_store(
            "first", intermediate, FOR_SERVERS, [intermediate, cross_signed_root, old_root]
        )
        _add_listener(cluster, node, "APPS")
    cluster.start_all()

    seen = _break_first_node(cluster, write_key_store("client", intermediate, FOR_CLIENTS, [intermediate]))
    assert "its extended key usage lacks serverAuth" in seen, seen
    seen = _break_first_node(cluster, write_key_store("alone", intermediate, FOR_SERVERS, []))
    assert 'the intermediate CA that issued its own, "CN=intermediate"' in seen, seen

    renewed = issue_authority("intermediate", cross_signed_root)
    for node in nodes:
        node.settings |= write_key_store("renewed", renewed, FOR_SERVERS, [renewed])
    gaps = _complete_roll(cluster)
    assert 'APPS: it no longer sends a chain to CA "CN=old root"' in gaps, gaps


def check_upgrade_with_mutual_tls(cluster):
    """A listener that does not trust the run stops no upgrade. The ending spells out only it and the voters' gap."""
    settings = {**_trust_at_apps(cluster, _make_authority(cluster, "apps")), "replica.lag.time.max.ms": "10000"}
    _boot_with_mutual_tls(cluster, dict.fromkeys((1, 2, 3), COMBINED), _make_authority(cluster, "nodes"), settings)
    for replicas in ([1, 2, 3], [2, 3, 1], [3, 1, 2]):
        cluster.topics.create(f"orders-{replicas[0]}", {MIN_ISR: "2"}, replicas=replicas)

    options = ("--release-version", NEWEST_RELEASE, "--leaders", "restore")
    with under_load(cluster, final_roll=False) as executor:
        held = executor.apply(*options)
        assert held["event"] == "held", held
        gaps = summarize_gaps(read_state(cluster.directory / STATE_FILE))
        completed = executor.apply(*options, "--finalize")

    assert (completed["event"], completed["notVerified"]) == ("completed", held["notVerified"]), completed
    lines = [line for line in render_text([Section("Not verified", gaps)], WIDTH) if line.startswith(" ")]
    cluster.log("\n".join(lines))
    assert lines[0] == "  - On nodes 1, 2, 3, listener APPS: it does not accept the run's certificate.", lines
    assert "listener CONTROLLER accepts the other voters" in lines[1], lines
    assert len(gaps) == 3, lines
    assert len(lines) <= 6, lines
    for event in executor.list_events("restarted"):
        assert "listeners CONTROLLER, CLIENT" in event["verified"], event


def _make_authority(cluster, name):
    directory = cluster.directory / name
    directory.mkdir()
    return Certificates(directory, trustme.CA(organization_name="test", organization_unit_name=name))


def _trust(cluster, *authorities):
    path = cluster.directory / f"trust-{'-'.join(authority.directory.name for authority in authorities)}.pem"
    path.write_bytes(b"".join(authority.authority.cert_pem.bytes() for authority in authorities))
    return {"ssl.truststore.location": str(path), "ssl.truststore.type": "PEM"}


def _trust_at_apps(cluster, *authorities):
    return {_APPS + name: value for name, value in _trust(cluster, *authorities).items()}


def _add_listener(cluster, node, name):
    """Give the node's next start a further broker listener, and return its address."""
    address = f"{node.host}:{cluster.network.reserve_port()}"
    node.settings.setdefault("advertised.listeners", f"CLIENT://{node.broker_address}")
    for setting in ("listeners", "advertised.listeners"):
        node.settings[setting] += f",{name}://{address}"
    return address


def _boot_with_mutual_tls(cluster, roles, authority, settings=()):
    trust = _trust(cluster, authority)
    cluster.settings |= {_PROTOCOLS: "CONTROLLER:SSL,CLIENT:SSL,APPS:SSL", "ssl.client.auth": "required", **trust}
    cluster.settings |= dict(settings)
    for node in cluster.define(_OLD, roles):
        node.settings |= authority.write_key_store(node.host, format_host_name(node.node_id))
        _add_listener(cluster, node, "APPS")
    _configure_clients(cluster, authority, trust)
    cluster.start_all()


def _configure_clients(cluster, authority, trust):
    """Give the run and the test's own clients a certificate of this authority."""
    properties = {"security.protocol": "SSL", **trust, **authority.write_key_store("operator")}
    cluster.controller_config = ClientConfig.from_properties(properties)
    cluster.planner_credentials = ["--command-config", cluster.write_client_properties("operator", properties)]
    cluster.broker_credentials = cluster.planner_credentials
    cluster.topics.security = {
        "security.protocol": "SSL",
        "ssl.ca.location": trust["ssl.truststore.location"],
        "ssl.keystore.location": properties["ssl.keystore.location"],
        "ssl.keystore.password": PASSWORD,
    }


def _roll(cluster, *options, changes=()):
    """Restart all nodes with a COMMAND that sets these properties, and return the executor."""
    request_report(cluster, "health", "--wait", "120")
    executor = Executor(cluster, observer=None)

    def restart(planned):
        cluster.restart(planned["nodeId"], changes=changes)

    executor.apply("--restart-all", *options, command=restart, on_event=lambda _: None)
    return executor


def _complete_roll(cluster, *options):
    """Return what a roll without a stop has not verified."""
    ending = _roll(cluster, *options).events[-1]
    assert ending["event"] == "completed", ending
    return "\n".join(ending["notVerified"])


def _break_first_node(cluster, changes, *options):
    """Check that a roll with these changes stops at its first node. Repair that, and return the reasons."""
    settings = {node_id: dict(node.settings) for node_id, node in cluster.nodes.items()}
    executor = _roll(cluster, *_BRIEF_WAIT, *options, changes=changes)
    ending = executor.events[-1]
    node_id = ending["nodeId"]
    assert (ending["event"], ending["doneNodeIds"], executor.list_touched_ids()) == ("failed", [], [node_id]), ending
    cluster.nodes[node_id].settings = settings[node_id]
    cluster.restart(node_id)
    (cluster.directory / STATE_FILE).unlink()
    return " ".join(ending["seen"])


def _follow_offer(cluster, client_properties):
    """Write the file that a dry run's ``--verify`` names, and return that option."""
    (command,) = [event.get("verify") for event in _roll(cluster, "--dry-run").events if "verify" in event]
    (name,) = re.findall(r"--only-listener \w+=(\S+)", command)
    Path(cluster.write_client_properties("app", client_properties)).rename(cluster.directory / name)
    # The test's environment need not be on the PATH.
    return ["--verify", f"{shlex.quote(str(Path(sys.executable).parent))}/{command}"]


LISTENER_CHECKS = {
    "listen-changes-old": partial(check_changed_listeners, release=_OLD),
    "listen-changes-new": partial(check_changed_listeners, release=NEWEST_RELEASE),
    "listen-dropped-ca": check_dropped_authority,
    "listen-rotated-ca": check_rotated_authority,
    "listen-certificates-old": partial(
        check_changed_certificates,
        release=_OLD,
        settings={f"{_APPS}ssl.client.auth": "required", f"{_APPS}ssl.enabled.protocols": "TLSv1.2"},
    ),
    "listen-certificates-new": partial(check_changed_certificates, release=NEWEST_RELEASE, settings={}),
    "listen-mutual-tls": check_upgrade_with_mutual_tls,
}
