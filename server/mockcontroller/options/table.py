"""The table of a mock's options, and the validation of given options against it.

The table defines the flags of ``mock-controller``, the keywords of `mockcontroller.running` and `running_cluster`, and
the per-node settings of ``--nodes``. ``make generate`` derives ``typed.py`` and the reference page from it.

The table and its validation share a module because every start needs both, and the number of modules that are imported
at startup is limited. docs/dev/recipes.md explains how to add an option.
"""

from __future__ import annotations

import enum
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from itertools import chain
from os import PathLike, environ, fsencode
from typing import Any, Literal, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.controller_rules.options import (
    CONSTRAINTS_DEFAULT,
    CONSTRAINTS_HELP,
    VALIDATION_DEFAULT,
    VALIDATION_HELP,
)
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.tools.connection_options import CONNECT_TO_HELP, EXPECT_CLUSTER_ID_HELP

CLIENT_OPTIONS = ("command_config", "connect_to", "expect_cluster_id")
"""The options for the connection of ``--from-controller``."""
MIB = 1024 * 1024
DEFAULT_RELEASE = "4.4"
"""The import of a later release does not change this, since users' tests rely on its levels and API versions."""
MAX_REAL_NODES = 16
"""The limit for real brokers and real nodes in one process, however many clusters it runs."""

REAL_NODES_VARIABLE = "KAFKAPROTO_REAL_NODES"
KAFKA_HOME_VARIABLE = "KAFKAPROTO_KAFKA_HOME"

_FLAG_IN_MESSAGE = r"(?<!\S)--[a-z-]+(?![a-z-]| is spelled)"
"""Matches a flag in an error message, except in the message that explains how the flag is spelled as a keyword."""


class Scope(enum.Enum):
    """The part of a mock that an option applies to, which determines where the option is accepted."""

    PROCESS = "process"
    """The command's process: logging, exit and the control port. Not available to embedded mocks."""
    SERVER = "server"
    """The addresses, security and limits of the server. With several nodes they are the same for each."""
    NODE = "node"
    """A node's identity. Rejected with ``--nodes``, which sets it per node."""
    CLUSTER = "cluster"
    """Shared by all nodes, unless an entry of ``--nodes`` overrides it."""
    STORAGE = "storage"
    """The stored or copied log. The numeric options of this scope require ``--data-dir``."""


class Type(NamedTuple):
    """The type of an option's value."""

    annotation: str
    """The Python type, as the generated signatures show it."""
    form: Literal["text", "number", "list", "repeated", "switch", "yes or no"] = "text"
    """The syntax on the command line."""
    only: type | tuple[type, ...] | None = None
    """The types that a value may have. If ``None``, the code that reads the option validates it."""
    items: tuple[type, ...] = ()
    """The types that the items of a list or tuple may have."""

    def find_invalid_type(self, value: object) -> type | None:
        """Return the type of the value or of its first invalid item, or ``None`` if the value is valid."""
        if self.items and isinstance(value, list | tuple):
            return next((type(element) for element in value if not isinstance(element, self.items)), None)
        if self.only is None:
            return None
        # A bool is an instance of int, but does not count as a number.
        is_misplaced_bool = isinstance(value, bool) and self.only is not bool
        if is_misplaced_bool or not isinstance(value, self.only):
            return type(value)
        return None


TEXT = Type("str", only=str)
NUMBER = Type("int", form="number", only=int)
NUMBER_OR_TEXT = Type("int | str")
IDS = Type("str | Iterable[int]", form="list", only=Iterable, items=(int, str))
TEXTS = Type("str | Iterable[str]", form="list", only=Iterable, items=(str,))
REPEATED = Type("str | Iterable[str]", form="repeated", only=Iterable, items=(str,))
FAULTS = Type(
    "str | Mapping[str, object] | Iterable[str | Mapping[str, object]]",
    form="repeated",
    only=Iterable,
    items=(str, Mapping),
)
PATH = Type("str | PathLike[str]", only=(str, PathLike))
"""A file or a directory. The control port takes such an option only with ``--control-token``."""
PROPERTIES = Type("str | Iterable[str]", form="repeated", only=Iterable, items=(str,))
"""Server properties. The control port takes one that names a file or a class only with ``--control-token``."""
RELEASE = Type("str", only=(str, float))
"""A release may be a float, because an unquoted 4.2 is a number in TOML, JSON and YAML."""
SWITCH = Type("bool", form="switch", only=bool)
YES_OR_NO = Type("bool", form="yes or no", only=bool)
"""A switch that also has a negated flag, such as ``--no-escalate``."""
ON_OR_OFF = Type("str | bool")


class Option(NamedTuple):
    """The definition of one option."""

    name: str
    """The Python keyword."""
    metavar: str
    help: str
    """The help text. It begins with a summary, which ends at the first semicolon."""
    type: Type = TEXT
    scope: Scope = Scope.CLUSTER
    default: Any = None
    """The default value, or ``None`` if that varies."""
    otherwise: str = ""
    """The description of the default, which the help shows in place of its value."""
    choices: tuple[str, ...] = ()
    """The valid strings, if they are limited."""
    lowest: int | None = None
    """The lowest valid number."""
    in_nodes: bool = False
    """Whether an entry of ``--nodes`` may set the option."""
    of_patched: bool = False
    """Whether the option applies only to patched nodes."""
    mock_only: str = ""
    """Why real nodes cannot have the option, if that is so."""
    real_values: tuple[object, ...] = ()
    """The values of a ``mock_only`` option that describe real nodes anyway."""
    real_lowest: int | None = None
    """The shortest timeout with which real nodes stay stable. They get this one instead of a shorter one."""

    @property
    def flag(self) -> str:
        """The name on the command line, such as ``--metadata-version``."""
        return flag(self.name)

    @property
    def default_text(self) -> str:
        """The default, as the help shows it."""
        if self.otherwise:
            return self.otherwise
        return "off" if self.type is SWITCH else str(self.default)


def flag(name: str) -> str:
    """Return the flag for a Python keyword, such as ``--from`` for ``from_``."""
    return "--" + name.rstrip("_").replace("_", "-")


_NO_SECURITY = "real nodes have only PLAINTEXT listeners, on which a client and a node look the same"
_NO_STORAGE = "real nodes start with empty disks, which are deleted at the end"
_NO_PROPOSAL = "it simulates a proposal"
_NO_PATCH_SETTING = "a build of Kafka has no setting for it"
_NO_LIMIT = "it would also hit the connections between the nodes"
_REAL_LOWEST_TIMEOUT_MS = 2_000

GROUPS: Mapping[str, tuple[Option, ...]] = {
    "listeners": (
        Option(
            "listen", "HOST:PORT",
            "address of the controller listener; port 0 picks a free port, and an IPv6 host is written [::1]",
            scope=Scope.SERVER, default="127.0.0.1:9093",
        ),
        Option(
            "advertise", "HOST:PORT",
            "address advertised to clients; port 0 means the bound port, and is required with --nodes",
            scope=Scope.SERVER, otherwise="the address listened on",
        ),
        Option(
            "broker_listen", "HOST:PORT",
            "address of a broker listener over the same state; for clients that cannot use a controller; with "
            "--nodes each node has one, unless its roles lack broker",
            scope=Scope.SERVER, otherwise="no such listener",
        ),
        Option(
            "broker_advertise", "HOST:PORT",
            "advertised address of the broker listener; see --advertise",
            scope=Scope.SERVER, otherwise="the address listened on",
        ),
        Option(
            "broker_rack", "RACK",
            "broker.rack of a node with a broker listener, and of all real brokers; per node, as in --nodes "
            "1=4.4/broker-rack=a; per real broker, as in --real-broker-property 1:broker.rack=a",
            otherwise="none", in_nodes=True,
        ),
        Option(
            "api_versions", "API=VERSIONS,...",
            "serve only these versions of an API; VERSIONS is MIN-MAX, one version, or none to withhold the API",
            TEXTS, otherwise="those of the release", in_nodes=True,
            mock_only="Kafka serves all versions of its release",
        ),
    ),
    "real brokers": (
        Option(
            "real_brokers", "N",
            "start this many real Kafka brokers, for producers and consumers; they have the mock's release, security "
            f"and authorizer, are listed in bootstrap_server, and stop with the mock; at most {MAX_REAL_NODES}; "
            "requires Java 17, and Maven for the first download",
            NUMBER, scope=Scope.SERVER, default=0, lowest=0,
            mock_only="it puts brokers under a mock controller; give nodes the broker role instead", real_values=(0,),
        ),
        Option(
            "proxy_brokers", "",
            "put a listener of the mock in front of each real broker, so that faults and the request history cover "
            "all client requests; --broker-listen and --broker-advertise then set these addresses; not with TLS",
            SWITCH, scope=Scope.SERVER, default=False,
        ),
        Option(
            "real_broker_property", "[ID:]NAME=VALUE",
            "a server property of all real brokers, or of the one with that id; may be repeated; a broker's own value "
            "takes precedence; node.id sets their lowest id; a property that only the controller reads logs a "
            "warning; num.partitions and default.replication.factor apply only to automatically created topics",
            PROPERTIES, scope=Scope.SERVER, otherwise="none",
        ),
    ),
    "real nodes": (
        Option(
            "real_nodes", "",
            "run every node as a process of Apache Kafka; the nodes are stock Kafka of their releases, each behind a "
            f"proxy for faults; at most {MAX_REAL_NODES}; whatever only the mock can do is rejected; requires Java 17, "
            "and Maven for the first download",
            SWITCH, scope=Scope.SERVER, default=False, otherwise=f"off, or on if {REAL_NODES_VARIABLE} is 1",
        ),
        Option(
            "kafka_home", "DIR",
            "an extracted build of Kafka for --real-nodes; it runs the nodes of its release, which becomes the "
            "default; --behaviour patched needs it",
            PATH, scope=Scope.SERVER, otherwise=f"{KAFKA_HOME_VARIABLE}, or else stock Kafka",
        ),
    ),
    "TLS and authentication": (
        Option(
            "config", "FILE",
            "a node's server.properties; it sets the listeners and their security, auto.create.topics.enable, "
            "min.insync.replicas, and options such as --num-partitions unless they are given, but not the node's id, "
            "voters or authorizer; a warning names the ignored properties that would change a response; "
            "log.dirs is never touched; --listen and --broker-listen replace the addresses of the first listeners",
            PATH, scope=Scope.SERVER, otherwise="none",
        ),
        Option(
            "override", "NAME=VALUE",
            "override a property of --config; may be repeated; an override without an effect logs a warning",
            PROPERTIES, scope=Scope.SERVER, otherwise="none",
        ),
        Option(
            "tls", "auto",
            "enable TLS with a generated certificate; applies to listeners without security settings of their own; "
            "the ready line has ca_file, the certificate to trust (PEM), and client_properties, a file for Kafka's "
            "tools",
            scope=Scope.SERVER, otherwise="plain text", choices=("auto",),
            mock_only=_NO_SECURITY,
        ),
        Option(
            "tls_dir", "DIR",
            "directory that keeps the files of --tls auto; clients then trust the next mock too",
            PATH, scope=Scope.SERVER, otherwise="a temporary directory",
            mock_only=_NO_SECURITY,
        ),
        Option(
            "sasl_user", "NAME=PASSWORD",
            "require SASL authentication and add this user; PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512 are enabled; may "
            "be repeated; client_properties authenticates as the first user",
            REPEATED, scope=Scope.SERVER, otherwise="no authentication",
            mock_only=_NO_SECURITY,
        ),
    ),
    "node identity": (
        Option(
            "node_id", "ID",
            "id of the simulated node",
            NUMBER_OR_TEXT, scope=Scope.NODE, default=3000,
        ),
        Option(
            "cluster_id", "TEXT",
            "id of the cluster",
            otherwise="a new one for each start",
        ),
        Option(
            "release", "RELEASE",
            f"Kafka release to simulate; {', '.join(RELEASES[:-1])} or {RELEASES[-1]}",
            RELEASE, scope=Scope.NODE, default=DEFAULT_RELEASE,
        ),
        Option(
            "roles", "ROLE,...",
            "process.roles of the node; controller, broker or both; per node, as in --nodes "
            "1=4.4/roles=controller,11=4.4/roles=broker,21=4.4/roles=broker+controller; a node with the broker role "
            "needs no --broker-listen",
            TEXTS, scope=Scope.NODE, otherwise="controller, and also broker if there is a broker listener",
            in_nodes=True,
        ),
        Option(
            "nodes", "ID=RELEASE[/BEHAVIOUR],...",
            "simulate several nodes of one quorum; for example 3000=4.2/patched,3001=4.2/vanilla; replaces "
            "--node-id and --release; the first voter leads; the first node uses --listen and the "
            "others the next free ports (any free ports if it is 0); per-node settings follow a node, with + in "
            "lists: /static-voters=3000+3001/guards=static+live/encoding=A/escalate=off; a rack may contain "
            "slashes, so the behaviour must precede it: /vanilla/broker-rack=eu/1",
            TEXTS, otherwise="one node",
        ),
        Option(
            "metadata_version", "VERSION",
            "finalized metadata.version; a level (15), a name (3.7-IV0) or a release (3.7)",
            NUMBER_OR_TEXT, otherwise="the latest of the release, with --nodes that of the oldest one",
        ),
        Option(
            "register", "ID=RELEASE[@HOST:PORT]",
            f"start with a stale controller registration of that release (3.7 to {RELEASES[-1]}); its address "
            "defaults to 127.0.0.1:1; may be repeated; requires metadata.version 15",
            REPEATED, otherwise="none",
        ),
    ),
    "scenarios": (
        Option(
            "scenario", "NAME|FILE",
            "start from a built-in scenario or a TOML file of options; for example stale-controllers or "
            "lost-majority; other options take precedence",
            PATH, scope=Scope.SERVER, otherwise="a healthy cluster",
        ),
    ),
    "the quorum": (
        Option(
            "quorum", "dynamic|static",
            "kind of quorum; dynamic: kraft.version 1, with the voters in the log; static: kraft.version 0, with the "
            "voters in controller.quorum.voters",
            default="dynamic",
        ),
        Option(
            "voters", "ID,...",
            "voter set at the start",
            IDS, otherwise="the node itself, or all controllers of --nodes",
        ),
        Option(
            "absent_voters", "up|down",
            "how voters that never start behave; up: they acknowledge every record, and DescribeQuorum reports their "
            "fetches (in a static quorum, only if they are registered); down: they are dead, and without a majority "
            "there is no leader and writes get NOT_CONTROLLER (41); a real controller can complete the majority if "
            "--register gives its address",
            default="up",
        ),
        Option(
            "killed", "ID,...",
            "nodes of --nodes that crash once all have registered; a program can restart them",
            IDS, scope=Scope.SERVER, otherwise="none",
        ),
        Option(
            "static_voters", "ID,...",
            "this node's controller.quorum.voters; it is the voter set of a static quorum, and may differ from that "
            "of a dynamic one",
            IDS,
            otherwise="in a static quorum --voters, or what the last election in a log named; none in a dynamic one",
            in_nodes=True,
        ),
        Option(
            "controller_quorum_auto_join_enable", "",
            "let a running controller add itself to the voters of a dynamic quorum, also after its removal; from "
            "release 4.2 on",
            YES_OR_NO, default=False, otherwise="off", in_nodes=True,
        ),
        Option(
            "leaderless_ms", "N",
            "how long the quorum has no leader after its leader was stopped or removed from the voters; it also "
            "passes before a resumed node is elected; if given, it applies to elect and resign too",
            NUMBER, otherwise="50, or less with a lower fetch timeout; 0 for elect and resign", lowest=0,
            mock_only="a real election takes its own time",
        ),
        Option(
            "controller_quorum_fetch_timeout_ms", "N",
            "how long followers wait for a dead leader before they start an election; a leader without a majority "
            "resigns after 1.5 times that",
            NUMBER, default=2_000, lowest=1,
            real_lowest=_REAL_LOWEST_TIMEOUT_MS,
        ),
        Option(
            "controller_socket_timeout_ms", "N",
            "how long a mock broker waits for the response to a forwarded request before it tries again",
            NUMBER, default=30_000, lowest=1,
            real_lowest=_REAL_LOWEST_TIMEOUT_MS,
        ),
        Option(
            "observer_session_timeout_ms", "N",
            "how long DescribeQuorum lists an observer after its last fetch; Kafka has no setting for it",
            NUMBER, default=300_000, lowest=1,
            mock_only="Kafka has no setting for it",
        ),
    ),
    "storage": (
        Option(
            "data_dir", "DIR",
            "keep the log in this directory, in Kafka's format; a write is acknowledged once it is on disk; a "
            "restart continues the log with the ids in its meta.properties, and ignores the options for a new log",
            PATH, scope=Scope.STORAGE, otherwise="in memory",
            mock_only=_NO_STORAGE,
        ),
        Option(
            "from_", "DIR",
            "start with a copy of a cluster's metadata; it is kept in memory or in a new --data-dir. DIR is the log "
            f"directory of a controller or broker of 3.3 to {RELEASES[-1]}, running or not, its parent, "
            "a tar or zip archive of it that includes meta.properties, or a single snapshot; it is only read. "
            "The cluster id, features and a dynamic quorum's voters come "
            "from the copy. --node-id defaults to the directory's node if that is a voter, else to the last leader; "
            "an id unknown to the cluster replaces all voters. --release defaults to the newest that supports the "
            "finalized features, and --static-voters to the voters of the last election",
            PATH, scope=Scope.STORAGE, otherwise="an empty log",
            mock_only=_NO_STORAGE,
        ),
        Option(
            "from_controller", "HOST:PORT,...",
            "start with a copy of a running cluster's metadata; it is fetched from the leader through these "
            "bootstrap controllers, which requires CLUSTER_ACTION; below metadata.version 3.7-IV0 also pass "
            "--expect-cluster-id",
            scope=Scope.STORAGE, otherwise="an empty log",
            mock_only=_NO_STORAGE,
        ),
        Option(
            "command_config", "FILE", "client properties for --from-controller, such as TLS and SASL settings",
            PATH, scope=Scope.STORAGE, otherwise="PLAINTEXT",
        ),
        Option(
            "connect_to", "ADVERTISED=LOCAL", f"for --from-controller, {CONNECT_TO_HELP}",
            REPEATED, scope=Scope.STORAGE, otherwise="the advertised addresses",
        ),
        Option(
            "expect_cluster_id", "ID", f"for --from-controller, {EXPECT_CLUSTER_ID_HELP}",
            scope=Scope.STORAGE, otherwise="the id of the bootstrap controller",
        ),
        Option(
            "schemas", "DIR|JAR",
            "a vendor's record definitions, for --from or --from-controller",
            PATH, scope=Scope.STORAGE, otherwise="unknown records are counted and skipped",
        ),
        Option(
            "metadata_log_segment_bytes", "N",
            "maximum size of a log segment",
            NUMBER, scope=Scope.STORAGE, default=1024 * MIB, lowest=1024,
        ),
        Option(
            "metadata_log_max_record_bytes_between_snapshots", "N",
            "bytes of log after which a snapshot is written",
            NUMBER, scope=Scope.STORAGE, default=20 * MIB, lowest=1,
        ),
        Option(
            "metadata_log_max_snapshot_interval_ms", "N",
            "time after which a snapshot is written if the log has grown; 0 disables it",
            NUMBER, scope=Scope.STORAGE, default=3_600_000, lowest=0,
        ),
        Option(
            "metadata_max_retention_bytes", "N",
            "maximum size of log and snapshots; above it the oldest are deleted, but never the latest snapshot",
            NUMBER, scope=Scope.STORAGE, default=104_857_600, lowest=1,
        ),
    ),
    "brokers and their partitions": (
        Option(
            "broker_session_timeout_ms", "N",
            "time without a heartbeat after which a broker is fenced; brokers send one every 2 s",
            NUMBER, default=9_000, lowest=1,
            real_lowest=_REAL_LOWEST_TIMEOUT_MS,
        ),
        Option(
            "auto_leader_rebalance_enable", "",
            "move leadership back to the preferred replica once it is in sync",
            YES_OR_NO, default=True, otherwise="on",
        ),
        Option(
            "leader_imbalance_check_interval_seconds", "N",
            "interval of preferred leader elections",
            NUMBER, default=300, lowest=1,
        ),
        Option(
            "unclean_leader_election_interval_ms", "N",
            "interval of unclean elections; they apply to leaderless partitions with unclean.leader.election.enable",
            NUMBER, default=300_000, lowest=1,
        ),
        Option(
            "num_partitions", "N",
            "default partition count of a new topic",
            NUMBER, default=1, lowest=1,
        ),
        Option(
            "default_replication_factor", "N",
            "default replication factor of a new topic",
            NUMBER, default=1, lowest=1,
        ),
    ),
    "topics": (
        Option(
            "topic", "NAME[:PARTITIONS[:REPLICAS]]",
            "start with this topic unless the log has it; may be repeated; PARTITIONS defaults to 1; "
            "REPLICAS spreads that many replicas of each over the brokers; without it, the first broker has the only "
            "replica, and without a broker there is none",
            REPEATED, otherwise="none",
        ),
    ),
    "authorization": (
        Option(
            "authorizer", "none|standard",
            "the authorizer; none: everything is allowed and there are no ACLs; standard: Kafka's StandardAuthorizer "
            "with the ACLs of the metadata log; on PLAINTEXT every client is User:ANONYMOUS, which has no permission "
            "until an ACL grants it",
            default="none",
            mock_only=_NO_SECURITY, real_values=("none",),
        ),
        Option(
            "super_users", "PRINCIPAL;...",
            "principals with every permission; as in super.users: User:alice;User:bob",
            TEXTS, otherwise="none",
        ),
        Option(
            "allow_everyone_if_no_acl_found", "",
            "allow access to resources that have no ACL",
            SWITCH,
        ),
    ),
    "faults": (
        Option(
            "fault", "'API PARAMETER=VALUE ...'",
            "inject a fault; for example 'UnregisterController error=NOT_CONTROLLER times=2'; may be repeated; "
            "mock-controller --help lists the parameters",
            FAULTS, scope=Scope.SERVER, otherwise="none",
        ),
    ),
    "limits": (
        Option(
            "max_frame_bytes", "N",
            "largest request, as socket.request.max.bytes",
            NUMBER, scope=Scope.SERVER, default=104_857_600,
            mock_only=_NO_LIMIT,
        ),
        Option(
            "max_response_bytes", "N",
            "largest response of a mock node; for a larger one it closes the connection, and logs why",
            NUMBER, scope=Scope.SERVER, default=268_435_456,
            mock_only=_NO_LIMIT,
        ),
        Option(
            "max_connections", "N",
            "maximum open connections; at the limit the oldest one that has sent no request is closed, or else one "
            "whose client has gone, or else the new one",
            NUMBER, scope=Scope.SERVER, default=2_000,
            mock_only=_NO_LIMIT,
        ),
        Option(
            "idle_timeout_ms", "N",
            "as connections.max.idle.ms",
            NUMBER, scope=Scope.SERVER, default=600_000,
            mock_only=_NO_LIMIT,
        ),
    ),
    "control": (
        Option(
            "control", "HOST:PORT",
            "address of the HTTP control port; port 0 picks a free port, and the ready line has the URL",
            scope=Scope.PROCESS, otherwise="none, or for serve a free port on 127.0.0.1",
        ),
        Option(
            "control_token", "TEXT",
            "bearer token of the control port; required unless the port is on loopback; without it, the port takes no "
            "option or property that names a file, a directory, a class or a JAAS config",
            scope=Scope.PROCESS, otherwise="none",
        ),
        Option(
            "max_request_history", "N",
            "requests that the control port keeps per cluster, 0 for all; offsets stay absolute after eviction",
            NUMBER, scope=Scope.PROCESS, default=10_000, lowest=0,
        ),
        Option(
            "end_with_stdin", "",
            "exit when stdin is closed; the mock then cannot outlive the program that started it",
            SWITCH, scope=Scope.PROCESS, default=False,
        ),
    ),
    "logging and reproducibility": (
        Option(
            "log_format", "text|json",
            "format of the log on stderr",
            scope=Scope.PROCESS, default="text", choices=("text", "json"),
        ),
        Option(
            "log_level", "debug|info|warning|error",
            "lowest level that is logged; requests are logged at info",
            scope=Scope.PROCESS, default="info", choices=("debug", "info", "warning", "error"),
        ),
        Option(
            "seed", "N",
            "seed for random values; the ids that the mock generates are then the same at each start",
            NUMBER, scope=Scope.SERVER, otherwise="random",
            mock_only="Kafka draws its own random ids",
        ),
    ),
    "the fork and the proposals": (
        Option(
            "behaviour", "patched|vanilla",
            "patched or stock Kafka; patched: with the decommission patch, which the fork has from 4.0 to 4.3, and "
            "which works from metadata.version 15 on; "
            "vanilla: as released; applies to each node of --nodes or of a scenario that names no behaviour",
            default="patched", otherwise="patched, or vanilla with --real-nodes", choices=("patched", "vanilla"),
        ),
        Option(
            "encoding", "A+G|A",
            "how a registration is decommissioned; A: add the marker; A+G: also widen its feature ranges, for "
            "unpatched nodes",
            otherwise="A+G", in_nodes=True, of_patched=True,
            mock_only=_NO_PATCH_SETTING,
        ),
        Option(
            "guards", "static,live|none",
            "which controllers cannot be removed; static: those in this node's controller.quorum.voters, as in "
            "the fork; live: voters; none: no guard, as in Kafka 4.4; a vanilla node accepts only live, and then "
            "treats voters as Kafka's trunk does, unless its release is before 4.4 and so lacks the API; in a patched "
            "cluster, this option skips the vanilla nodes",
            TEXTS, otherwise="static,live if patched, none if vanilla", in_nodes=True, of_patched=True,
            mock_only=_NO_PATCH_SETTING, real_values=("none", ["none"], ("none",)),
        ),
        Option(
            "escalate", "",
            "from metadata.version 33 on delete the registration instead of marking it",
            YES_OR_NO, otherwise="on where the release knows that version", in_nodes=True, of_patched=True,
            mock_only=_NO_PATCH_SETTING,
        ),
        Option(
            "static_configs", "",
            "accept the static configs of brokers (draft KIP); they arrive in BrokerRegistration version 6, and are "
            "stored in RegisterBrokerRecord version 5 from metadata.version 30 (4.3-IV0) on; a real node cannot read "
            "that record and stops with an error",
            SWITCH, otherwise="version 4, as Kafka 4.4",
            mock_only=_NO_PROPOSAL, real_values=(False,),
        ),
        Option(
            "overlay", "DIR|JAR",
            "add the message definitions of a proposal; their versions are advertised, and fields that no handler "
            "knows are ignored in requests and have their defaults in responses",
            PATH, otherwise="Kafka's own messages",
            mock_only=_NO_PROPOSAL,
        ),
        Option(
            "config_validation", "on|off", VALIDATION_HELP,
            ON_OR_OFF, otherwise=VALIDATION_DEFAULT,
            mock_only=_NO_PROPOSAL, real_values=("off", False),
        ),
        Option(
            "config_constraints", "FILE", CONSTRAINTS_HELP,
            PATH, otherwise=CONSTRAINTS_DEFAULT,
            mock_only=_NO_PROPOSAL,
        ),
    ),
}  # fmt: skip
"""The options in the sections of the help, by heading."""

CONTROLLER_SETTINGS = (
    "controller_quorum_fetch_timeout_ms",
    "controller_socket_timeout_ms",
    *(option.name for option in GROUPS["brokers and their partitions"]),
)
"""The options that are also settings of a real controller, whose names have dots in place of the underscores."""

OPTIONS: Mapping[str, Option] = {option.name: option for option in chain.from_iterable(GROUPS.values())}
"""The options by their Python keywords."""

OF_ONE_NODE = frozenset(
    name for name, option in OPTIONS.items() if option.scope in (Scope.NODE, Scope.CLUSTER) and name != "nodes"
)
"""The options that configure a single node."""


class UnknownOptionError(OptionError, TypeError):
    """An option name is unknown. This is also a TypeError, as for an unknown keyword of any function."""


class MockOnlyError(Exception):
    """Real nodes cannot do what ``feature`` names.

    This is no ValueError, so that a test which expects a rejection by the mock cannot pass because of it.
    """

    def __init__(self, feature: str, reason: str) -> None:
        super().__init__(f"{feature} needs the mock: {reason}")
        self.feature = feature


@contextmanager
def name_keywords() -> Iterator[None]:
    """Make an `OptionError` or a `MockOnlyError` from the block name options by their keywords, not their flags."""
    try:
        yield
    except (OptionError, MockOnlyError) as error:
        keywords = {option.flag: name for name, option in OPTIONS.items()}
        message = re.sub(_FLAG_IN_MESSAGE, lambda match: keywords.get(match[0], match[0]), str(error))
        error.args = (message,)
        raise


def selects_real_nodes(options: Mapping[str, Any]) -> bool:
    """Return whether the options, or else the environment, ask for real nodes. Raises ``OptionError``."""
    if options.get("real_nodes") is not None:
        return bool(options["real_nodes"])
    value = environ.get(REAL_NODES_VARIABLE, "")
    # A guess would run a suite on the wrong side, in silence.
    if value not in ("", "0", "1"):
        raise OptionError(f"{REAL_NODES_VARIABLE}: expected 1 or 0, got {value!r}")
    if not value and environ.get(KAFKA_HOME_VARIABLE):
        raise OptionError(f"{KAFKA_HOME_VARIABLE} requires {REAL_NODES_VARIABLE}=1, or 0 to stay on the mock")
    return value == "1"


def get_or_default(options: Mapping[str, Any], name: str) -> Any:
    """Return the value of an option, or its default if the option is not given."""
    return options.get(name, default_of(name))


def default_of(name: str) -> Any:
    """Return the default of an option, or ``None`` if it has no fixed default."""
    return OPTIONS[name].default


def node_values(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return a node's options, with defaults for those that are missing or ``None``."""
    check_names(options, OF_ONE_NODE)
    defaults = {name: default_of(name) for name in OF_ONE_NODE}
    explicit_values = {name: value for name, value in options.items() if value is not None}
    return defaults | explicit_values


def check(options: Mapping[str, Any]) -> None:
    """Raise ``OptionError`` if one of the options is unknown, out of scope or invalid."""
    check_names(options, OPTIONS)
    for name, value in options.items():
        _check_prerequisites(OPTIONS[name], options)
        _check_value(OPTIONS[name], value)

    if options.get("real_brokers"):
        _check_real_brokers(options)
    elif "real_broker_property" in options:
        raise OptionError("--real-broker-property requires --real-brokers")
    elif options.get("proxy_brokers"):
        raise OptionError("--proxy-brokers requires --real-brokers")


def _check_prerequisites(option: Option, options: Mapping[str, Any]) -> None:
    """Raise ``OptionError`` if the option cannot be used together with ``options``, or needs one that is missing."""
    if option.scope is Scope.NODE and "nodes" in options:
        raise OptionError(f"{option.flag}: with --nodes, set it for each node, as in 3000=4.2/patched")
    if option.name == "schemas" and "from_" not in options and "from_controller" not in options:
        raise OptionError("--schemas needs --from or --from-controller")
    if option.name in CLIENT_OPTIONS and "from_controller" not in options:
        raise OptionError(f"{option.flag} requires --from-controller")
    if option.scope is Scope.STORAGE and option.type is NUMBER and "data_dir" not in options:
        raise OptionError(f"{option.flag} requires --data-dir")


def _check_value(option: Option, value: Any) -> None:
    invalid_type = option.type.find_invalid_type(value)
    if invalid_type is not None:
        # The message names only the type, because the value may be a secret.
        raise OptionError(f"{option.flag}: must be of type {option.type.annotation}, not {invalid_type.__name__}")
    if option.type is PATH and not _is_valid_path(value):
        raise OptionError(f"{option.flag}: expected a path without NUL or invalid Unicode")
    # A time is converted to seconds, as a float.
    if option.type is NUMBER and abs(value) > sys.float_info.max:
        raise OptionError(f"{option.flag}: the number is out of range")
    if option.lowest is not None and value < option.lowest:
        raise OptionError(f"{option.flag}: expected at least {option.lowest}, got {value}")
    if option.choices and value not in option.choices:
        raise OptionError(f"{option.flag}: must be {' or '.join(option.choices)}")


def _is_valid_path(path: str | PathLike[str]) -> bool:
    """Return whether the operating system can be asked for this path."""
    try:
        return b"\0" not in fsencode(path)
    except UnicodeEncodeError:
        return False


def _check_real_brokers(options: Mapping[str, Any]) -> None:
    if options["real_brokers"] > MAX_REAL_NODES:
        raise OptionError(f"--real-brokers: expected at most {MAX_REAL_NODES}, got {options['real_brokers']}")
    if options.get("proxy_brokers") and "api_versions" in options:
        raise OptionError(
            "--api-versions cannot be used with --proxy-brokers, since real brokers serve their own versions; edit "
            "their ApiVersions response with a fault instead"
        )
    if options.get("static_configs"):
        raise OptionError("--real-brokers cannot be used with --static-configs, whose records they cannot read")
    for name in options:
        if OPTIONS[name].scope is Scope.STORAGE:
            raise OptionError(
                f"--real-brokers cannot be used with {flag(name)}, since they always start empty; join brokers that "
                "keep their data with real-kafka"
            )


def check_names(options: Iterable[str], known: Iterable[str]) -> None:
    """Raise ``UnknownOptionError``, with a suggestion, if a name in ``options`` is not among the ``known`` ones."""
    unknown_names = [name for name in options if name not in known]
    if not unknown_names:
        return

    # A name may be a valid option in the spelling of the command line or of a Kafka property.
    for name in unknown_names:
        name_as_flag = flag(name.lstrip("-").replace(".", "_"))
        for keyword in known:
            if flag(keyword) == name_as_flag:
                raise UnknownOptionError(f"unknown option {name!r}; here {name_as_flag} is spelled {keyword!r}")
    raise UnknownOptionError(f"unknown option {unknown_names[0]!r}{suggest_name(unknown_names[0], known)}")


def suggest_name(given: object, known: Iterable[str]) -> str:
    """Return a suffix for an error message that suggests the ``known`` name closest to ``given``, if any is close."""
    from difflib import get_close_matches

    def normalize(name: str) -> str:
        return name.lower().replace("_", "")

    names_by_normal_form = {normalize(name): name for name in known}
    matches = get_close_matches(normalize(str(given)), names_by_normal_form, n=1, cutoff=0.6)
    if not matches:
        return ""
    return f" (did you mean {names_by_normal_form[matches[0]]}?)"
