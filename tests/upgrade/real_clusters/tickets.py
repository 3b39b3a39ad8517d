"""Healthy real clusters are ready, and their plans are the short texts in ``plan_texts/``.

Each check leaves its text as ``plan.txt`` in its directory. After an intended change, read that file and copy it here.
"""

from __future__ import annotations

import re
from pathlib import Path

import trustme

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.plan_texts import MAX_WORDS, count_words
from tests.support.real_kafka.secured import format_jaas_config

from .network import format_host_name
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, SNAPSHOT_BYTES
from .planner import BLOCKED, PASSED, request_plan, run_planner
from .polling import eventually
from .security import AUTHORIZER, allow, authenticate_traffic, build_sasl_ssl_client, build_sasl_ssl_settings

_TEXTS = Path(__file__).with_name("plan_texts")


def check_quickstart(cluster):
    cluster.boot("3.9", {1: COMBINED})
    cluster.topics.create("quickstart-events")
    _verify_plan(cluster, "quickstart")


def check_combined(cluster):
    cluster.settings[MIN_ISR] = "2"
    cluster.boot("3.9", dict.fromkeys((1, 2, 3), COMBINED))
    cluster.topics.create("orders")
    _verify_plan(cluster, "combined")


def check_secured(cluster):
    """Three controllers and three brokers, with SASL_SSL, ACLs and a config provider. Its log has been trimmed."""
    certificates = Certificates(cluster.directory, trustme.CA())
    trust_store = certificates.write_trust_store()
    secrets = cluster.directory / "secrets.properties"
    secrets.write_text("password=node\n")
    password = f"${{file:{secrets}:password}}"
    jaas_config = format_jaas_config("plain.Plain", f'username="node" password="{password}" user_node="{password}"')
    cluster.settings |= {
        **AUTHORIZER,
        **build_sasl_ssl_settings(),
        **trust_store,
        SNAPSHOT_BYTES: "1024",
        # The log is read from a snapshot only once its first segment is gone.
        "metadata.log.segment.ms": "2000",
        "metadata.max.retention.ms": "1",
        "config.providers": "file",
        "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
        "listener.name.client.plain.sasl.jaas.config": jaas_config,
        "listener.name.controller.plain.sasl.jaas.config": jaas_config,
    }
    brokers = dict.fromkeys((4, 5, 6), BROKER)
    broker_settings = {node_id: {MIN_ISR: "2"} for node_id in brokers}
    for node in cluster.define("3.9", dict.fromkeys((1, 2, 3), CONTROLLER) | brokers, settings=broker_settings):
        node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))

    client = build_sasl_ssl_client("node", trust_store)
    cluster.controller_config = ClientConfig.from_properties(client)
    cluster.broker_credentials = ["--command-config", cluster.write_client_properties("admin", client)]
    cluster.planner_credentials = cluster.broker_credentials
    authenticate_traffic(cluster, trust_store)
    cluster.start_all()
    cluster.topics.create("orders")
    allow(cluster, "shop", "--topic", "orders", "--operation", "Write")
    first_segments = [node.metadata_directory / f"{0:020}.log" for node in cluster.list_running(CONTROLLER)]
    eventually(lambda: not any(path.exists() for path in first_segments), "the controllers have trimmed their logs")
    _verify_plan(cluster, "secured")


def _verify_plan(cluster, name):
    source = ("--bootstrap-server", cluster.list_running(BROKER)[0].broker_address)
    assert run_planner(cluster, "kafka-upgrade health", *source, "--wait", "60").returncode == PASSED
    result = run_planner(cluster, "kafka-upgrade plan", *source, "--release-version", "4.4")
    text = _mask_connection(result.stdout)
    (cluster.directory / "plan.txt").write_text(text)
    assert result.returncode == BLOCKED
    assert request_plan(cluster, "4.4", *source)["ready"] is True
    assert count_words(result.stdout) <= MAX_WORDS
    assert _ignore_leader(text) == _ignore_leader((_TEXTS / f"{name}.txt").read_text())


def _mask_connection(text):
    """Replace the ports, address mappings and paths of this run."""
    text = re.sub(r" --connect-to[ =]\S+", "", text)
    text = re.sub(r"--bootstrap-server \S+", "--bootstrap-server broker:9092", text)
    return re.sub(r"--command-config '.*?client\.properties'", "--command-config client.properties", text)


def _ignore_leader(text):
    """Return the lines in a form that is the same whichever voter leads, and so restarts last."""
    text = re.sub(r"Restart nodes \d, \d, \d", "Restart the voters", text)
    text = re.sub(r"(--node-id|# restart node) [123]\b", r"\1 VOTER", text)
    return [" ".join(line.replace("active", "running").split()) for line in text.splitlines()]


TICKET_CHECKS = {
    "ticket-quickstart": check_quickstart,
    "ticket-combined": check_combined,
    "ticket-secured": check_secured,
}
