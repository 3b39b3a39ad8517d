"""Valid and invalid inputs for ``kafka-storage format`` and ``info``. Kafka's own tool supplies the expected results.

The short options are -s (--standalone), -N (--no-initial-controllers), -I (--initial-controllers),
-g (--ignore-formatted), -r (--release-version), -f (--feature), -t (--cluster-id) and -c (--config).
"""

from __future__ import annotations

from collections.abc import Mapping

from tests.support.real_kafka.nodes import CLUSTER_ID

DIRECTORY_ID_1 = "JEXY6aqzQY-32P5TStzaFg"
DIRECTORY_ID_2 = "MvDxzVmcRsaTz33bUuRU6A"
VOTERS = f"1@127.0.0.1:19093:{DIRECTORY_ID_1},2@h:8083:{DIRECTORY_ID_2}"


VALID_PROPERTIES = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "controller.listener.names": "CONTROLLER",
    "listeners": "PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093",
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "controller.quorum.bootstrap.servers": "127.0.0.1:19093",
    "log.dirs": "DIR/d1,DIR/d2",
}
"""The server.properties of a combined node. DIR stands for the directory in which a case runs."""

Changes = Mapping[str, str | None]
"""Settings that replace those of `VALID_PROPERTIES`. None removes a setting."""

STATIC: Changes = {"controller.quorum.bootstrap.servers": None, "controller.quorum.voters": "1@127.0.0.1:19093"}
STATIC_OBSERVER: Changes = {**STATIC, "controller.quorum.voters": "2@127.0.0.1:19093"}
BROKER: Changes = {"process.roles": "broker", "listeners": "PLAINTEXT://127.0.0.1:19092"}
CONTROLLER: Changes = {"process.roles": "controller", "listeners": "CONTROLLER://127.0.0.1:19093"}
UNSTABLE: Changes = {"unstable.feature.versions.enable": "true"}


# The contents of meta.properties in the log directories d1 and d2.
NODE_IDENTITY = {"version": "1", "cluster.id": CLUSTER_ID, "node.id": "1"}
META_1 = NODE_IDENTITY | {"directory.id": DIRECTORY_ID_1}
META_2 = NODE_IDENTITY | {"directory.id": DIRECTORY_ID_2}
BOTH_FORMATTED = {"d1": META_1, "d2": META_2}
EXISTING_DIRECTORIES = (
    # Both are formatted.
    BOTH_FORMATTED,
    # One is missing.
    {"d1": META_1},
    {"d2": META_2},
    # One is empty.
    {"d1": None, "d2": META_2},
    # One belongs to another cluster or node.
    {"d1": META_1 | {"cluster.id": DIRECTORY_ID_2}},
    {"d1": META_1 | {"node.id": "7"}},
    # One has no directory id.
    {"d1": NODE_IDENTITY},
)

FORMAT_OPTIONS = (
    # The quorum options, which exclude one another.
    "",
    "-s",
    "-N",
    f"-I {VOTERS}",
    "-s -N",
    f"-s -I {VOTERS}",
    f"-I 2@h:8083:{DIRECTORY_ID_2}",
    # A repeated option.
    "-s -s",
    "-s -r 4.0 -r 4.1",
    "-N -f transaction.version=0 -f group.version=1 -f group.version=0",
    "-N -f metadata.version=25 -f metadata.version=33",
    # Ignoring formatted directories when there are none.
    "-g -s",
    "-s --ignore-formatted",
    # An unexpected argument or a missing value.
    "-s -x",
    "-s extra",
    "-s -r",
    "-s -f",
    # Long and abbreviated options.
    "--standalone --release-version 4.1",
    "--stand",
    "-N --feature=group.version=0",
    "-s --release-version=4.4",
    # Supported and unsupported releases.
    "-s -r 3.9.1",
    "-s -r 4.1",
    "-N -r 3.2",
    "-N -r 3.3",
    "-N -r 4.5-IV0",
    "-s -r latest",
    # A feature level that may require a later release.
    "-N -r 3.9 -f group.version=1",
    "-N -r 3.9 -f transaction.version=2",
    "-N -r 4.0 -f transaction.version=1",
    "-N -r 4.0 -f share.version=1",
    "-N -r 4.0 -f streams.version=1",
    "-N -r 3.7 -f eligible.leader.replicas.version=1",
    "-N -r 3.9 -f eligible.leader.replicas.version=1",
    # A kraft.version that agrees or conflicts with the quorum options.
    f"-I {VOTERS} -r 3.7 -f kraft.version=1",
    "-N -f kraft.version=0",
    "-N -f kraft.version=1",
    "-N -f kraft.version=2",
    "-s -f kraft.version=0",
    "-s -f kraft.version=1",
    "-N -r 3.8 -f kraft.version=1",
    # The metadata.version as a feature: bounds and malformed levels.
    "-N -f metadata.version=34",
    "-N -f metadata.version=7",
    "-N -f metadata.version=6",
    "-N -f metadata.version=x",
    "-N -f metadata.version",
    "-N -f metadata.version=3.9",
    "-N -f metadata.version=99 -f group.version=1",
    # Known and unknown features and levels.
    "-N -f nope=1",
    "-N -f nope=0",
    "-N -f group.version=-1",
    "-N -f group.version=2",
    "-N -f group.version=9",
    "-N -f transaction.version=3",
    "-N -f eligible.leader.replicas.version=0",
    "-N -f share.version=2",
    "-N -f group.version=1,share.version=1",
    # Both a release and a metadata.version.
    "-N -r 4.0 -f metadata.version=25",
    "-s -r 4.1 -f metadata.version=20",
)

INITIAL_CONTROLLERS = (
    # Missing parts.
    "",
    "x",
    "1@h:1",
    # A malformed or reserved directory id.
    "1@h:1:short",
    "1@h:1:AAAAAAAAAAAAAAAAAAAAAA",
    "1@h:1:AAAAAAAAAAAAAAAAAAAAAQ",
    f"1@h:1:{DIRECTORY_ID_1}=",
    f"1@h:1:{DIRECTORY_ID_1}:x",
    # A number that is out of range or has leading zeros.
    f"1@h:70000:{DIRECTORY_ID_1}",
    f"-1@h:1:{DIRECTORY_ID_1}",
    f"01@h:01:{DIRECTORY_ID_1}",
    f"99999999999@h:1:{DIRECTORY_ID_1}",
    f"1@h:-1:{DIRECTORY_ID_1}",
    # A duplicate node id or directory id.
    f"1@h:1:{DIRECTORY_ID_1},1@h:2:{DIRECTORY_ID_2}",
    f"1@h:1:{DIRECTORY_ID_1},2@h:2:{DIRECTORY_ID_1}",
    f"1@h:1:{DIRECTORY_ID_1},2@h:1:{DIRECTORY_ID_2},2@h:1:{DIRECTORY_ID_2}",
    # IPv6 addresses.
    f"1@[::1]:1:{DIRECTORY_ID_1}",
    f"1@[fe80:0:0:1::a:0]:1:{DIRECTORY_ID_1}",
    f"1@[::ffff:10.0.0.1]:1:{DIRECTORY_ID_1}",
    f"1@::1:1:{DIRECTORY_ID_1}",
    # A list without the local node.
    f"2@h:1:{DIRECTORY_ID_2}",
    # Empty entries and spaces.
    f"1@h:1:{DIRECTORY_ID_1},",
    f",1@h:1:{DIRECTORY_ID_1}",
    ",",
    f"1@h:1:{DIRECTORY_ID_1},,2@h:1:{DIRECTORY_ID_2}",
    f" 1@h:1:{DIRECTORY_ID_1}",
    f"1@h:1:{DIRECTORY_ID_1} , 2@h:1:{DIRECTORY_ID_2}",
    # Unusual characters in the host.
    f"1@a_b.c-d:1:{DIRECTORY_ID_1}",
    f"1@h%h:1:{DIRECTORY_ID_1}",
    f"1@@h:1:{DIRECTORY_ID_1}",
    f"1@[x]:1:{DIRECTORY_ID_1}",
)

PROPERTY_CHANGES = (
    # Missing, unknown and repeated roles.
    {"process.roles": None},
    {"process.roles": "king"},
    {"process.roles": "broker,broker"},
    {"process.roles": ""},
    {"process.roles": "Broker"},
    # A missing, invalid or unusually spelled node id.
    {"node.id": None},
    {"node.id": "x"},
    {"node.id": "-1"},
    {"node.id": " 1 "},
    {"node.id": None, "broker.id": "1"},
    {"node.id": "+1"},
    # Missing listeners, hosts and ports, and a lowercase name.
    {"listeners": None},
    {"listeners": "PLAINTEXT://:9"},
    {"listeners": "CONTROLLER://0.0.0.0:9093"},
    {"listeners": "CONTROLLER://:19093,PLAINTEXT://:19092"},
    {"listeners": "controller://h:19093,PLAINTEXT://h:1"},
    {"listeners": "CONTROLLER://h:19093,PLAINTEXT://h"},
    # A controller listener without a valid name or an explicit protocol.
    {"controller.listener.names": None},
    {"controller.listener.names": "X"},
    {"controller.listener.names": ""},
    {"listener.security.protocol.map": None},
    # No way or two ways to find the quorum.
    {"controller.quorum.bootstrap.servers": None},
    {"controller.quorum.bootstrap.servers": ""},
    {"controller.quorum.voters": "1@h:1"},
    # Advertised listeners with and without a routable controller address.
    {"advertised.listeners": "PLAINTEXT://h:9092"},
    {"advertised.listeners": "PLAINTEXT://h:9092,CONTROLLER://h2:9093"},
    {"advertised.listeners": "CONTROLLER://0.0.0.0:9093,PLAINTEXT://h:1"},
    # Ways to list the log and metadata directories.
    {"log.dirs": None, "log.dir": "DIR/x"},
    {"log.dirs": ""},
    {"log.dirs": "DIR/d1,,DIR/d2"},
    {"log.dirs": "DIR/d1 , DIR/d2"},
    {"log.dirs": "DIR/d1", "metadata.log.dir": "DIR/meta"},
    {"log.dirs": "DIR/d1", "metadata.log.dir": "DIR/d1"},
    {"log.dirs": "DIR/a/b/c"},
    # Invalid or unknown settings that formatting itself does not use.
    {"log.cleaner.threads": "abc"},
    {"log.segment.bytes": "1"},
    {"compression.type": "none"},
    {"unknown.thing": "1"},
    {"log.retention.ms": "-2"},
    {"log.roll.hours": "0"},
    {"num.io.threads": "0"},
    {"offsets.topic.replication.factor": "x"},
    {"message.max.bytes": "-1"},
    {"unclean.leader.election.enable": "maybe"},
    # Unstable feature versions.
    UNSTABLE,
    {"unstable.feature.versions.enable": "x"},
)

PROPERTY_COMBINATIONS = (
    # broker.id must agree with node.id.
    {"node.id": "2", "broker.id": "1"},
    {"broker.id": "1"},
    {"broker.id": "-1"},
    {"broker.id": ""},
    # The quorum's addresses must be well-formed, and its voters must agree with the node's roles.
    {"controller.quorum.bootstrap.servers": "x"},
    {**STATIC, "controller.quorum.voters": "x"},
    {**STATIC, "controller.quorum.voters": "1@127.0.0.1:19093,2@h:1"},
    {**STATIC_OBSERVER, **BROKER},
    STATIC_OBSERVER,
    {**STATIC, **BROKER},
    {**STATIC, **BROKER, "controller.quorum.voters": "01@h:1"},
    # Listeners need distinct names and ports, and must agree with the node's roles.
    {"listeners": "CONTROLLER://h:19093"},
    {"listeners": "CONTROLLER://h:19093,PLAINTEXT://h:19093"},
    {"listeners": "PLAINTEXT://h:0,CONTROLLER://h:0"},
    {"controller.listener.names": "CONTROLLER,Y"},
    {"listeners": "PLAINTEXT://h:1,CONTROLLER://h:2,PLAINTEXT://h:3"},
    {**BROKER, "listeners": None},
    {"listeners": "PLAINTEXT://127.0.0.1:1,CONTROLLER://[::1]:1"},
    {**BROKER, "controller.listener.names": "X"},
    {"listeners": "PLAINTEXT://[::1]:1,CONTROLLER://[::2]:1"},
    {**BROKER, "listeners": "PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093"},
    {**CONTROLLER, "listeners": "CONTROLLER://127.0.0.1:19093,PLAINTEXT://127.0.0.1:19092"},
    # Each listener needs a valid security protocol.
    {**BROKER, "listener.security.protocol.map": None},
    {**CONTROLLER, "listener.security.protocol.map": None},
    {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": None, "listeners": "PLAINTEXT://h:1,CONTROLLER://h:2"},
    {"listener.security.protocol.map": None, "listeners": "FOO://h:1,CONTROLLER://h:2"},
    {**BROKER, "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": "CONTROLLER:NOPE,PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": "CONTROLLER:plaintext,PLAINTEXT:PLAINTEXT,Z:SSL"},
    {"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,Z:NO"},
    # The inter-broker listener must be a broker listener, chosen by name or by protocol.
    {"inter.broker.listener.name": "PLAINTEXT"},
    {"inter.broker.listener.name": "CONTROLLER"},
    {"inter.broker.listener.name": "Z"},
    {**CONTROLLER, "inter.broker.listener.name": "Z"},
    {"security.inter.broker.protocol": "SSL", "inter.broker.listener.name": "PLAINTEXT"},
    {"security.inter.broker.protocol": "SSL"},
    {"security.inter.broker.protocol": "PLAINTEXT"},
    # Advertised listeners must agree with the listeners.
    {"advertised.listeners": "CONTROLLER://h2:9093"},
    {"advertised.listeners": "PLAINTEXT://h:1,CONTROLLER://h:1"},
    {"advertised.listeners": "FOO://h:1"},
    # The retention time, in units that override one another.
    {"log.retention.ms": "0"},
    {"log.retention.minutes": "0"},
    {"log.retention.hours": "0"},
    {"log.retention.ms": "-1", "log.retention.hours": "0"},
    # Cordoned directories must be among the log directories.
    {"cordoned.log.dirs": "DIR/zz"},
    {"cordoned.log.dirs": "*"},
    {"cordoned.log.dirs": "DIR/d1"},
    {"cordoned.log.dirs": "*,*"},
    {"cordoned.log.dirs": "DIR/d1,DIR/d1"},
    {"cordoned.log.dirs": "DIR/d1/"},
    {"cordoned.log.dirs": "*,DIR/d1"},
    {"cordoned.log.dirs": " DIR/d1 , DIR/d2"},
    {"log.dirs": "DIR/d1/", "cordoned.log.dirs": "DIR/d1"},
    {"cordoned.log.dirs": ""},
    {"log.dirs": None, "log.dir": "DIR/x", "cordoned.log.dirs": "DIR/x"},
    # A repeated entry in a list.
    {"log.dirs": "DIR/d1,DIR/d1"},
    {"process.roles": "broker,controller,broker"},
)
"""Combinations of settings that conflict or nearly do."""
