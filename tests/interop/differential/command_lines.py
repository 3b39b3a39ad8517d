"""Generates command lines for kafka-features, kafka-cluster, kafka-metadata-quorum, kafka-storage and kafka-configs.

Value lists mix valid and invalid values, and repeat the more likely ones. Abbreviations such as ``--dry`` are
deliberate, since Kafka's tools accept prefixes. A line is drawn as a list of options, each with its value, so that a
mutation can apply to a whole option. In the templates, ``|`` separates those options.

`tool_side.py` sets up the cluster and the files that the lines refer to. It replaces ``{controller}``, ``{broker}`` and
``{dir}`` with each side's addresses and directory.
"""

import shlex
from itertools import chain, cycle, islice
from typing import NamedTuple

LIVE_NODE_ID = 1
"""The cluster's only node, which is both a broker and a controller."""
UNKNOWN_NODE_ID = 5
STALE_IDS = range(9000, 9010)
"""The controllers that are registered but not running."""
DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
"""An arbitrary UUID, which also serves as a cluster id."""

RELEASES = ("3.9", "4.0", "4.0-IV1", "4.1.2", "4.2", "4.3", "4.4", "4.4", "4.4-IV2", "9.9", "x")
FEATURES = ("group.version", "transaction.version", "share.version", "streams.version", "kraft.version", "nosuch")
QUOTAS = (
    "producer_byte_rate=1024", "consumer_byte_rate=1e9", "request_percentage=0.5", "controller_mutation_rate=99.5",
    "producer_byte_rate=2048", "producer_byte_rate=1.5", "consumer_byte_rate=x",
)  # fmt: skip
SCRAM = (
    "SCRAM-SHA-256=[password=a=b]", "SCRAM-SHA-512=[iterations=8192,password=x]", "SCRAM-SHA-512=[password=]",
    "SCRAM-SHA-256=[iterations=1,password=x]", "SCRAM-SHA-256=x",
)  # fmt: skip
CREDENTIALS = (
    "name=a,password=b,salt=YQ==", 'name="a b",password="c=d",salt="YWI",iterations=8192', "name=a", "password=b",
    "name=a,salt=YQ==,saltedpassword=YWJj", "name=a,saltedpassword=YWJj", "name=a,password=b,iterations=99999",
    "name=a,password=b,x=y", "name=a,password=b,salt=*", "name=a,password=b,salt=YQ==,", "name=a,password=,salt=YQ==",
    "name=a,password=b,salt=YQ==,saltedpassword=YWJj", "name=a, password=b", "name=a,name=b,password=b,salt=YQ==",
)  # fmt: skip
"""The fields of kafka-storage's --add-scram."""
MUTATIONS = ["drop", "repeat", "repeat", "add unknown", "join with =", "join with ="] + ["none"] * 10


class EntityPool(NamedTuple):
    """The candidates for one entity type of kafka-configs."""

    names: tuple[str | None, ...]
    """As in the protocol, a null name selects the default entity."""
    configs: tuple[str, ...]


ENTITIES = {
    "topic": EntityPool(
        names=("t", "t", "-t", "nosuch", "a b"),
        configs=("retention.ms=1000", "retention.bytes = 5", "cleanup.policy=[compact,delete]", "segment.ms=x", "a=1"),
    ),
    "broker": EntityPool(
        names=(str(LIVE_NODE_ID), str(LIVE_NODE_ID), None, "x"),
        configs=("log.retention.ms=9000000", "message.max.bytes=[ 99999 ]", "node.id=2", "a b=1"),
    ),
    "group": EntityPool(
        names=("g", "g  h"), configs=("consumer.session.timeout.ms=50000", "consumer.heartbeat.interval.ms=6000", "a=1")
    ),
    "client-metrics": EntityPool(
        names=("m", "n"), configs=("interval.ms=5000", "metrics=[a  b,c]", "match=[client_id=x]", "metrics=")
    ),
    "user": EntityPool(names=("alice", "alice", "CN=a,O=ü", None), configs=QUOTAS + SCRAM),
    "client": EntityPool(names=("app", "app", None), configs=QUOTAS),
    "ip": EntityPool(
        names=("127.0.0.9", None),
        configs=("connection_creation_rate=1000", "connection_creation_rate=0.5", "producer_byte_rate=1024"),
    ),
}


def draw_command_lines(rng, count):
    """Yield command lines, each as a list of the tool's name and its arguments."""
    rotation = (
        ("kafka-features", _draw_features),
        ("kafka-cluster", _draw_cluster),
        ("kafka-metadata-quorum", _draw_metadata_quorum),
        ("kafka-storage", _draw_storage),
        ("kafka-configs", _draw_configs),
        ("kafka-configs", _draw_configs),
        ("kafka-configs", _draw_configs),
    )
    for tool, draw_options in islice(cycle(rotation), count):
        options = draw_options(rng)
        _mutate(rng, options)
        yield [tool, *chain.from_iterable(options)]


def _draw_bootstrap(rng, routes=("controller", "broker")):
    route = rng.choice(routes)
    scheme = rng.choice(("", "", "", "SASL_SSL://", "PLAINTEXT://"))
    option = "--bootstrap-server" if route == "broker" else "--bootstrap-controller"
    return [option, scheme + "{" + route + "}"]


def _split_options(text):
    return [shlex.split(part) for part in text.split("|")]


def _draw_feature_option(rng):
    feature = rng.choice(FEATURES)
    level = rng.choice((0, 0, 1, 1, 1, 2, "x"))
    return f"--feature {feature}={level}"


def _draw_cluster(rng):
    broker_id = rng.choice((UNKNOWN_NODE_ID, "x", 2**31))
    commands = [
        "cluster-id",
        "list-endpoints",
        "list-endpoints|--include-fenced-brokers",
        "cluster",
        f"unreg|--id {UNKNOWN_NODE_ID}",
        f"unregister|--id {broker_id}",
        "api-versions",
    ]
    for flag in ("--id", "-i", "--i"):
        controller_id = rng.choice((*STALE_IDS, LIVE_NODE_ID, UNKNOWN_NODE_ID))
        commands.append(f"unregister-controller|{flag} {controller_id}")
    command = rng.choice(commands)
    routes = ["broker"] if command == "api-versions" else ["controller", "broker"]
    return [*_split_options(command), _draw_bootstrap(rng, routes)]


def _draw_features(rng):
    release = f"--release-version {rng.choice(RELEASES)}"
    change = rng.choice(
        (
            release,
            _draw_feature_option(rng),
            f"{_draw_feature_option(rng)}|{_draw_feature_option(rng)}",
            "--metadata 4.3",
        )
    )
    flag = rng.choice(("", "", "", "|--dry-run", "|--dry", "|--unsafe"))
    command = rng.choice(
        (
            "describe",
            f"describe|--node-id {rng.choice((LIVE_NODE_ID, -1, 'x'))}",
            f"upgrade|{change}{flag}",
            f"upgrade|{release}",
            f"downgrade|{change}{flag}",
            f"disable|--feature {rng.choice(FEATURES)}{flag}",
            f"version-mapping|{release}",
            f"feature-dependencies|{_draw_feature_option(rng)}",
            f"up|{release}|{_draw_feature_option(rng)}",
        )
    )
    return [_draw_bootstrap(rng), *_split_options(command)]


def _draw_metadata_quorum(rng):
    voter_id = rng.choice((LIVE_NODE_ID, UNKNOWN_NODE_ID, STALE_IDS[0], -1))
    directory_id = rng.choice((DIRECTORY_ID, DIRECTORY_ID, "x"))
    removal = f"remove-controller|-i {voter_id}|-d {directory_id}"
    config_file = rng.choice(("voter", "voter", "lacks-listener", "nosuch"))
    config_option = f"--command-config {{dir}}/{config_file}"
    command = rng.choice(
        (
            "describe|--status",
            "describe|--replication",
            "desc|--repl|--human-readable",
            "describe|--status|--human",
            removal,
            f"{removal}|--dry-run",
            f"{removal}|--unregister",
            f"{removal}|--unregister|--dry",
            f"{config_option}|add-controller",
            f"{config_option}|add|--dry-run",
        )
    )
    return [_draw_bootstrap(rng), *_split_options(command)]


def _draw_entity_options(rng, entity_type, *, use_shorthand, needs_name):
    name = rng.choice(ENTITIES[entity_type].names)
    is_default = name is None
    if use_shorthand:
        option = [f"--{entity_type}-defaults"] if is_default else [f"--{entity_type}", name]
        return [option]
    plural = entity_type.removesuffix("s") + "s"
    options = [["--entity-type", plural]]
    if needs_name or rng.random() < 0.5:
        options.append(["--entity-default"] if is_default else ["--entity-name", name])
    return options


def _draw_configs(rng):
    single_types = [[entity_type] for entity_type in ENTITIES]
    entity_types = rng.choice([*single_types, ["user"], ["user", "client"], ["client", "user"]])
    alter = rng.random() < 0.65
    use_shorthand = rng.random() < 0.5
    route = "controller" if alter and rng.random() < 0.15 else "broker"
    action = "--alter" if alter else "--describe"
    options = [_draw_bootstrap(rng, routes=[route]), [action]]
    for entity_type in entity_types:
        options += _draw_entity_options(rng, entity_type, use_shorthand=use_shorthand, needs_name=alter)
    pool = ENTITIES[entity_types[0]]
    configs = rng.sample(pool.configs, k=rng.choice((1, 1, 2)))
    if alter:
        options += _draw_config_changes(rng, configs)
    return options


def _draw_config_changes(rng, configs):
    """Draw the options that add these ``name=value`` entries, or that delete their names."""
    if rng.random() < 0.7:
        trailing_comma = rng.choice(("", "", ","))
        return [["--add-config", ",".join(configs) + trailing_comma]]
    names = [config.partition("=")[0] for config in configs]
    return [["--delete-config", name] for name in names]


def _draw_storage(rng):
    commands = [_draw_format_command(rng)] * 8 + ["info|-c {dir}/node", "version-mapping|-r 4.1", "@{dir}/nosuch"]
    return _split_options(rng.choice(commands))


def _draw_format_command(rng):
    config_file = rng.choice(("node", "node", "any-address", "failed-disk"))
    mechanism = rng.choice(("SCRAM-SHA-256", "SCRAM-SHA-512", "SCRAM-SHA-512", "SCRAM-SHA-1"))
    scram = f"--add-scram '{mechanism}=[{rng.choice(CREDENTIALS)}]'"
    extra_options = (
        scram,
        scram,
        f"{scram}|-r 3.4",  # a --release-version without SCRAM support
        f"-r {rng.choice(RELEASES)}",
        _draw_feature_option(rng),
        "-g",  # --ignore-formatted
    )
    quorum_options = (
        "-s",  # --standalone
        "--stand",
        "-N",  # --no-initial-controllers
        f"-I {LIVE_NODE_ID}@127.0.0.1:1:{DIRECTORY_ID}",  # --initial-controllers
        "@{dir}/arguments",  # options from a file
    )
    extra = rng.choice(extra_options)
    quorum = rng.choice(quorum_options)
    return f"format|--config {{dir}}/{config_file}|--cluster-id {DIRECTORY_ID}|{quorum}|{extra}"


def _mutate(rng, options):
    """Sometimes drop, repeat or add an option, or write one as ``--name=value``."""
    index = rng.randrange(len(options))
    match rng.choice(MUTATIONS):
        case "drop":
            del options[index]
        case "repeat":
            options.insert(index, options[index])
        case "add unknown":
            options.append(["--nosuch"])
        case "join with =" if options[index][0].startswith("--"):
            options[index] = ["=".join(options[index])]
