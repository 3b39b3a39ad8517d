"""Tests reading the files of ``--server-properties``: known values, unknown values and rejected files.

A file is a properties file, or a container's environment file. An `Unknown` is ``inherent`` if no file can show the
value, as opposed to one that the operator can correct.
"""

from __future__ import annotations

import random
from collections.abc import Mapping
from pathlib import Path

import pytest

from kafkaproto.tools.runner import ToolError
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files import NodeFile, read_node_files

pytestmark = pytest.mark.debian


SECRET = "hunter2"
META_PROPERTIES = "#\n#Fri Dec 25 09:19:10 UTC 2026\nnode.id=0\nversion=1\ncluster.id=abc\n"
FETCHERS = "num.replica.fetchers"


@pytest.fixture(autouse=True)
def in_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_and_read(text: str, *, argument: str = "0=node.conf", encoding: str = "utf-8") -> NodeFile:
    """Write ``node.conf``, and read it through an argument of the form ``[ID=]FILE``."""
    Path("node.conf").write_bytes(text.encode(encoding))
    (file,) = read_node_files([argument])
    return file


def read_configs(text: str) -> Mapping[str, str | Unknown]:
    file = write_and_read(text)
    assert file.not_understood == ()
    assert not isinstance(file.properties, Unknown)
    return file.properties


def list_reasons(file: NodeFile) -> list[str]:
    values = [file.properties] if isinstance(file.properties, Unknown) else file.properties.values()
    return [value.reason for value in (*values, *file.not_understood) if isinstance(value, Unknown)]


def test_properties_file_gives_its_id_and_stripped_values() -> None:
    file = write_and_read(
        f"broker.id = 3 \nlog.dirs: /a,\\\n  /b\nacme.tier=gold\nssl.key.password={SECRET}\n", argument="node.conf"
    )
    assert file.path == Path("node.conf")
    assert file.node_id == 3
    assert file.declared_node_id == 3
    assert file.properties == {"broker.id": "3", "log.dirs": "/a,/b", "acme.tier": "gold", "ssl.key.password": SECRET}
    assert file.cluster_id is None
    assert file.is_meta_properties is False
    assert file.not_understood == ()
    assert SECRET not in repr(file)


@pytest.mark.parametrize("text", ["node.id=3", "KAFKA_NODE_ID=3", "KAFKA_CFG_BROKER_ID=3"])
def test_given_id_wins_and_the_declared_one_is_kept(text: str) -> None:
    file = write_and_read(text, argument="0=node.conf")
    assert file.node_id == 0
    assert file.declared_node_id == 3


def test_id_from_a_provider_is_not_declared(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NODE", "4")
    provider = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    file = write_and_read(
        f"config.providers=env\nconfig.providers.env.class={provider}\nnode.id=${{env:NODE}}", argument="node.conf"
    )
    assert file.node_id == 4
    assert file.declared_node_id is None


@pytest.mark.parametrize(
    ("name", "value"),
    [
        # Values that later checks may reject, but that can be read.
        (FETCHERS, "0"),
        ("listeners", "PLAINTEXT://:9092,"),
        ("listeners", ""),
        ("zookeeper.connect", "zk:2181"),
        # Values that resemble a second setting, a comment or a variable.
        ("listener.name.a.b.plain.sasl.jaas.config", 'acme.Login required password="a";'),
        ("sasl.oauthbearer.jwks.endpoint.url", "https://idp.example.com/keys?api.version=2"),
        ("ssl.key.password", '"a #b$HOME'),
        ("principal.builder.class", "acme.Outer$INNER"),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*?)$/$1/L,DEFAULT"),
        ("ssl.principal.mapping.rules", "RULE:^CN=(.*?),OU=acme.com staff$/$1/L,DEFAULT"),
        ("auto.create.topics.enable", "FALSE"),
        # Listener names, hosts and paths that resemble the name of a secret or a config.
        ("listeners", "A://:1, PASSWORD://a.example.com:2"),
        ("advertised.listeners", "A://vault-secret:9092"),
        ("listener.security.protocol.map", "SASL_PASSWORD:SASL_SSL,SECRET:SSL"),
        ("controller.quorum.bootstrap.servers", "a.secret:9093 , b.secret:9093"),
        ("sasl.oauthbearer.token.endpoint.url", "https://token:8443/token"),
        ("log.dirs", "/mnt/kafka.data 1,/mnt/b"),
    ],
)
def test_value_of_the_right_type_is_kept(name: str, value: str) -> None:
    assert read_configs(f"{name}={value}") == {name: value}


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        (FETCHERS, "{{ fetchers }}", "is a template"),
        (FETCHERS, "0 # none", "has a comment"),
        (FETCHERS, '"0"', "has quotes"),
        # A lost line break has joined a second setting, which may be a secret, to the value.
        (FETCHERS, "1 ssl.key.password=a", "has another setting"),
        (FETCHERS, "1 ssl.key.password a", "has another setting"),
        (FETCHERS, "1 TOKEN=a", "has another setting"),
        ("listener.name.a.b.max.connections", "8 ssl.key.password=a", "has another setting"),
        ("listeners", "A://:1,ssl.key.password: a", "has another setting"),
        ("log.dirs", "/a acme.apiToken=a", "has another setting"),
        (FETCHERS, "1password.encoder.secret a", "has another setting"),
        ("compression.type", "gzipAWS_SECRET_ACCESS_KEY=a", "has another setting"),
        ("compression.type", "gzips3.accessKey=a", "has another setting"),
        ("compression.type", "gzipacme.credential: a", "has another setting"),
        ("listeners", "A://:1,ssl.key.password:1234", "has another setting"),
        ("controller.quorum.voters", "1@a:1,acme.credential a", "has another setting"),
        ("controller.quorum.bootstrap.servers", "a:1?acme.credential=a", "has another setting"),
        ("controller.quorum.voters", "1@a:1,ssl.key.password=a", "has another setting"),
        # Syntax of shells, YAML and templates, which a properties file does not have.
        ("process.roles", "broker # only", "has a comment"),
        ("process.roles", "broker,'controller'", "has quotes"),
        ("process.roles", "[broker]", "has brackets"),
        ("advertised.listeners", "A://$(POD_NAME):1", "has a variable"),
        ("acme.tier", "<%= @tier %>", "is a template"),
    ],
)
def test_value_that_is_not_understood_is_unknown(name: str, value: str, reason: str) -> None:
    unknown = read_configs(f"node.id=0\n{name}={value}")[name]
    assert isinstance(unknown, Unknown)
    assert not unknown.inherent
    assert unknown.reason.startswith(f"{name} in node.conf ")
    assert reason in unknown.reason


@pytest.mark.parametrize(
    "text",
    [
        "controller.quorum.voters=${env:V}",
        "KAFKA_CONTROLLER_QUORUM_VOTERS='${env:V}'",
        "KAFKA_CONTROLLER_QUORUM_VOTERS=1@$HOST:9093",
        'KAFKA_CONTROLLER_QUORUM_VOTERS="${V:-1@a:9093}"',
        "KAFKA_CONTROLLER_QUORUM_VOTERS=$(cat voters)",
        "KAFKA_CONTROLLER_QUORUM_VOTERS",
    ],
)
def test_value_that_only_the_node_can_resolve_is_inherently_unknown(text: str) -> None:
    unknown = read_configs(text)["controller.quorum.voters"]
    assert isinstance(unknown, Unknown)
    assert unknown.inherent


@pytest.mark.parametrize(
    ("text", "finding"),
    [
        ("", "is empty"),
        ("# node.id=0\n", "is empty"),
        ('{\n  "num.replica.fetchers": 0\n}', "is JSON"),
        ('[{"name": "num.replica.fetchers"}]', "is JSON"),
        ('num.replica.fetchers: "0"\n', "is YAML"),
        ("config:\n  # tuned\n  num.replica.fetchers: 0\n", "is YAML"),
        ("data:\n  server.properties: |\n    num.replica.fetchers=0\n", "is YAML"),
        ("environment:\n- KAFKA_NUM_REPLICA_FETCHERS=0\n", "is YAML"),
        ("  controller.quorum.voters=1@a:1 sensitive=false synonyms={}\n", "is output of kafka-configs"),
        (f"security.protocol=SSL\nssl.key.password={SECRET}\n", "configures a client"),
        (META_PROPERTIES, "is a meta.properties"),
        ("log4j.rootLogger=INFO\n", "sets no config"),
        ("KAFKA_HEAP_OPTS=-Xmx1g\n", "sets no config"),
    ],
)
def test_another_kind_of_file_is_unknown_as_a_whole(text: str, finding: str) -> None:
    unknown = write_and_read(text).properties
    assert isinstance(unknown, Unknown)
    assert not unknown.inherent
    assert unknown.reason.startswith(f"node.conf {finding}")


def test_client_configs_in_a_nodes_file_are_tolerated() -> None:
    assert read_configs("node.id=0\nsecurity.protocol=SSL")["node.id"] == "0"


@pytest.mark.parametrize(
    "line",
    ["{% if big %}", "{{ extra }}", "${EXTRA}", "export num.replica.fetchers=0", "KAFKA_NUM_REPLICA_FETCHERS=0"],
)
def test_line_that_may_set_a_config_is_reported(line: str) -> None:
    file = write_and_read(f"node.id=0\n[kafka]\n{line}\nport=9092\n")
    assert file.properties == {"node.id": "0"}
    (skipped,) = file.not_understood
    assert skipped.reason.startswith("line 3 of node.conf ")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_environment_file_gives_configs_and_the_cluster_id(encoding: str, newline: str) -> None:
    lines = [
        "KAFKA_NODE_ID=7",
        "# KAFKA_NODE_ID=8",
        "set -a",
        "",
        "CLUSTER_ID='abc'",
        'export KAFKA_MIN_INSYNC_REPLICAS="2" # safe',
        "  KAFKA_NUM_REPLICA_FETCHERS = 0 # none",
        "export KAFKA_NUM_REPLICA_FETCHERS",
        'KAFKA_LISTENER_NAME_A__B_SCRAM___SHA___256_SASL_JAAS_CONFIG="M required \\',
        'password=\\"\\$x\\";"',
        'KAFKA_OPTS="-Da=b',
        '  -Dc=C:\\users"',
        "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN",
        "KAFKA_JMX_PORT=9999",
        "PATH=$PATH:/opt/kafka/bin",
    ]
    file = write_and_read(newline.join(lines), argument="node.conf", encoding=encoding)
    assert file.node_id == 7
    assert file.cluster_id == "abc"
    assert file.not_understood == ()
    assert file.properties == {
        "node.id": "7",
        "min.insync.replicas": "2",
        FETCHERS: "0",
        "listener.name.a_b.scram-sha-256.sasl.jaas.config": 'M required password="$x";',
    }


def test_bitnamis_own_variables_are_not_configs() -> None:
    """Bitnami's image takes configs from KAFKA_CFG_*, and uses other KAFKA_* variables itself."""
    file = write_and_read(
        "KAFKA_CFG_NODE_ID=0\nKAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=none\nKAFKA_NODE_ID=0\n"
        "KAFKA_KRAFT_CLUSTER_ID=abc\nKAFKA_CLIENT_USERS=a\nKAFKA_LOG_DIR=/opt/bitnami/kafka/logs\n"
    )
    assert file.properties == {"node.id": "0", "listener.name.sasl_ssl.ssl.client.auth": "none"}
    assert file.cluster_id == "abc"
    assert file.not_understood == ()


@pytest.mark.parametrize(("usual", "stray"), [("KAFKA_", "KAFKA_CFG_"), ("KAFKA_CFG_", "KAFKA_")])
def test_config_in_the_other_convention_is_unknown(usual: str, stray: str) -> None:
    configs = read_configs(f"{usual}NODE_ID=0\n{usual}PROCESS_ROLES=broker\n{stray}NUM_REPLICA_FETCHERS=0")
    assert configs["process.roles"] == "broker"
    assert "depends on the image" in configs[FETCHERS].reason


@pytest.mark.parametrize(
    "value",
    [
        pytest.param('"0', id="unclosed quote"),
        pytest.param("'0'1", id="text after a quote"),
        pytest.param("0 \\", id="line continuation"),
        pytest.param("{{ n }}", id="template"),
    ],
)
def test_variable_that_is_not_understood_is_unknown(value: str) -> None:
    configs = read_configs(f"KAFKA_NUM_REPLICA_FETCHERS={value}\nKAFKA_NODE_ID=0")
    assert configs["node.id"] == "0"
    assert not configs[FETCHERS].inherent


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("source more.env", "line 3 of node.conf"),
        ("unset KAFKA_NODE_ID", "line 3 of node.conf"),
        ("export A=1 KAFKA_NUM_REPLICA_FETCHERS=0", "line 3 of node.conf"),
        ('A="1" KAFKA_NUM_REPLICA_FETCHERS=0', "line 3 of node.conf"),
        ("KAFKA_EXTRA_FLAGS=--override num.replica.fetchers=0", "--override"),
        ("num.replica.fetchers=0", "is not a KAFKA_* variable"),
        ("KAFKA_CLUSTER_ID=other", "different cluster ids"),
    ],
)
def test_other_parts_of_an_environment_file_are_reported(line: str, reason: str) -> None:
    (skipped,) = write_and_read(f"KAFKA_NODE_ID=0\nCLUSTER_ID=abc\n{line}\n").not_understood
    assert reason in skipped.reason


@pytest.mark.parametrize("cluster_id", ["abc", ""])
def test_node_may_have_a_meta_properties_beside_its_configuration(cluster_id: str) -> None:
    Path("meta").write_text(META_PROPERTIES.replace("abc", cluster_id))
    Path("a=b").write_text("node.id=0")  # The name must not be mistaken for ID=FILE.
    meta, configuration = read_node_files(["meta", "a=b"])
    assert meta.node_id == 0
    assert meta.cluster_id == cluster_id
    assert meta.is_meta_properties is True
    assert configuration.node_id == 0
    assert configuration.is_meta_properties is False


@pytest.mark.parametrize(("first", "second"), [(META_PROPERTIES, META_PROPERTIES), ("node.id=0", "KAFKA_NODE_ID=0")])
def test_two_files_of_one_kind_are_rejected(first: str, second: str) -> None:
    Path("first").write_text(first)
    Path("second").write_text(second)
    with pytest.raises(ToolError, match=r"^--server-properties second: node 0 is given twice$"):
        read_node_files(["first", "second"])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        pytest.param("process.roles=broker", "no valid node.id; give the id as ID=FILE$", id="no id"),
        pytest.param("", "is empty; pass", id="empty file"),
        pytest.param("services:\n  kafka: {}\n", "is YAML; .*docker exec.*strimzi.properties", id="Compose file"),
        pytest.param('node.id="1"', "no valid node.id.*has quotes", id="quoted id"),
        pytest.param(
            "KAFKA_NODE_ID=$ID\nKAFKA_BROKER_ID=1", "no valid node.id.*has a substitution", id="substituted id"
        ),
        pytest.param(
            "node.id=1\ncontroller.quorum.voters=a:1", "controller.quorum.voters: ", id="invalid voters property"
        ),
        pytest.param(
            "KAFKA_NODE_ID=1\nKAFKA_CONTROLLER_QUORUM_VOTERS=a:1",
            "controller.quorum.voters: ",
            id="invalid voters variable",
        ),
        pytest.param("node.id=1\nlog.dirs=C:\\users", r"has a \\u without", id="invalid Unicode escape"),
        pytest.param("node.id=1\n\0", "contains NUL bytes", id="binary file"),
    ],
)
def test_invalid_file_is_rejected(text: str, message: str) -> None:
    with pytest.raises(ToolError, match=f"^--server-properties node.conf: {message}"):
        write_and_read(text, argument="node.conf")


def test_missing_file_is_rejected() -> None:
    with pytest.raises(ToolError, match=r"^--server-properties nosuch: No such file or directory$"):
        read_node_files(["0=nosuch"])


def draw_file_with_secrets(rng: random.Random) -> str:
    """Draw three settings whose values mix the secret with syntax that the reader may not understand."""
    names = ["ssl.key.password", FETCHERS, "KAFKA_SSL_KEY_PASSWORD", "KAFKA_CFG_LISTENERS", "export KAFKA_OPTS", "a b"]
    parts = [SECRET, SECRET, '"', "'", "\\", " ", "#", "$", "${", "{{", ",", ":", "\n", "--override"]
    lines = []
    for _ in range(3):
        name = rng.choice(names)
        value = "".join(rng.choices(parts, k=4))
        lines.append(f"{name}={value}")
    return "\n".join(lines)


def test_no_reason_quotes_a_value() -> None:
    file_count = 300
    rng = random.Random(1)
    reasons = []
    for _ in range(file_count):
        reasons += list_reasons(write_and_read(draw_file_with_secrets(rng)))
    assert len(reasons) > file_count, "too few values were unknown for a meaningful test"
    for reason in reasons:
        assert SECRET not in reason
        assert "node.conf" in reason
