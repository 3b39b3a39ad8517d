"""Tests that config providers resolve in every command that reads a server's or client's properties.

`PROVIDERS` declares Kafka's environment provider as ``e``. The sample files in data/ use these variables:

* env-logdirs: DATA_DIR for log.dirs. Its node id is 1.
* env-nodeid: NODE_ID for node.id. Its log directory is "data".
* env-password-server and env-password-client: PW for bob's password. bob-client has the literal password "builder".
* strimzi: RACK for broker.rack, and CERTS_STORE_PASSWORD for the key store of the controller listener.
"""

import pytest
import trustme

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.config import ConfigError
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_storage
from mockcontroller import running
from mockcontroller.mock_broker.settings import BrokerSettings
from mockcontroller.node.plan import Plan
from tests.support.certificates import PASSWORD, Certificates
from tests.support.user_files.samples import ANY_PORT, CLUSTER_ID, DATA, PROVIDERS, save, set_up_provider_cases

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


@pytest.fixture
def secured_mock(monkeypatch):
    monkeypatch.setenv("PW", "builder")
    with running(config=DATA / "env-password-server.properties", listen=ANY_PORT) as mock:
        yield mock


def run_client(mock, sample):
    """Request the cluster id with a sample's client properties, and return the exit code."""
    config = DATA / f"{sample}.properties"
    return kafka_cluster.main(
        ["cluster-id", "-C", f"SASL_PLAINTEXT://{mock.bootstrap}", "--command-config", str(config)]
    )


def test_passwords_resolve_on_server_and_client(capsys, secured_mock):
    assert run_client(secured_mock, "bob-client") == 0
    assert run_client(secured_mock, "env-password-client") == 0
    assert capsys.readouterr().err == ""


def test_text_of_the_placeholder_is_rejected_as_a_password(secured_mock, monkeypatch):
    monkeypatch.setenv("PW", "${env:PW}")
    assert run_client(secured_mock, "env-password-client") == 1


def test_broker_resolves_its_rack_without_the_key_store_password(monkeypatch):
    monkeypatch.setenv("RACK", "r1")
    assert BrokerSettings.of(bootstrap_controller="127.0.0.1:1", config=DATA / "strimzi.properties").rack == "r1"


@pytest.fixture
def strimzi_options(tmp_path, monkeypatch):
    """The options of a Strimzi controller, for which the variables of the rack and the broker listener are unset."""
    config = DATA / "strimzi.properties"
    store = Certificates(tmp_path, trustme.CA()).write_key_store("localhost")["ssl.keystore.location"]
    unused = "listener.name.plain-9092.ssl.key.password=${strimzienv:UNSET}"
    monkeypatch.delenv("RACK", raising=False)
    return {"config": config, "override": [f"listener.name.controlplane-9090.ssl.keystore.location={store}", unused]}


def test_controller_requires_the_variables_of_its_own_listener(strimzi_options):
    with pytest.raises(ValueError, match=r"keystore\.password: cannot resolve .*CERTS_STORE_PASSWORD is not set"):
        Plan.of(strimzi_options)


def test_controller_does_not_require_the_variables_of_the_broker(strimzi_options, monkeypatch):
    monkeypatch.setenv("CERTS_STORE_PASSWORD", PASSWORD)
    assert Plan.of(strimzi_options).security.access["CONTROLPLANE-9090"].tls is not None


def test_errors_do_not_show_resolved_values(monkeypatch):
    monkeypatch.setenv("PW", "s3cret")
    with pytest.raises(ValueError, match="listeners") as server_error:
        Plan.of({"override": [*OVERRIDES, "listeners=${e:PW}"]})
    with pytest.raises(ClientError, match="retries") as client_error:
        ClientConfig.from_properties(PROVIDERS | {"retries": "${e:PW}"})
    assert "s3cret" not in f"{server_error.value} {client_error.value}"


def test_placeholders_in_dynamic_configs_are_not_resolved(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("PW", "s3cret")
    client = save(tmp_path / "client", "\n".join(OVERRIDES))
    with running(override=OVERRIDES, broker_listen=ANY_PORT) as mock:
        command = ["--bootstrap-controller", mock.bootstrap, "--command-config", str(client), "--broker-defaults"]
        assert kafka_configs.main([*command, "--alter", "--add-config", "metric.reporters=${e:PW}"]) == 0
        assert kafka_configs.main([*command, "--describe"]) == 0
    assert "metric.reporters=${e:PW}" in capsys.readouterr().out
