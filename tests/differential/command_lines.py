"""Generates command lines for the five tools, valid and mistaken.

``{controller}``, ``{broker}`` and ``{dir}`` stand for the addresses and the directory of each side.
"""

import shlex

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


def _bootstrap(random, routes=("controller", "broker")):
    route = random.choice(routes)
    scheme = random.choice(("", "", "", "SASL_SSL://", "PLAINTEXT://"))
    return [f"--bootstrap-{'server' if route == 'broker' else route}", f"{scheme}{{{route}}}"]


def _options(text):
    """Split into options with their values, so that mistakes can be made option by option."""
    return [shlex.split(part) for part in text.split("|")]


def _level(random):
    return f"--feature {random.choice(FEATURES)}={random.choice('001112x')}"


def cluster(random):
    command = random.choice((
        "cluster-id", "list-endpoints", "list-endpoints|--include-fenced-brokers", "cluster", "unreg|--id 5",
        f"unregister|--id {random.choice((5, 'x', 2**31))}", "api-versions",
        *(f"unregister-controller|{flag} {random.choice((*STALE_IDS, 1, 5))}" for flag in ("--id", "-i", "--i")),
    ))  # fmt: skip
    return [*_options(command), _bootstrap(random, ["broker"]) if command == "api-versions" else _bootstrap(random)]


def features(random):
    release = f"--release-version {random.choice(RELEASES)}"
    change = random.choice((release, _level(random), f"{_level(random)}|{_level(random)}", "--metadata 4.3"))
    flag = random.choice(("", "", "", "|--dry-run", "|--dry", "|--unsafe"))
    command = random.choice((
        "describe", f"describe|--node-id {random.choice((1, -1, 'x'))}", f"upgrade|{change}{flag}",
        f"upgrade|{release}", f"downgrade|{change}{flag}", f"disable|--feature {random.choice(FEATURES)}{flag}",
        f"version-mapping|{release}", f"feature-dependencies|{_level(random)}", f"up|{release}|{_level(random)}",
    ))  # fmt: skip
    return [_bootstrap(random), *_options(command)]


def metadata_quorum(random):
    voter = f"-i {random.choice((1, 5, 9000, -1))}|-d {random.choice((DIRECTORY_ID, DIRECTORY_ID, 'x'))}"
    file = f"--command-config {{dir}}/{random.choice(('voter', 'voter', 'lacks-listener', 'nosuch'))}"
    command = random.choice((
        "describe|--status", "describe|--replication", "desc|--repl|--human-readable", "describe|--status|--human",
        *(f"remove-controller|{voter}{flag}" for flag in ("", "|--dry-run", "|--unregister", "|--unregister|--dry")),
        f"{file}|add-controller", f"{file}|add|--dry-run",
    ))  # fmt: skip
    return [_bootstrap(random), *_options(command)]


def configs(random):
    kinds = random.choice([*([kind] for kind in ENTITIES), ["user"], ["user", "client"], ["client", "user"]])
    alter = random.random() < 0.65
    short = random.random() < 0.5
    at_controller = alter and random.random() < 0.15
    options = [
        _bootstrap(random, ["controller" if at_controller else "broker"]),
        ["--alter" if alter else "--describe"],
    ]
    for kind in kinds:
        name = random.choice(ENTITIES[kind][0])
        if short:
            options.append([f"--{kind}", name] if name else [f"--{kind}-defaults"])
        else:
            options.append(["--entity-type", f"{kind.removesuffix('s')}s"])
            if alter or random.random() < 0.5:
                options.append(["--entity-name", name] if name else ["--entity-default"])
    entries = random.sample(ENTITIES[kinds[0]][1], random.choice((1, 1, 2)))
    if alter and random.random() < 0.7:
        options.append(["--add-config", ",".join(entries) + random.choice(("", "", ","))])
    elif alter:
        options += [["--delete-config", entry.partition("=")[0]] for entry in entries]
    return options


def storage(random):
    file = f"--config {{dir}}/{random.choice(('node', 'node', 'any-address', 'failed-disk'))}"
    scram = f"--add-scram 'SCRAM-SHA-{random.choice((256, 512, 512, 1))}=[{random.choice(CREDENTIALS)}]'"
    extra = random.choice((scram, scram, f"{scram}|-r 3.4", f"-r {random.choice(RELEASES)}", _level(random), "-g"))
    quorum = random.choice(("-s", "--stand", "-N", f"-I 1@127.0.0.1:1:{DIRECTORY_ID}", "@{dir}/arguments"))
    formats = [f"format|{file}|--cluster-id {DIRECTORY_ID}|{quorum}|{extra}"] * 8
    return _options(random.choice((*formats, "info|-c {dir}/node", "version-mapping|-r 4.1", "@{dir}/nosuch")))


def generate(random, count):
    """Yields lines as the tool's name and its arguments."""
    tools = (features, cluster, metadata_quorum, storage, configs, configs, configs)
    for number in range(count):
        tool = tools[number % len(tools)]
        options = tool(random)
        index = random.randrange(len(options))
        match random.randrange(16):
            case 0:
                del options[index]
            case 1 | 2:
                options.insert(index, options[index])
            case 3:
                options.append(["--nosuch"])
            case 4 | 5 if options[index][0].startswith("--"):
                options[index] = ["=".join(options[index])]
        yield [f"kafka-{tool.__name__.replace('_', '-')}", *(argument for option in options for argument in option)]
