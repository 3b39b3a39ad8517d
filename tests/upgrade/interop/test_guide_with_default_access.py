"""The advice of connecting.md and troubleshooting.md holds on a real node with ``allow.everyone.if.no.acl.found``.

The node and its producer connect as "node", which has no ACL and is not a super user.
"""

import shlex
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import trustme
from confluent_kafka import KafkaError, Producer

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.commands.command_lines import run_line
from tests.support.docs.pages import find_files, read_manual
from tests.upgrade.real_clusters.cluster import Cluster
from tests.upgrade.real_clusters.network import format_host_name
from tests.upgrade.real_clusters.node import COMBINED, VERSIONS
from tests.upgrade.real_clusters.polling import TIMEOUT_S, eventually
from tests.upgrade.real_clusters.security import (
    AUTHORIZER,
    authenticate_traffic,
    build_sasl_ssl_client,
    build_sasl_ssl_settings,
)

FILES = find_files(read_manual()["docs/guides/upgrades/connecting.md"])


@pytest.fixture
def cluster(kafka_tools: Callable[[str], object], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A combined node with a topic. The guide's ``admin.properties`` belongs to its super user."""
    kafka_tools(VERSIONS["4.4"])
    monkeypatch.chdir(tmp_path)
    Path("admin.properties").write_text(FILES["admin.properties"].replace("changeit", "operator"))
    Path("nodes").mkdir()
    with Cluster(tmp_path / "nodes") as cluster:
        certificates = Certificates(cluster.directory, trustme.CA())
        trust = certificates.write_trust_store()
        shutil.copy(trust["ssl.truststore.location"], "ca.pem")
        cluster.settings |= AUTHORIZER | build_sasl_ssl_settings() | trust
        cluster.settings |= {"allow.everyone.if.no.acl.found": "true", "super.users": "User:operator"}
        (node,) = cluster.define("4.4", {1: COMBINED})
        node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))
        super_user = build_sasl_ssl_client("operator", trust)
        cluster.controller_config = ClientConfig.from_properties(super_user)
        cluster.broker_credentials = ["--command-config", cluster.write_client_properties("operator", super_user)]
        authenticate_traffic(cluster, trust)
        cluster.start_all()
        cluster.topics.create("orders")
        yield cluster


def produce(cluster: Cluster) -> int | None:
    """Send a record with a new producer, and return its error code, if any."""
    errors = []
    producer = Producer(cluster.topics.make_client_config())
    producer.produce("orders", b"record", on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT_S)
    (error,) = errors
    return None if error is None else error.code()


def run_acl_command(cluster: Cluster, command: str) -> None:
    """Run a call of kafka-acls.sh with Kafka's own tool."""
    actual = {
        "kafka1:9092": cluster.broker_addresses,
        "kafka1:9093": cluster.controller_addresses,
        "super-user.properties": cluster.broker_credentials[1],
    }
    _, *arguments = (actual.get(argument, argument) for argument in shlex.split(command))
    result = cluster.nodes[1].tools.acls(*arguments)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.timeout(300)
def test_super_user_needs_no_acls_and_acls_lock_out_others_until_they_are_removed(cluster: Cluster) -> None:
    connection = shlex.join(["--bootstrap-controller", cluster.controller_addresses, *cluster.connect_to_options])
    report = run_line(f"kafka-upgrade check {connection} --command-config admin.properties")
    assert report.code == 0, report.out + report.err
    assert "Not checked" not in report.out
    assert produce(cluster) is None

    # The cluster comes last, since the broker can forward no request after that.
    on_cluster, on_topics = FILES["grant-reading.sh"].replace("\\\n", "").splitlines()
    run_acl_command(cluster, on_topics)
    eventually(lambda: produce(cluster) == KafkaError.TOPIC_AUTHORIZATION_FAILED, "the producer is locked out")
    run_acl_command(cluster, on_cluster)
    cluster.nodes[1].wait_for_log("CLUSTER_AUTHORIZATION_FAILED")

    for command in (on_cluster, on_topics):
        direct = command.replace("--bootstrap-server kafka1:9092", "--bootstrap-controller kafka1:9093")
        run_acl_command(cluster, direct.replace("--add", "--remove --force"))
    eventually(lambda: produce(cluster) is None, "the producer works again")
