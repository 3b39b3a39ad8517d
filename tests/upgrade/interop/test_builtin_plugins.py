"""Compares the planner's table of Kafka's own plugins with the jars of each release."""

import struct
import zipfile
from typing import NamedTuple

import pytest

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, is_since
from kafkaupgrade.checks.builtin_plugins import PLUGINS
from tests.support.real_kafka.release_jars import fetch_jars

VERSIONS = {release: version for release, version in dict(LAST_TESTED_PATCHES).items() if is_since(release, "3.6")}
_INTERFACES = {
    "AlterConfigPolicy", "AuthenticateCallbackHandler", "Authorizer", "ClientQuotaCallback", "ConfigProvider",
    "ConsumerGroupPartitionAssignor", "CreateTopicPolicy", "JwtRetriever", "JwtValidator", "KafkaMetricsReporter",
    "KafkaPrincipalBuilder", "Login", "LoginModule", "MetricsReporter", "PartitionAssignor", "Persister",
    "PrincipalBuilder", "RemoteLogMetadataManager", "RemoteStorageManager", "ReplicaSelector", "ShareGroupDLQManager",
    "SslEngineFactory", "StreamsGroupTopologyDescriptionPlugin", "TaskAssignor",
}  # fmt: skip
_UTF8, _LONG, _DOUBLE, _CLASS = 1, 5, 6, 7
_CONSTANT_SIZES = {_LONG: 8, _DOUBLE: 8, _CLASS: 2, 8: 2, 15: 3, 16: 2, 19: 2, 20: 2}
"""The bytes that follow each tag in a constant pool, unless they are 4."""
_PUBLIC, _ABSTRACT = 0x1, 0x400


class ClassFile(NamedTuple):
    name: str
    parents: list
    is_instantiable: bool
    uses_zookeeper: bool


def parse_class(data):
    (count,) = struct.unpack_from(">H", data, 8)
    position = 10
    pool = [None]
    while len(pool) < count:
        tag, number = struct.unpack_from(">BH", data, position)
        end = position + 1 + (2 + number if tag == _UTF8 else _CONSTANT_SIZES.get(tag, 4))
        pool.append(data[position + 3 : end] if tag == _UTF8 else number)
        if tag in (_LONG, _DOUBLE):
            pool.append(None)
        position = end
    flags, own, parent, interface_count = struct.unpack_from(">4H", data, position)
    indexes = [own, parent, *struct.unpack_from(f">{interface_count}H", data, position + 8)]
    name, *parents = [pool[pool[index]].decode().replace("/", ".") for index in indexes if index]
    return ClassFile(name, parents, flags & (_PUBLIC | _ABSTRACT) == _PUBLIC, b"kafka/zk/" in data)


def read_plugins(directory):
    """Return whether each top-level implementation of a plugin interface refers to ZooKeeper, by name."""
    classes = {}
    for path in directory.glob("kafka*.jar"):
        with zipfile.ZipFile(path) as jar:
            names = [name for name in jar.namelist() if name.endswith(".class") and "$" not in name]
            classes |= {parsed.name: parsed for parsed in map(parse_class, map(jar.read, names))}

    def is_plugin(name):
        parents = classes[name].parents if name in classes else []
        return any(parent.rpartition(".")[2] in _INTERFACES or is_plugin(parent) for parent in parents)

    return {name: found.uses_zookeeper for name, found in classes.items() if found.is_instantiable and is_plugin(name)}


@pytest.mark.parametrize("release", VERSIONS)
def test_table_has_exactly_the_plugins_of_a_release(release):
    listed = {name: plugin.needs_zookeeper for name, plugin in PLUGINS.items() if plugin.exists_in(release)}

    assert listed == read_plugins(fetch_jars(VERSIONS[release]))
