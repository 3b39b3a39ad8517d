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
    cases = [case for case in set_up_provider_cases(tmp_path, monkeypatch) if case.resolved is not None]
    for case in cases:
        properties = ResolvedProperties(PROVIDERS | case.extra_settings | {"name": case.value})
        assert properties["name"] == case.resolved


def test_placeholder_that_kafka_cannot_resolve_is_an_error(tmp_path, monkeypatch):
    cases = [case for case in set_up_provider_cases(tmp_path, monkeypatch) if case.resolved is None]
    for case in cases:
        properties = ResolvedProperties(PROVIDERS | case.extra_settings | {"name": case.value})
        with pytest.raises(ConfigError) as raised:
            properties["name"]
        assert str(raised.value).startswith(f"name: cannot resolve {case.value}: ")


def format_storage(sample):
    return kafka_storage.main(["format", "-t", CLUSTER_ID, "-s", "-c", str(DATA / f"{sample}.properties")])


@pytest.mark.parametrize(("sample", "variable"), [("env-logdirs", "DATA_DIR"), ("env-nodeid", "NODE_ID")])
def test_format_reports_a_missing_variable(tmp_path, monkeypatch, capsys, sample, variable):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(variable, raising=False)
    assert format_storage(sample) == 1
    assert f"${{env:{variable}}}" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


def test_format_resolves_the_log_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("DATA_DIR", "resolved")
    assert format_storage("env-logdirs") == 0
    assert [path.name for path in tmp_path.iterdir()] == ["resolved"]
    assert "node.id=1\n" in (tmp_path / "resolved/meta.properties").read_text()


def test_format_resolves_the_node_id(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("NODE_ID", "7")
    assert format_storage("env-nodeid") == 0
    assert [path.name for path in tmp_path.iterdir()] == ["data"]
    assert "node.id=7\n" in (tmp_path / "data/meta.properties").read_text()


def test_passwords_resolve_on_server_and_client(monkeypatch, capsys):
    monkeypatch.setenv("PW", "builder")
    with running(config=DATA / "env-password-server.properties", listen=ANY_PORT) as mock:
        command = ["cluster-id", "-C", f"SASL_PLAINTEXT://{mock.bootstrap}", "--command-config"]
        for client in ("bob-client", "env-password-client"):
            assert kafka_cluster.main([*command, str(DATA / f"{client}.properties")]) == 0
        assert capsys.readouterr().err == ""

        # A client that sends the placeholder's text as its password is rejected.
        monkeypatch.setenv("PW", "${env:PW}")
        assert kafka_cluster.main([*command, str(DATA / "env-password-client.properties")]) == 1


def test_broker_resolves_its_rack_without_the_key_store_password(monkeypatch):
    monkeypatch.setenv("RACK", "r1")
    assert BrokerSettings.of(bootstrap_controller="127.0.0.1:1", config=DATA / "strimzi.properties").rack == "r1"


def test_controller_requires_only_the_variables_of_its_own_listener(tmp_path, monkeypatch):
    config = DATA / "strimzi.properties"
    store = Certificates(tmp_path, trustme.CA()).write_key_store("localhost")["ssl.keystore.location"]
    unused = "listener.name.plain-9092.ssl.key.password=${strimzienv:UNSET}"
    options = {"config": config, "override": [f"listener.name.controlplane-9090.ssl.keystore.location={store}", unused]}
    monkeypatch.delenv("RACK", raising=False)
    with pytest.raises(ValueError, match=r"keystore\.password: cannot resolve .*CERTS_STORE_PASSWORD is not set"):
        Plan.of(options)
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
