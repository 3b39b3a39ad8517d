"""An MIT Kerberos KDC on loopback, and real nodes whose only listeners require GSSAPI."""

import importlib.util
import os
import shutil
import subprocess
from contextlib import contextmanager

from tests.support.programs import skip_or_fail
from tests.support.real_kafka.nodes import RealBroker, RealController, reserve_port, wait_until

REALM = "KAFKA.TEST"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
_PATH = f"{os.environ['PATH']}:/usr/sbin"


def require_kerberos():
    """Without the KDC or the extra, fail in CI and skip elsewhere."""
    has_programs = all(shutil.which(name, path=_PATH) for name in ("krb5kdc", "kadmin.local", "kinit"))
    if not has_programs or importlib.util.find_spec("gssapi") is None:
        skip_or_fail(
            "needs Debian's krb5-kdc, krb5-admin-server, krb5-user and libkrb5-dev, and then `make test-extended`"
        )


def write_krb5_config(path, port):
    path.write_text(f"""
[libdefaults]
    default_realm = {REALM}
    dns_lookup_kdc = false
    udp_preference_limit = 1
[realms]
    {REALM} = {{
        kdc = 127.0.0.1:{port}
    }}
""")
    return path


class Realm:
    """A realm whose database, keytabs and settings are all in one directory."""

    def __init__(self, directory):
        self.directory = directory
        port = reserve_port()
        self.config = write_krb5_config(directory / "krb5.conf", port)
        self.java_option = f"-Djava.security.krb5.conf={self.config}"
        self.log = directory / "kdc.log"
        self.log.touch()
        profile = directory / "kdc.conf"
        profile.write_text(f"""
[realms]
    {REALM} = {{
        database_name = {directory}/database
        key_stash_file = {directory}/stash
        kdc_listen = 127.0.0.1:{port}
        kdc_tcp_listen = 127.0.0.1:{port}
        default_principal_flags = +preauth
    }}
[logging]
    default = FILE:{self.log}
""")
        self._env = {"PATH": _PATH, "KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": str(profile)}
        self.run("kdb5_util", "create", "-s", "-P", "master key")

    def run(self, *command):
        return subprocess.run(command, env=self._env, check=True, capture_output=True, text=True, timeout=60).stdout

    def add_principal(self, name, *options):
        self.run("kadmin.local", "add_principal", "-randkey", *options, name)
        self.run("kadmin.local", "ktadd", "-k", self.get_keytab(name), name)

    def get_keytab(self, name):
        return self.directory / f"{name.replace('/', '-')}.keytab"

    def format_keytab_options(self, name):
        return f'useKeyTab=true storeKey=true keyTab="{self.get_keytab(name)}" principal="{name}@{REALM}"'

    def write_ticket_cache(self, path, name, lifetime="1h"):
        self.run("kinit", "-k", "-t", self.get_keytab(name), "-l", lifetime, "-c", path, name)
        return path

    def count_initial_tickets(self, name):
        lines = self.log.read_text().splitlines()
        return sum("AS_REQ" in line and "ISSUE" in line and f" {name}@" in line for line in lines)

    @contextmanager
    def serve(self):
        with subprocess.Popen(["krb5kdc", "-n"], env=self._env) as kdc:
            try:
                wait_until(lambda: "commencing operation" in self.log.read_text(), "the KDC runs")
                yield self
            finally:
                kdc.terminate()


class _KerberosNode:
    """Secures all listeners of a real node. Its principal is kafka/localhost."""

    def __init__(self, realm, *arguments, **options):
        super().__init__(*arguments, **options)
        self._realm = realm
        self.tools.jvm_options = [realm.java_option]

    def properties(self):
        jaas = f"{MODULE} {self._realm.format_keytab_options('kafka/localhost')};"
        properties = super().properties()
        properties["listeners"] = properties["listeners"].replace("PLAINTEXT", "BROKER")
        return properties | {
            "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,BROKER:SASL_PLAINTEXT",
            "inter.broker.listener.name": "BROKER",
            "listener.name.controller.gssapi.sasl.jaas.config": jaas,
            "listener.name.broker.gssapi.sasl.jaas.config": jaas,
            "sasl.kerberos.service.name": "kafka",
            # Otherwise a connection would outlast its ticket without needing a new one.
            "connections.max.reauth.ms": "4000",
        }

    def readiness(self):
        return "" if "Kafka Server started" in self.log() else "it is starting"


class KerberosController(_KerberosNode, RealController):
    pass


class KerberosBroker(_KerberosNode, RealBroker):
    pass
