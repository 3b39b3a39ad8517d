"""Classes, TLS stores and credentials with which a single real node cannot work. Each plan's advice repairs that."""

from __future__ import annotations

import ssl
from functools import partial

import confluent_kafka
import pytest

from tests.support.certificates import Certificates, RenewingAuthority
from tests.support.real_kafka.nodes import NodeFailedError
from tests.support.real_kafka.secured import format_jaas_config
from tests.support.releases import NEWEST_RELEASE

from .next_files import DECISION, NOT_READY, READY, check_verdict, plan_edit, write_edited_files
from .node import COMBINED
from .planner import request_plan, request_report
from .plugins import compile_plugin
from .polling import TIMEOUT_S, eventually
from .security import AUTHORIZER
from .upgrade import under_load

_OWN = "--entity-type brokers --entity-name 1"
_INTERNAL = "listener.name.internal."
_RETENTION_BYTES = "123456789"
_SCRAM = "SCRAM-SHA-512"
_FAILING_TRANSACTION_S = 15


def check_zookeeper_authorizer(cluster):
    """No release starts with the authorizer for ZooKeeper, and the one that the plan names works."""
    cluster.boot("3.9", {1: COMBINED})
    cluster.topics.create("orders")
    outdated = {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}
    repair = AUTHORIZER | {"super.users": "User:ANONYMOUS"}
    for options in ([], ["--release-version", NEWEST_RELEASE]):
        report = plan_edit(cluster, outdated, *options)
        check_verdict(report, NOT_READY, "AclAuthorizer", "will not start")
        assert repair["authorizer.class.name"] in report["plan"][0]["about"]
        check_verdict(plan_edit(cluster, repair, *options), READY)

    for release in ("3.9", NEWEST_RELEASE):
        with pytest.raises(NodeFailedError):
            cluster.restart(1, release, outdated)
    cluster.nodes[1].change(properties=repair)
    cluster.start(cluster.nodes[1])
    assert cluster.topics.find_lost_records() == {}


def _define_with_internal_listener(cluster, release, protocol):
    """Define a node with an inter-broker listener of its own. Return it, and the address of that listener."""
    (node,) = cluster.define(release, {1: COMBINED})
    port = cluster.network.reserve_port()
    node.settings["listeners"] += f",INTERNAL://{node.host}:{port}"
    node.settings["listener.security.protocol.map"] += f",INTERNAL:{protocol}"
    node.settings["inter.broker.listener.name"] = "INTERNAL"
    return node, (node.host, port)


def _set_dynamically(cluster, values):
    cluster.shell.alter_configs(_OWN, ",".join(f"{name}={value}" for name, value in values.items()))


def _store_retention(cluster):
    """Set a retention, and wait for it. The broker has then applied the earlier changes too."""
    cluster.topics.create("orders")
    _set_dynamically(cluster, {"log.retention.bytes": _RETENTION_BYTES})
    eventually(lambda: _has_retention(cluster), "the broker applies the retention")


def _has_retention(cluster):
    return cluster.topics.read_config("orders", "retention.bytes") == {1: _RETENTION_BYTES}


def _write_stores(directory, host):
    """Write the stores of a new authority, and return the settings of the inter-broker listener."""
    directory.mkdir()
    certificates = Certificates(directory, RenewingAuthority())
    settings = certificates.write_trust_store() | certificates.write_key_store(host)
    return {_INTERNAL + name: value for name, value in settings.items()}


def check_rotated_authority(cluster):
    """After a dynamic change of the authority, a broker keeps its configs only with the present stores in its file."""
    node, address = _define_with_internal_listener(cluster, "3.9", "SSL")
    old, new = (_write_stores(cluster.directory / name, node.host) for name in ("old", "new"))
    both = cluster.directory / "both.pem"
    both.write_text("".join((cluster.directory / name / "ca.pem").read_text() for name in ("old", "new")))
    node.settings |= old
    cluster.start_all()
    check_verdict(request_plan(cluster, NEWEST_RELEASE), READY)

    truststore, keystore = (f"{_INTERNAL}ssl.{name}.location" for name in ("truststore", "keystore"))
    for step in ({truststore: both}, {keystore: new[keystore]}, {truststore: new[truststore]}):
        _set_dynamically(cluster, step)
    _store_retention(cluster)
    certificate = ssl.get_server_certificate(address)
    check_verdict(request_plan(cluster, NEWEST_RELEASE), DECISION, keystore, truststore)
    check_verdict(plan_edit(cluster, new, "--release-version", NEWEST_RELEASE), READY)

    node.change(properties=new)
    with under_load(cluster, final_roll=False) as executor:
        executor.complete("--release-version", NEWEST_RELEASE, *write_edited_files(cluster, {}))
    assert _has_retention(cluster)
    assert ssl.get_server_certificate(address) == certificate

    cluster.restart(1, changes=old)
    assert not _has_retention(cluster)
    assert ssl.get_server_certificate(address) != certificate
    check_verdict(plan_edit(cluster, new), DECISION, "not in effect", _RETENTION_BYTES)


def check_dynamic_reporter(cluster):
    """An installation without a dynamic reporter drops the retention. With it in the file, no such node starts."""
    (node,) = cluster.define("3.9", {1: COMBINED})
    plugins = [compile_plugin(node, "OwnReporter")]
    node.plugins = plugins
    cluster.start_all()
    reporter = {"metric.reporters": "OwnReporter"}
    _set_dynamically(cluster, reporter)
    _store_retention(cluster)
    check_verdict(request_plan(cluster, NEWEST_RELEASE), READY, "only the dynamic", "OwnReporter")
    report = request_plan(cluster, NEWEST_RELEASE, "--kafka-home", "auto")
    check_verdict(report, DECISION)
    assert "not among the jars" in str(report)

    node.plugins = []
    cluster.restart(1, NEWEST_RELEASE)
    assert not _has_retention(cluster)
    with pytest.raises(NodeFailedError):
        cluster.restart(1, changes=reporter)
    node.plugins = plugins
    cluster.start(node)
    assert _has_retention(cluster)


def _commit_transactions(cluster, name, timeout_s):
    """Commit two transactions, since the second one needs the markers of the first."""
    producer = confluent_kafka.Producer({**cluster.topics.make_client_config(), "transactional.id": name})
    producer.init_transactions(TIMEOUT_S)
    for _ in range(2):
        producer.begin_transaction()
        producer.produce("orders", b"in a transaction")
        producer.commit_transaction(timeout_s)


def check_lone_broker_credential(cluster):
    """A single broker commits transactions only once the plan's command has stored its own credential."""
    node, _ = _define_with_internal_listener(cluster, "4.1", "SASL_PLAINTEXT")
    jaas_config = format_jaas_config("scram.Scram", 'username="replica" password="secret"')
    node.settings |= {
        "sasl.enabled.mechanisms": _SCRAM,
        "sasl.mechanism.inter.broker.protocol": _SCRAM,
        f"{_INTERNAL}scram-sha-512.sasl.jaas.config": jaas_config,
        **{f"transaction.state.log.{name}": "1" for name in ("replication.factor", "min.isr", "num.partitions")},
    }
    cluster.start_all()
    cluster.topics.create("orders")
    plan_restart = partial(request_report, cluster, "plan", "--restart-all")
    check_verdict(plan_restart(), READY, f"no user has a {_SCRAM} credential")

    with pytest.raises(confluent_kafka.KafkaException):
        _commit_transactions(cluster, "before", _FAILING_TRANSACTION_S)
    report = plan_restart()
    check_verdict(report, DECISION, "INTERNAL", "transactions")
    (command,) = report["plan"][0]["instructions"]
    result = cluster.shell.run(f"NODE_USER=replica NODE_PASSWORD=secret; {command}")
    assert result.returncode == 0, result.stderr
    check_verdict(plan_restart(), READY)
    _commit_transactions(cluster, "after", TIMEOUT_S)


FILE_CHECKS = {
    "file-zookeeper-authorizer": check_zookeeper_authorizer,
    "file-rotated-authority": check_rotated_authority,
    "file-dynamic-reporter": check_dynamic_reporter,
    "file-lone-broker-credential": check_lone_broker_credential,
}
