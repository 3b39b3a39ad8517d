"""Config providers resolve in every command that reads a server's or client's properties."""

import pytest
import trustme

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.config import ConfigError
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_storage
from mockcontroller import running
from mockcontroller.mock_broker.settings import BrokerSettings
from mockcontroller.node.plan import Plan
from tests.certificates import PASSWORD, Certificates
from tests.unit.user_files.samples import ANY_PORT, CLUSTER_ID, DATA, PROVIDERS, save, set_up_provider_cases

OVERRIDES = [f"{name}={value}" for name, value in PROVIDERS.items()]


def test_placeholders_resolve_as_in_kafka(tmp_path, monkeypatch):
    for extra, value, expected in set_up_provider_cases(tmp_path, monkeypatch):
        properties = ResolvedProperties(PROVIDERS | extra | {"name": value})
        if expected is not None:
            assert properties["name"] == expected
            continue
        with pytest.raises(ConfigError) as raised:
            properties["name"]
        assert str(raised.value).startswith(f"name: cannot resolve {value}: ")


@pytest.mark.parametrize(
    ("file", "variable", "value", "directory", "node"),
    [("env-logdirs", "DATA_DIR", "resolved", "resolved", 1), ("env-nodeid", "NODE_ID", "7", "data", 7)],
)
def test_format_resolves_variables_and_reports_missing_ones(
    tmp_path, monkeypatch, capsys, file, variable, value, directory, node
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(variable, raising=False)
    command = ["format", "-t", CLUSTER_ID, "-s", "-c", str(DATA / f"{file}.properties")]
    assert kafka_storage.main(command) == 1
    assert f"${{env:{variable}}}" in capsys.readouterr().err
    monkeypatch.setenv(variable, value)
    assert kafka_storage.main(command) == 0
    assert [path.name for path in tmp_path.iterdir()] == [directory]
    assert f"node.id={node}\n" in (tmp_path / directory / "meta.properties").read_text()


def test_passwords_resolve_on_server_and_client(monkeypatch, capsys):
    monkeypatch.setenv("PW", "builder")
    with running(config=DATA / "env-password-server.properties", listen=ANY_PORT) as mock:
        command = ["cluster-id", "-C", f"SASL_PLAINTEXT://{mock.bootstrap}", "--command-config"]
        for client in ("bob-client", "env-password-client"):
            assert kafka_cluster.main([*command, str(DATA / f"{client}.properties")]) == 0
        assert capsys.readouterr().err == ""
        monkeypatch.setenv("PW", "${env:PW}")
        assert kafka_cluster.main([*command, str(DATA / "env-password-client.properties")]) == 1


def test_only_used_values_must_resolve(tmp_path, monkeypatch):
    config = DATA / "strimzi.properties"
    store = Certificates(tmp_path, trustme.CA()).write_key_store("localhost")["ssl.keystore.location"]
    unused = "listener.name.plain-9092.ssl.key.password=${strimzienv:UNSET}"
    options = {"config": config, "override": [f"listener.name.controlplane-9090.ssl.keystore.location={store}", unused]}
    monkeypatch.setenv("RACK", "r1")
    assert BrokerSettings.of(bootstrap_controller="127.0.0.1:1", config=config).rack == "r1"
    with pytest.raises(ValueError, match=r"keystore\.password: cannot resolve .*CERTS_STORE_PASSWORD is not set"):
        Plan.of(options)
    monkeypatch.delenv("RACK")
    monkeypatch.setenv("CERTS_STORE_PASSWORD", PASSWORD)
    assert Plan.of(options).security.access["CONTROLPLANE-9090"].tls is not None


def test_errors_do_not_show_resolved_values(monkeypatch):
    monkeypatch.setenv("PW", "s3cret")
    with pytest.raises(ValueError, match="listeners") as server_error:
        Plan.of({"override": [*OVERRIDES, "listeners=${e:PW}"]})
    with pytest.raises(ClientError, match="retries") as client_error:
        ClientConfig.from_properties(PROVIDERS | {"retries": "${e:PW}"})
    assert "s3cret" not in f"{server_error.value} {client_error.value}"


def test_placeholders_in_a_cluster_stay_text(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("PW", "s3cret")
    client = save(tmp_path / "client", "\n".join(OVERRIDES))
    with running(override=OVERRIDES, broker_listen=ANY_PORT) as mock:
        command = ["--bootstrap-controller", mock.bootstrap, "--command-config", str(client), "--broker-defaults"]
        assert kafka_configs.main([*command, "--alter", "--add-config", "metric.reporters=${e:PW}"]) == 0
        assert kafka_configs.main([*command, "--describe"]) == 0
    assert "metric.reporters=${e:PW}" in capsys.readouterr().out
