"""Every option of a mock: the one place that has its name, type, help, default and scope.

From here come the command line of ``mock-controller``, what `mockcontroller.running` and `running_cluster` take, and
what ``--nodes`` may say of a single node.  ``make generate`` writes the types for checkers (``typed.py``) and the page
``docs/options.md`` from it.

To add an option, write its entry here, run ``make generate``, and act on it in one place.  CONTRIBUTING.md says where
its value is found.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Mapping
from os import PathLike
from typing import Any, Literal, NamedTuple

MIB = 1024 * 1024


class Scope(enum.Enum):
    """What an option is about, and so where it may be given."""

    PROCESS = "process"
    """The process of the command: its log, its end and who controls it. A program that runs a mock has its own."""
    SERVER = "server"
    """Where it listens and what it puts up with; with several nodes the same for each."""
    NODE = "node"
    """Which node it is.  With ``--nodes`` each node says its own there, so the option is refused."""
    CLUSTER = "cluster"
    """What all nodes have in common, or each node has unless its entry in ``--nodes`` says otherwise."""
    STORAGE = "storage"
    """The log on a disk.  The numbers among them need a ``--data-dir``."""


class Type(NamedTuple):
    """``annotation`` tells checkers what a value is in a program, ``form`` how it is written on a command line.

    Values of another type than ``only`` are refused, and of a list all that has another item than ``items``. Without
    these, whatever reads the option looks for itself.
    """

    annotation: str
    form: Literal["text", "number", "list", "repeated", "switch", "yes or no"] = "text"
    only: type | tuple[type, ...] | None = None
    items: tuple[type, ...] = ()

    def misfit(self, value: object) -> type | None:
        """The type of the value, or of an item in it, if that is a wrong one. A truth value is no number here."""
        if self.items and isinstance(value, list | tuple):
            return next((type(element) for element in value if not isinstance(element, self.items)), None)
        fits = self.only is None or (isinstance(value, self.only) and isinstance(value, bool) == (self.only is bool))
        return None if fits else type(value)


TEXT = Type("str", only=str)
NUMBER = Type("int", "number", int)
NUMBER_OR_TEXT = Type("int | str")
IDS = Type("str | Iterable[int]", "list", Iterable, (int, str))
TEXTS = Type("str | Iterable[str]", "list", Iterable, (str,))
REPEATED = Type("str | Iterable[str]", "repeated", Iterable, (str,))
FAULTS = Type("str | Mapping[str, object] | Iterable[str | Mapping[str, object]]", "repeated", Iterable, (str, Mapping))
PATH = Type("str | PathLike[str]", only=(str, PathLike))
RELEASE = Type("str", only=(str, float))
"""In TOML, JSON and YAML, an unquoted 4.2 is a number."""
SWITCH = Type("bool", "switch", bool)
YES_OR_NO = Type("bool", "yes or no", bool)
"""With a second form on the command line that says no: ``--no-escalate``."""
ON_OR_OFF = Type("str | bool")


class Option(NamedTuple):
    """One option.

    * ``name`` is that in a program; ``metavar`` and ``help`` are for people.
    * ``default`` is the value without the option.  Where that depends on something it is ``None``, and ``otherwise``
      says what happens.
    * ``lowest`` is the lowest number allowed, ``choices`` are the only texts.
    * ``in_nodes``: an entry of ``--nodes`` may say it for its node.  ``of_patched``: vanilla nodes have no such thing.
    """

    name: str
    metavar: str
    help: str
    type: Type = TEXT
    scope: Scope = Scope.CLUSTER
    default: Any = None
    otherwise: str = ""
    choices: tuple[str, ...] = ()
    lowest: int | None = None
    in_nodes: bool = False
    of_patched: bool = False

    @property
    def flag(self) -> str:
        """The name on the command line: ``--metadata-version``."""
        return flag(self.name)

    @property
    def default_text(self) -> str:
        """What happens without it, for people."""
        return self.otherwise or ("off" if self.type is SWITCH else str(self.default))


def flag(name: str) -> str:
    """The name on the command line of what has this one in a program: ``from_`` is ``--from``."""
    return "--" + name.rstrip("_").replace("_", "-")


S, N, D = Scope.SERVER, Scope.NODE, Scope.STORAGE

GROUPS: Mapping[str, tuple[Option, ...]] = {
    "where it listens": (
        Option(
            "listen", "HOST:PORT",
            "address of the controller listener; port 0 is any free one, an IPv6 host is written [::1]",
            scope=S, default="127.0.0.1:9093",
        ),
        Option(
            "advertise", "HOST:PORT",
            "address that clients are told, since they connect to it next; port 0 is the one listened on, and with "
            "--nodes the only one possible",
            scope=S, otherwise="the address listened on",
        ),
        Option(
            "broker_listen", "HOST:PORT",
            "address of a broker's listener over the same state, for clients that can't talk to a controller; with "
            "--nodes each node has one",
            scope=S, otherwise="no such listener",
        ),
        Option(
            "broker_advertise", "HOST:PORT",
            "as --advertise, for --broker-listen",
            scope=S, otherwise="the address listened on",
        ),
    ),
    "how clients get in": (
        Option(
            "config", "FILE",
            "a node's server.properties, for its listeners and their security: listeners, advertised.listeners, "
            "controller.listener.names, listener.security.protocol.map, ssl.*, sasl.*, listener.name.*, "
            "connections.max.reauth.ms; nothing else in it counts, least of all log.dirs; --listen and --broker-listen "
            "go before the addresses of the first listeners",
            PATH, scope=S, otherwise="none",
        ),
        Option(
            "override", "NAME=VALUE",
            "a setting that goes before --config's; may be repeated",
            REPEATED, scope=S, otherwise="none",
        ),
        Option(
            "tls", "auto",
            "auto: listeners that no setting says more of have TLS, with a certificate that is made on the spot; the "
            "ready line has ca_file, the certificate to trust (PEM), and client_properties, a file that Kafka's tools "
            "take",
            scope=S, otherwise="plain text", choices=("auto",),
        ),
        Option(
            "tls_dir", "DIR",
            "keep the files of --tls auto there, so that clients trust the next mock too",
            PATH, scope=S, otherwise="they go with the mock",
        ),
        Option(
            "sasl_user", "NAME=PASSWORD",
            "have clients log in, by PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, and let this user in; may be repeated; "
            "client_properties logs in as the first one",
            REPEATED, scope=S, otherwise="everybody may come in",
        ),
    ),
    "which node it is": (
        Option(
            "node_id", "ID",
            "id of the node that it plays",
            NUMBER_OR_TEXT, scope=N, default=3000,
        ),
        Option(
            "cluster_id", "TEXT",
            "id of the cluster",
            otherwise="a new one for each start",
        ),
        Option(
            "release", "RELEASE",
            "release of Kafka that it plays: 4.0, 4.1, 4.2, 4.3 or 4.4",
            RELEASE, scope=N, default="4.4",
        ),
        Option(
            "nodes", "ID=RELEASE[/BEHAVIOUR],...",
            "play several nodes of one quorum, as 3000=4.2/patched,3001=4.2/vanilla, instead of the one that "
            "--node-id, --release and --behaviour name; the first voter leads; --listen is for the first node, the "
            "others take the next free ports (each any free one where it is 0); settings of its own follow a node, "
            "lists with a plus: /static-voters=3000+3001/guards=static+live/encoding=A/escalate=off",
            TEXTS, otherwise="one node",
        ),
        Option(
            "metadata_version", "VERSION",
            "finalized metadata.version, as a level (15), a name (3.7-IV0) or a release (3.7)",
            NUMBER_OR_TEXT, otherwise="the latest of the release, with --nodes that of the oldest one",
        ),
        Option(
            "register", "ID=RELEASE[@HOST:PORT]",
            "start with a registration that a controller of that release (3.7 to 4.4) left behind, at 127.0.0.1:1 "
            "unless an address is given; may be repeated; refused below metadata.version 15, which has none",
            REPEATED, otherwise="none",
        ),
    ),
    "what has happened": (
        Option(
            "scenario", "NAME|FILE",
            "start in a situation that operators meet, as stale-controllers or lost-majority (docs/scenarios has all), "
            "or by a TOML file with options; options beside it count more",
            scope=S, otherwise="a healthy cluster",
        ),
    ),
    "the quorum": (
        Option(
            "quorum", "dynamic|static",
            "dynamic: kraft.version 1, the voters are in the log; static: kraft.version 0, they are "
            "controller.quorum.voters",
            default="dynamic",
        ),
        Option(
            "voters", "ID,...",
            "voter set at the start",
            IDS, otherwise="the node itself, or all of --nodes",
        ),
        Option(
            "absent_voters", "up|down",
            "what voters that are named but never started count as; up: they acknowledge every record; down: they are "
            "dead, and where that leaves no majority of the voters nobody leads, and writes get NOT_CONTROLLER (41)",
            default="up",
        ),
        Option(
            "killed", "ID,...",
            "of --nodes: those that crash once all have registered; a program can start them again",
            IDS, scope=S, otherwise="none",
        ),
        Option(
            "static_voters", "ID,...",
            "this node's own controller.quorum.voters: in a static quorum the voter set, in a dynamic one it may "
            "differ from that",
            IDS,
            otherwise="in a static quorum --voters, or what the last election in a log named; none in a dynamic one",
            in_nodes=True,
        ),
        Option(
            "controller_quorum_fetch_timeout_ms", "N",
            "so long the other voters go on naming a leader that was killed; then they elect another one",
            NUMBER, default=2_000, lowest=1,
        ),
    ),
    "the log on a disk": (
        Option(
            "data_dir", "DIR",
            "keep the log there, in Kafka's own form, and answer only what is on the disk; a second start goes on "
            "with it, under the ids that its meta.properties says, and options that say how a log begins are then not "
            "looked at",
            PATH, scope=D, otherwise="in memory",
        ),
        Option(
            "from_", "DIR",
            "start with a copy of a cluster's metadata, in memory or in a new --data-dir. DIR is the log directory "
            "of a controller or broker of 3.3 to 4.4, running or not, its parent, a tar or zip archive of it, or a "
            "single snapshot; it is only read. Cluster id, features and a dynamic quorum's voters are the cluster's; "
            "without --node-id it is the node whose folder it is, if a voter, else the last leader; with one that no "
            "node of the cluster has, it takes the place of all voters; without --release the newest that can run what "
            "is finalized; without --static-voters a static quorum's voters are those that its last election named",
            PATH, scope=D, otherwise="an empty log",
        ),
        Option(
            "from_controller", "HOST:PORT,...",
            "as --from, with the metadata of a running cluster, which is read over the wire from its leader; these are "
            "controllers to ask first, and the right that it takes is CLUSTER_ACTION; below metadata.version 3.7-IV0 "
            "controllers don't tell the cluster id, so give --cluster-id",
            scope=D, otherwise="an empty log",
        ),
        Option(
            "metadata_log_segment_bytes", "N",
            "a new segment is begun before one grows beyond",
            NUMBER, scope=D, default=1024 * MIB, lowest=1024,
        ),
        Option(
            "metadata_log_max_record_bytes_between_snapshots", "N",
            "a snapshot is written after so much of the log",
            NUMBER, scope=D, default=20 * MIB, lowest=1,
        ),
        Option(
            "metadata_log_max_snapshot_interval_ms", "N",
            "a snapshot is written after so long, if anything came; 0 is never",
            NUMBER, scope=D, default=3_600_000, lowest=0,
        ),
        Option(
            "metadata_max_retention_bytes", "N",
            "most that snapshots and log may have; beyond it the oldest snapshot but the last goes, and the log before "
            "the next",
            NUMBER, scope=D, default=104_857_600, lowest=1,
        ),
    ),
    "brokers and their partitions": (
        Option(
            "broker_session_timeout_ms", "N",
            "a broker that is not heard of for so long is fenced; brokers send a heartbeat every 2 s",
            NUMBER, default=9_000, lowest=1,
        ),
        Option(
            "auto_leader_rebalance_enable", "",
            "give leadership back to the first replica of a partition once that is in sync again",
            YES_OR_NO, default=True, otherwise="on",
        ),
        Option(
            "leader_imbalance_check_interval_seconds", "N",
            "how often it is given back",
            NUMBER, default=300, lowest=1,
        ),
        Option(
            "unclean_leader_election_interval_ms", "N",
            "how often a leader that is not in sync is elected for partitions without one, if their topic has "
            "unclean.leader.election.enable",
            NUMBER, default=300_000, lowest=1,
        ),
        Option(
            "num_partitions", "N",
            "partitions of a new topic that names no number",
            NUMBER, default=1, lowest=1,
        ),
        Option(
            "default_replication_factor", "N",
            "replicas of a new topic that names no number",
            NUMBER, default=1, lowest=1,
        ),
    ),
    "how it retires controllers (api key 94)": (
        Option(
            "behaviour", "patched|vanilla",
            "patched: with the decommission patch, which works from metadata.version 15 on; vanilla: as the release "
            "was published",
            scope=N, default="patched",
        ),
        Option(
            "encoding", "A+G|A",
            "A: mark the registration; A+G: and give it permissive ranges, for unpatched nodes",
            otherwise="A+G", in_nodes=True, of_patched=True,
        ),
        Option(
            "guards", "static,live|none",
            "static: refuse ids of this node's controller.quorum.voters; live: refuse voters; none: refuse neither, "
            "as Kafka 4.4",
            TEXTS, otherwise="static,live", in_nodes=True, of_patched=True,
        ),
        Option(
            "escalate", "",
            "from metadata.version 33 on delete the registration instead of marking it",
            YES_OR_NO, otherwise="on where the release knows that version", in_nodes=True, of_patched=True,
        ),
    ),
    "who may do what": (
        Option(
            "authorizer", "none|standard",
            "none: everybody may do everything, and there are no ACLs; standard: Kafka's StandardAuthorizer, by the "
            "ACLs of the metadata log; on PLAINTEXT every client is User:ANONYMOUS, who may do nothing then until an "
            "ACL says so",
            default="none",
        ),
        Option(
            "super_users", "PRINCIPAL;...",
            "who may do everything, as super.users: User:alice;User:bob",
            TEXTS, otherwise="nobody",
        ),
        Option(
            "allow_everyone_if_no_acl_found", "",
            "as allow.everyone.if.no.acl.found: what no ACL is about is open to all",
            SWITCH,
        ),
    ),
    "configs and topics": (
        Option(
            "static_configs", "",
            "take BrokerRegistration up to version 6, by which a broker tells its static configs (draft KIP), and "
            "keep them in RegisterBrokerRecord 5 from metadata.version 30 (4.3-IV0) on; no release of Kafka reads "
            "such a record: a real controller or broker that is given this log stops with an error",
            SWITCH, otherwise="version 4, as Kafka 4.4",
        ),
        Option(
            "overlay", "FOLDER|JAR",
            "take messages that Kafka doesn't have yet, as a proposal defines them: clients see the versions of its "
            "requests, and what no handler knows is left out, or answered with defaults",
            PATH, otherwise="Kafka's own messages",
        ),
        Option(
            "config_validation", "on|off",
            "on: values of broker and topic configs are checked when they are altered, and all of them when "
            "metadata.version changes, by Kafka's rules and the constraints of that level; off: as Kafka 4.4, which "
            "checks those of topics alone",
            ON_OR_OFF, otherwise="off, on with --config-constraints",
        ),
        Option(
            "config_constraints", "FILE",
            "what values configs may have from which metadata.version on, in TOML or Python",
            PATH, otherwise="no more than Kafka's own rules",
        ),
        Option(
            "topic", "NAME[:PARTITIONS]",
            "start with that topic, to have configs on, unless the log has it; may be repeated; its partitions (1 "
            "unless said) have no replicas, as there are no brokers yet",
            REPEATED, otherwise="none",
        ),
    ),
    "faults": (
        Option(
            "fault", "'API WORD=VALUE ...'",
            "have requests meet a fault, as 'UnregisterController error=NOT_CONTROLLER times=2'; may be repeated; "
            "docs/faults.md has its words, and --help too",
            FAULTS, scope=S, otherwise="none",
        ),
    ),
    "limits": (
        Option(
            "max_frame_bytes", "N",
            "largest request, as socket.request.max.bytes",
            NUMBER, scope=S, default=104_857_600,
        ),
        Option(
            "max_connections", "N",
            "connections open at once; one more is closed",
            NUMBER, scope=S, default=2_000,
        ),
        Option(
            "idle_timeout_ms", "N",
            "as connections.max.idle.ms",
            NUMBER, scope=S, default=600_000,
        ),
    ),
    "control": (
        Option(
            "control", "HOST:PORT",
            "address of a port that programs in any language control the mock by, with HTTP and JSON; port 0 is any "
            "free one, and the ready line has its URL",
            scope=Scope.PROCESS, otherwise="no such port",
        ),
        Option(
            "control_token", "TEXT",
            "what those who use --control have to know; needed where that isn't a loopback address",
            scope=Scope.PROCESS, otherwise="none",
        ),
        Option(
            "max_request_history", "N",
            "requests that the control port keeps per cluster, 0 for all; offsets stay absolute after eviction",
            NUMBER, scope=Scope.PROCESS, default=10_000, lowest=0,
        ),
        Option(
            "end_with_stdin", "",
            "end when stdin is closed, so that no mock is left over when the program is gone that started it",
            SWITCH, scope=Scope.PROCESS, default=False,
        ),
    ),
    "log and repetition": (
        Option(
            "log_format", "text|json",
            "form of the log on stderr",
            scope=Scope.PROCESS, default="text", choices=("text", "json"),
        ),
        Option(
            "log_level", "debug|info|warning|error",
            "requests are lines of level info",
            scope=Scope.PROCESS, default="info", choices=("debug", "info", "warning", "error"),
        ),
        Option(
            "seed", "N",
            "makes what is random the same at each start: the cluster id, incarnation ids",
            NUMBER, scope=S, otherwise="another at each start",
        ),
    ),
}  # fmt: skip
"""By the headings of the help."""

CONTROLLER_SETTINGS = (
    "controller_quorum_fetch_timeout_ms",
    *(option.name for option in GROUPS["brokers and their partitions"]),
)
"""Options that are settings of a real controller too. There they have the same names, with dots."""

OPTIONS: Mapping[str, Option] = {option.name: option for group in GROUPS.values() for option in group}
"""By the names in a program."""


class OptionError(ValueError):
    """Options that make no mock; the text is one line that names the option."""


class UnknownOptionError(OptionError, TypeError):
    """There is no option of that name; a TypeError too, as for any function."""


def default_of(name: str) -> Any:
    """The value without the option, where that is always the same."""
    return OPTIONS[name].default


OF_ONE_NODE = frozenset(
    name for name, option in OPTIONS.items() if option.scope in (Scope.NODE, Scope.CLUSTER) and name != "nodes"
)
"""What says how a single node is."""


def node_values(said: Mapping[str, Any]) -> dict[str, Any]:
    """Every option of a single node: what was said, and the defaults of the others."""
    check_names(said, OF_ONE_NODE)
    return {name: default_of(name) for name in OF_ONE_NODE} | {
        name: value for name, value in said.items() if value is not None
    }


def check(said: Mapping[str, Any]) -> None:
    """``OptionError`` for an option that is unknown, that is out of its scope and so without effect, or that has a
    value which can't be.
    """
    check_names(said, OPTIONS)
    for name, value in said.items():
        option = OPTIONS[name]
        if option.scope is Scope.NODE and "nodes" in said:
            raise OptionError(f"{option.flag}: with --nodes each node says its own, as 3000=4.2/patched")
        if option.scope is Scope.STORAGE and option.type is NUMBER and "data_dir" not in said:
            raise OptionError(f"{option.flag}: without --data-dir there is no log on a disk that it could be about")
        misfit = option.type.misfit(value)
        if misfit is not None:
            # The value itself may be a secret.
            raise OptionError(f"{option.flag}: must be of type {option.type.annotation}, not {misfit.__name__}")
        if option.lowest is not None and value < option.lowest:
            raise OptionError(f"{option.flag}: at least {option.lowest}, not {value}")
        if option.choices and value not in option.choices:
            raise OptionError(f"{option.flag}: must be {' or '.join(option.choices)}")


def check_names(said: Iterable[str], known: Iterable[str]) -> None:
    """``UnknownOptionError``, with the nearest right name, where one isn't known."""
    unknown = [name for name in said if name not in known]
    for name in unknown:
        meant = next((option for option in known if flag(option) == flag(name.lstrip("-").replace(".", "_"))), None)
        if meant is not None:
            raise UnknownOptionError(f"unknown option {name!r}; here {flag(meant)} is spelled {meant!r}")
    if unknown:
        from kafkaproto.tools.arguments import unrecognized

        words = ["--" + candidate.replace("_", "-") for candidate in unknown]
        raise UnknownOptionError(unrecognized(words, [flag(candidate) for candidate in known]))
