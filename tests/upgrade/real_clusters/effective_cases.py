"""Edits of files whose effect differs from what their lines say. ``apply`` must judge the values in effect."""

from __future__ import annotations

import ssl
from functools import partial
from pathlib import Path

from cryptography.hazmat.primitives.serialization import Encoding, pkcs12

from tests.support.certificates import Certificates, RenewingAuthority
from tests.support.releases import NEWEST_RELEASE

from .node import BROKER, COMBINED, MIN_ISR
from .polling import eventually
from .upgrade import under_load

_NODES = {1: COMBINED, 2: BROKER}
_KEY_STORE = "ssl.keystore.location"
_EXTERNAL = "listener.name.external."


def check_effective_values(cluster):
    """The same directory under another name stops nothing, and an empty override stops the run at the first node."""
    for node in _define_with_tls(cluster, NEWEST_RELEASE, RenewingAuthority()):
        node.settings["log.dir"] = node.settings.pop("log.dirs")
    cluster.start_all()
    cluster.topics.create("orders")

    with under_load(cluster, final_roll=False) as executor:
        roll = partial(executor.apply, "--restart-all", command=lambda planned: cluster.restart(planned["nodeId"]))
        for node in cluster.nodes.values():
            node.settings["log.dirs"] = node.settings.pop("log.dir")
        ending = roll()
        assert ending["event"] == "completed", ending
        assert any(text.startswith("log.dir ") for text in executor.list_events("compared")[0]["changes"])

        executor.events.clear()
        override = f"{_EXTERNAL}ssl.endpoint.identification.algorithm"
        for node in cluster.nodes.values():
            node.settings[override] = ""
        ending = roll()
        assert (ending["accept"], executor.list_touched_ids()) == ([f"change={override}"], [ending["nodeId"]]), ending


def check_overridden_edits(cluster, release):
    """After a roll in two runs, the printed commands put a new certificate, retention and minimum into effect."""
    authority = RenewingAuthority()
    nodes = _define_with_tls(cluster, release, authority)
    cluster.start_all()
    cluster.topics.create("orders", {MIN_ISR: "1"})
    cluster.topics.create_empty("defaults")
    cluster.shell.alter_configs("--entity-type brokers --entity-default", f"log.retention.ms=3600000,{MIN_ISR}=1")
    cluster.shell.alter_configs("--entity-type brokers --entity-name 2", "log.retention.ms=7200000")
    renewed, newest = (_write_key_store(cluster, authority, name) for name in ("renewed", "newest"))
    options = ["--restart-all"]
    for node in nodes:
        overrides = ",".join(f"{_EXTERNAL}{name}={value}" for name, value in renewed.items())
        cluster.shell.alter_configs(f"--entity-type brokers --entity-name {node.node_id}", overrides)
        node.change(properties={**newest, "log.retention.hours": "-1", MIN_ISR: "2"})
        node.configure()
        options += ["--server-properties", str(node.properties_file)]

    def read_values():
        configs = [set(cluster.topics.read_config("defaults", name).values()) for name in ("retention.ms", MIN_ISR)]
        return [{ssl.get_server_certificate((node.host, node.tls_port)) for node in nodes}, *configs]

    with under_load(cluster, final_roll=False) as executor:
        roll = partial(executor.apply, *options, command=lambda planned: cluster.restart(planned["nodeId"]))
        ending = roll("--max-nodes", "1")
        warnings = executor.list_events("plan")[0]["report"]["warnings"]
        assert sum("will not take effect" in text for text in warnings) == 3, warnings
        assert (len(ending["overriddenConfigs"]), ending["overrideCommands"]) == (3, []), ending

        ending = roll()
        assert ending["event"] == "completed", ending
        assert read_values() == [{_read_certificate(renewed)}, {"3600000", "7200000"}, {"1"}]
        for command in ending["overrideCommands"]:
            result = cluster.shell.run(command)
            assert result.returncode == 0, result.stderr
        expected = [{_read_certificate(newest)}, {"-1"}, {"2"}]
        eventually(lambda: read_values() == expected, "the files' values are in effect")


def _define_with_tls(cluster, release, authority):
    """Define two nodes with the further listener EXTERNAL."""
    cluster.settings["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:SSL"
    nodes = cluster.define(release, _NODES)
    key_store = _write_key_store(cluster, authority, "first")
    for node in nodes:
        node.tls_port = cluster.network.reserve_port()
        node.settings |= key_store
        node.settings["listeners"] += f",EXTERNAL://{node.host}:{node.tls_port}"
    return nodes


def _write_key_store(cluster, authority, name):
    directory = cluster.directory / name
    directory.mkdir()
    return Certificates(directory, authority).write_key_store(*(node.host for node in cluster.nodes.values()))


def _read_certificate(settings):
    password = settings["ssl.keystore.password"].encode()
    _, certificate, _ = pkcs12.load_key_and_certificates(Path(settings[_KEY_STORE]).read_bytes(), password)
    return certificate.public_bytes(Encoding.PEM).decode()


EFFECTIVE_CHECKS = {
    "effective-values": check_effective_values,
    "effective-overrides-old": partial(check_overridden_edits, release="3.9"),
    "effective-overrides-new": partial(check_overridden_edits, release=NEWEST_RELEASE),
}
