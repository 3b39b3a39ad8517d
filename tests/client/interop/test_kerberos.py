"""Runs Kafka's tools and ours with the same files, against a real controller and broker that require GSSAPI."""

import base64
import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.fixtures import RealCluster
from tests.support.real_kafka.nodes import reserve_port, wait_until
from tests.support.releases import NEWEST

from .kerberos_realm import (
    MODULE,
    REALM,
    KerberosBroker,
    KerberosController,
    Realm,
    require_kerberos,
    write_krb5_config,
)

BRIEF_LIFETIME_S = 5


@pytest.fixture(scope="module")
def realm(tmp_path_factory):
    require_kerberos()
    realm = Realm(tmp_path_factory.mktemp("realm"))
    for name in ("kafka/localhost", "alice", "bob"):
        realm.add_principal(name)
    realm.add_principal("brief", "-maxlife", f"{BRIEF_LIFETIME_S}sec")
    with realm.serve():
        yield realm


@pytest.fixture(scope="module")
def cluster(realm, kafka_tools):
    kafka_tools(NEWEST)
    with (
        KerberosController(realm, NEWEST, metadata_version="4.3") as controller,
        KerberosBroker(realm, controller) as broker,
    ):
        yield RealCluster(controller, broker)


class Operator:
    """Has a client.properties and an environment, and checks that no output has a key or a ticket."""

    def __init__(self, realm, cluster, directory):
        self._realm = realm
        self.properties = directory / "client.properties"
        self.env = {"KAFKA_OPTS": realm.java_option, "KRB5CCNAME": str(directory / "default-cache")}
        self.bootstrap = ["--bootstrap-controller", cluster.controller.bootstrap]
        self.configure(realm.format_keytab_options("alice"))

    def configure(self, options, *lines):
        common = ["security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka"]
        self.properties.write_text("\n".join([*common, f"sasl.jaas.config={MODULE} {options};", *lines]))

    @property
    def connection(self):
        return [*self.bootstrap, "--command-config", str(self.properties)]

    def run(self, program, *arguments):
        command = [Path(sys.executable).with_name(program), *arguments]
        result = subprocess.run(
            command, env=os.environ | self.env, capture_output=True, text=True, timeout=120, check=False
        )
        output = result.stdout + result.stderr
        keys = re.findall(r"\(0x(\w+)\)", self._realm.run("klist", "-kK", self._realm.get_keytab("alice")))
        assert keys
        for key in keys:
            assert key not in output
            assert base64.b64encode(bytes.fromhex(key)).decode() not in output
        assert not re.search(r"\\x[0-9a-f]{2}|[A-Za-z0-9+]{64}", output)
        return result

    def describe(self):
        result = self.run("kafka-features", *self.connection, "describe")
        assert (result.returncode, result.stderr) == (0, "")
        assert "4.3-IV0" in result.stdout
        return result.stdout

    def assert_agrees_with_kafka(self):
        tools = KafkaTools(NEWEST)
        tools.jvm_options = self.env["KAFKA_OPTS"].split()
        result = tools.features(*self.connection, "describe", env=self.env)
        assert result.returncode == 0, result.stderr
        epoch = re.compile(r"Epoch: \d+")
        assert epoch.sub("", self.describe()) == epoch.sub("", result.stdout)

    def read_error(self):
        result = self.run("kafka-features", *self.connection, "describe")
        assert result.returncode == 1
        (line,) = result.stderr.splitlines()
        return line


@pytest.fixture
def operator(realm, cluster, tmp_path):
    return Operator(realm, cluster, tmp_path)


@pytest.mark.parametrize(
    ("source", "role"),
    [
        ("keytab", "controller"),
        ("keytab", "broker"),
        ("ticket cache", "controller"),
        ("ticket cache", "broker"),
    ],
)
def test_tools_and_planner_authenticate_like_kafka(realm, cluster, operator, role, source):
    if role == "broker":
        operator.bootstrap = ["--bootstrap-server", f"localhost:{cluster.broker.port}"]
    if source == "ticket cache":
        realm.write_ticket_cache(operator.env["KRB5CCNAME"], "alice")
        operator.configure("useTicketCache=true")

    operator.assert_agrees_with_kafka()
    tickets_before = realm.count_initial_tickets("alice")
    plan = operator.run("kafka-upgrade", "plan", *operator.connection, "--release-version", "4.4", "--format", "json")

    assert (plan.returncode, plan.stderr) == (0, ""), plan.stdout
    assert json.loads(plan.stdout)["plan"]
    assert realm.count_initial_tickets("alice") - tickets_before == (1 if source == "keytab" else 0)


def test_jaas_file_supplies_the_keytab_and_the_service_name(realm, operator, tmp_path):
    keytab = "${user.dir}${/}" + os.path.relpath(realm.get_keytab("alice"))
    jaas = tmp_path / "jaas.conf"
    jaas.write_text(f'KafkaClient {{ {MODULE} useKeyTab=true keyTab="{keytab}" principal=alice serviceName=kafka; }};')
    operator.env["KAFKA_OPTS"] += f" -Djava.security.auth.login.config={jaas}"
    operator.properties.write_text("security.protocol=SASL_PLAINTEXT")

    operator.assert_agrees_with_kafka()


def test_wait_outlasts_the_ticket(realm, operator):
    operator.configure(realm.format_keytab_options("brief"))

    # Once --wait has expired, a single failed check ends the command.
    times = ["--wait", "1", "--stable-for", str(2 * BRIEF_LIFETIME_S)]
    result = operator.run("kafka-upgrade", "health", *operator.connection, *times)

    assert result.returncode == 0, result.stdout + result.stderr
    assert realm.count_initial_tickets("brief") >= 2


# MIT Kerberos writes a note into a cache whose ticket expires within 30 s.
@pytest.mark.parametrize("lifetime", ["1h", "29s"])
def test_ticket_cache_is_unchanged(realm, operator, tmp_path, lifetime):
    cache = realm.write_ticket_cache(tmp_path / "cache", "alice", lifetime)
    content = cache.read_bytes()
    operator.configure(f'useTicketCache=true ticketCache="{cache}"')

    operator.describe()

    assert cache.read_bytes() == content


def test_keytab_is_used_if_the_cache_has_another_principal(realm, operator):
    cache = realm.write_ticket_cache(Path(operator.env["KRB5CCNAME"]), "bob")
    content = cache.read_bytes()
    operator.configure(f"useTicketCache=true {realm.format_keytab_options('alice')}")
    tickets_before = realm.count_initial_tickets("alice")

    operator.describe()

    assert realm.count_initial_tickets("alice") == tickets_before + 1
    assert cache.read_bytes() == content


def test_service_principal_has_the_advertised_name(realm, cluster, operator, tmp_path):
    config = tmp_path / "krb5.conf"
    config.write_text(f"include {realm.config}\n[libdefaults]\ndns_canonicalize_hostname = false\n")
    operator.env["KAFKA_OPTS"] = f"-Djava.security.krb5.conf={config}"
    operator.bootstrap += ["--connect-to", f"Kafka-0.invalid:9093={cluster.controller.bootstrap}"]

    assert f"no Kerberos ticket for the service kafka/kafka-0.invalid@{REALM}" in operator.read_error()


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ('useKeyTab=true keyTab="{}/none" principal=alice', "for alice: keytab {}/none: No such file"),
        ('useKeyTab=true keyTab="{}/krb5.conf" principal=alice', "{}/krb5.conf is not a keytab"),
        ('useKeyTab=true keyTab="{}/bob.keytab" principal=alice', "for alice: keytab {}/bob.keytab: it has no key"),
        ("useTicketCache=true", "default-cache: No such file or directory; run kinit"),
        ('useTicketCache=true ticketCache="{}/krb5.conf"', "ticket cache {}/krb5.conf: "),
        ('useTicketCache=true ticketCache="KCM:"', "must name a file"),
    ],
)
def test_error_names_the_unusable_file(realm, operator, options, reason):
    operator.configure(options.format(realm.directory))
    assert reason.format(realm.directory) in operator.read_error()


def test_expired_ticket_is_reported(realm, operator):
    realm.write_ticket_cache(operator.env["KRB5CCNAME"], "alice", lifetime="1s")
    operator.configure("useTicketCache=true")

    def is_reported():
        return "the ticket has expired" in operator.run("kafka-features", *operator.connection, "describe").stderr

    wait_until(is_reported, "the ticket has expired")
    assert "run kinit" in operator.read_error()


def test_error_names_the_stopped_kdc(operator, tmp_path):
    port = reserve_port()
    config = write_krb5_config(tmp_path / "krb5.conf", port)
    operator.env["KAFKA_OPTS"] = f"-Djava.security.krb5.conf={config}"

    assert f"{config} has 127.0.0.1:{port} for {REALM}" in operator.read_error()


def test_error_names_the_invalid_krb5_config(realm, operator, tmp_path):
    config = tmp_path / "krb5.conf"
    config.write_text(realm.config.read_text() + "[libdefaults]\nforwardable =\nrdns = false\n")
    operator.env["KAFKA_OPTS"] = f"-Djava.security.krb5.conf={config}"

    assert str(config) in operator.read_error()


def test_silent_kdc_ends_the_call_at_its_timeout(realm, operator, tmp_path):
    operator.configure(realm.format_keytab_options("alice"), "request.timeout.ms=2000", "default.api.timeout.ms=2000")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        config = write_krb5_config(tmp_path / "krb5.conf", silent.getsockname()[1])
        operator.env["KAFKA_OPTS"] = f"-Djava.security.krb5.conf={config}"

        assert f"no KDC responded in time ({config} has 127.0.0.1:" in operator.read_error()
