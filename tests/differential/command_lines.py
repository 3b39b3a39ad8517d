"""Generates valid and invalid command lines for the five tools.

``{controller}``, ``{broker}`` and ``{dir}`` stand for the addresses and the directory of each side.
"""

import shlex
from itertools import chain, cycle, islice

DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
STALE_IDS = range(9000, 9010)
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
# For each entity type: its names, where "" is the default entity, and its config entries.
ENTITIES = {
    "topic": (("t", "t", "-t", "nosuch", "a b"),
              ("retention.ms=1000", "retention.bytes = 5", "cleanup.policy=[compact,delete]", "segment.ms=x", "a=1")),
    "broker": (("1", "1", "", "x"), ("log.retention.ms=9000000", "message.max.bytes=[ 99999 ]", "node.id=2", "a b=1")),
    "group": (("g", "g  h"), ("consumer.session.timeout.ms=50000", "consumer.heartbeat.interval.ms=6000", "a=1")),
    "client-metrics": (("m", "n"), ("interval.ms=5000", "metrics=[a  b,c]", "match=[client_id=x]", "metrics=")),
    "user": (("alice", "alice", "CN=a,O=ü", ""), QUOTAS + SCRAM),
    "client": (("app", "app", ""), QUOTAS),
    "ip": (("127.0.0.9", ""), ("connection_creation_rate=1000", "connection_creation_rate=0.5", QUOTAS[0])),
}  # fmt: skip
CREDENTIALS = (
    "name=a,password=b,salt=YQ==", 'name="a b",password="c=d",salt="YWI",iterations=8192', "name=a", "password=b",
    "name=a,salt=YQ==,saltedpassword=YWJj", "name=a,saltedpassword=YWJj", "name=a,password=b,iterations=99999",
    "name=a,password=b,x=y", "name=a,password=b,salt=*", "name=a,password=b,salt=YQ==,", "name=a,password=,salt=YQ==",
    "name=a,password=b,salt=YQ==,saltedpassword=YWJj", "name=a, password=b", "name=a,name=b,password=b,salt=YQ==",
)  # fmt: skip


def _draw_bootstrap(rng, routes=("controller", "broker")):
    route = rng.choice(routes)
    scheme = rng.choice(("", "", "", "SASL_SSL://", "PLAINTEXT://"))
    option = "--bootstrap-server" if route == "broker" else "--bootstrap-controller"
    return [option, scheme + "{" + route + "}"]


def _split_options(text):
    """Split at ``|`` into options with their values, so that a mutation can apply to a whole option."""
    return [shlex.split(part) for part in text.split("|")]


def _draw_feature_option(rng):
    return f"--feature {rng.choice(FEATURES)}={rng.choice('001112x')}"


def _draw_cluster(rng):
    commands = ["cluster-id", "list-endpoints", "list-endpoints|--include-fenced-brokers", "cluster", "unreg|--id 5"]
    broker_id = rng.choice((5, "x", 2**31))
    commands += [f"unregister|--id {broker_id}", "api-versions"]
    for flag in ("--id", "-i", "--i"):
        controller_id = rng.choice((*STALE_IDS, 1, 5))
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
            f"describe|--node-id {rng.choice((1, -1, 'x'))}",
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
    voter = f"-i {rng.choice((1, 5, 9000, -1))}|-d {rng.choice((DIRECTORY_ID, DIRECTORY_ID, 'x'))}"
    config_option = f"--command-config {{dir}}/{rng.choice(('voter', 'voter', 'lacks-listener', 'nosuch'))}"
    command = rng.choice(
        (
            "describe|--status",
            "describe|--replication",
            "desc|--repl|--human-readable",
            "describe|--status|--human",
            *(
                f"remove-controller|{voter}{flag}"
                for flag in ("", "|--dry-run", "|--unregister", "|--unregister|--dry")
            ),
            f"{config_option}|add-controller",
            f"{config_option}|add|--dry-run",
        )
    )
    return [_draw_bootstrap(rng), *_split_options(command)]


def _draw_entity_options(rng, entity_type, *, use_shorthand, needs_name):
    names, _ = ENTITIES[entity_type]
    name = rng.choice(names)
    if use_shorthand:
        return [[f"--{entity_type}", name] if name else [f"--{entity_type}-defaults"]]
    options = [["--entity-type", f"{entity_type.removesuffix('s')}s"]]
    if needs_name or rng.random() < 0.5:
        options.append(["--entity-name", name] if name else ["--entity-default"])
    return options


def _draw_configs(rng):
    single_types = [[entity_type] for entity_type in ENTITIES]
    entity_types = rng.choice([*single_types, ["user"], ["user", "client"], ["client", "user"]])
    alter = rng.random() < 0.65
    use_shorthand = rng.random() < 0.5
    at_controller = alter and rng.random() < 0.15
    options = [
        _draw_bootstrap(rng, ["controller" if at_controller else "broker"]),
        ["--alter" if alter else "--describe"],
    ]
    for entity_type in entity_types:
        options += _draw_entity_options(rng, entity_type, use_shorthand=use_shorthand, needs_name=alter)
    _, possible_entries = ENTITIES[entity_types[0]]
    entries = rng.sample(possible_entries, rng.choice((1, 1, 2)))
    if alter and rng.random() < 0.7:
        options.append(["--add-config", ",".join(entries) + rng.choice(("", "", ","))])
    elif alter:
        options += [["--delete-config", entry.partition("=")[0]] for entry in entries]
    return options


def _draw_storage(rng):
    config_option = f"--config {{dir}}/{rng.choice(('node', 'node', 'any-address', 'failed-disk'))}"
    scram = f"--add-scram 'SCRAM-SHA-{rng.choice((256, 512, 512, 1))}=[{rng.choice(CREDENTIALS)}]'"
    extra = rng.choice((scram, scram, f"{scram}|-r 3.4", f"-r {rng.choice(RELEASES)}", _draw_feature_option(rng), "-g"))
    quorum = rng.choice(("-s", "--stand", "-N", f"-I 1@127.0.0.1:1:{DIRECTORY_ID}", "@{dir}/arguments"))
    formats = [f"format|{config_option}|--cluster-id {DIRECTORY_ID}|{quorum}|{extra}"] * 8
    return _split_options(rng.choice((*formats, "info|-c {dir}/node", "version-mapping|-r 4.1", "@{dir}/nosuch")))


def _mutate(rng, options):
    """Sometimes drop, repeat or add an option, or write one as ``--name=value``."""
    index = rng.randrange(len(options))
    match rng.randrange(16):
        case 0:
            del options[index]
        case 1 | 2:
            options.insert(index, options[index])
        case 3:
            options.append(["--nosuch"])
        case 4 | 5 if options[index][0].startswith("--"):
            options[index] = ["=".join(options[index])]


_ROTATION = (
    ("kafka-features", _draw_features),
    ("kafka-cluster", _draw_cluster),
    ("kafka-metadata-quorum", _draw_metadata_quorum),
    ("kafka-storage", _draw_storage),
    ("kafka-configs", _draw_configs),
    ("kafka-configs", _draw_configs),
    ("kafka-configs", _draw_configs),
)


def generate(rng, count):
    """Yield command lines, each as a list of the tool's name and its arguments."""
    for tool, draw_options in islice(cycle(_ROTATION), count):
        options = draw_options(rng)
        _mutate(rng, options)
        yield [tool, *chain.from_iterable(options)]
