"""The copy of a cluster keeps the names of its secrets, and gives no value of one to an unauthenticated client."""

import json

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.client.remote_log import read_cluster
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import ConfigRecord, DelegationTokenRecord, UserScramCredentialRecord
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade.commands import kafka_upgrade
from mockcontroller import running, running_cluster
from mockcontroller.security.oauth_tokens import HANDLER, UNSECURED
from mockcontroller.storage.data_directory import KEPT_SCRAM_KEYS, UNFINISHED_COPY
from tests.mock.storage.broker_sample import BROKER, COPIED_HOST
from tests.support.commands.in_process import run
from tests.support.kraft.metadata_directories import write_cluster_directory

MARKER = "m4rker"
OWNER = Resource(ConfigResourceType.BROKER, str(BROKER.broker_id))
PASSWORD = "listener.name.ext.ssl.keystore.password"
SECRETS = {
    PASSWORD: MARKER,
    "plugin.limit": f"{MARKER}7",
    "sasl.oauthbearer.token.endpoint.url": f"https://kafka:{MARKER}@login.example/token",
}
PUBLIC = {
    "log.retention.ms": "5000",
    "leader.replication.throttled.rate": "1000",
    "log.message.timestamp.difference.max.ms": "1000",
}
KEYS = ScramKeys.of_password("wonderland", MECHANISMS["SCRAM-SHA-256"])


@pytest.fixture
def source(tmp_path):
    configs = SECRETS | PUBLIC | {"advertised.listeners": f"PLAINTEXT://{COPIED_HOST}:9092"}
    records = [
        BROKER,
        *(
            ConfigRecord(resource_type=OWNER.type, resource_name=OWNER.name, name=name, value=value)
            for name, value in configs.items()
        ),
        UserScramCredentialRecord(name="alice", mechanism=MECHANISMS["SCRAM-SHA-256"], **KEYS._asdict()),
        *(DelegationTokenRecord(owner="User:alice", token_id=f"{MARKER}{number}") for number in range(2)),
    ]
    return write_cluster_directory(tmp_path / "source", extra_records=records)


def read_files(root):
    return b"".join(path.read_bytes() for path in sorted(root.rglob("*")) if path.is_file())


def check_replaced(image):
    values = str([[getattr(record, name) for name in record.FIELDS] for record in image.records()])
    assert [text for text in (MARKER, COPIED_HOST) if text in values] == []
    assert image.configs[OWNER].items() >= (PUBLIC | dict.fromkeys(SECRETS, HIDDEN)).items()
    (credential,) = image.credentials.values()
    assert (credential.name, len(image.tokens)) == ("alice", 2)
    assert {credential.salt, credential.stored_key, credential.server_key}.isdisjoint(KEYS)


def test_log_that_a_client_fetches_from_a_copy_has_no_secret(source):
    before = read_files(source)
    with running_cluster(from_=source, nodes="1=4.4,2=4.4") as copy:
        check_replaced(read_cluster(copy.bootstrap).loaded.image)
    assert read_files(source) == before


def test_copy_of_a_running_cluster_has_no_secret_and_its_source_keeps_all(source):
    with running(data_dir=source) as cluster:
        with running(from_controller=cluster.bootstrap) as copy:
            check_replaced(read_cluster(copy.bootstrap).loaded.image)
        assert read_cluster(cluster.bootstrap).loaded.image.configs[OWNER][PASSWORD] == MARKER


def test_data_directory_of_a_copy_has_no_secret(source, tmp_path):
    with running(from_=source, data_dir=tmp_path / "copy"):
        pass
    stored = read_files(tmp_path / "copy")
    assert [secret for secret in (MARKER.encode(), KEYS.stored_key, KEYS.salt) if secret in stored] == []


def secure(protocols, *settings):
    listeners = "listeners=CONTROLLER://127.0.0.1:0,CLIENT://127.0.0.1:0"
    return [listeners, f"listener.security.protocol.map={protocols}", *settings]


ALL_SASL = "CONTROLLER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT"
SCRAM = "sasl.enabled.mechanisms=SCRAM-SHA-256"


@pytest.mark.parametrize(
    ("options", "keeps_keys"),
    [
        ({"override": secure(ALL_SASL, SCRAM)}, True),
        ({"tls": "auto", "override": "ssl.client.auth=required"}, True),
        ({"tls": "auto"}, False),
        ({"override": secure("CONTROLLER:SASL_PLAINTEXT,CLIENT:PLAINTEXT", SCRAM)}, False),
        ({"override": secure(ALL_SASL, "sasl.enabled.mechanisms=OAUTHBEARER", f"{HANDLER}={UNSECURED}")}, False),
    ],
    ids=["SASL", "client certificates", "TLS alone", "one open listener", "unsecured tokens"],
)
def test_scram_keys_are_kept_only_if_every_listener_authenticates(source, tmp_path, options, keeps_keys, caplog):
    with running(from_=source, data_dir=tmp_path / "copy", **options):
        assert ("SCRAM users cannot authenticate" in caplog.text) is not keeps_keys
    image = load(MetadataDirectory.find(tmp_path / "copy")).image
    (credential,) = image.credentials.values()
    assert (credential.stored_key == KEYS.stored_key, image.configs[OWNER][PASSWORD]) == (keeps_keys, HIDDEN)
    assert (tmp_path / "copy" / KEPT_SCRAM_KEYS).exists() is keeps_keys


@pytest.fixture
def copy_with_keys(source, tmp_path):
    with running(from_=source, data_dir=tmp_path / "copy", override=secure(ALL_SASL, SCRAM)):
        return tmp_path / "copy"


@pytest.mark.parametrize(
    "options",
    [{}, {"tls": "auto"}, {"override": secure("CONTROLLER:SASL_PLAINTEXT,CLIENT:PLAINTEXT", SCRAM)}],
    ids=["no security", "TLS alone", "one open listener"],
)
def test_copy_with_keys_starts_again_only_with_authentication(copy_with_keys, options):
    before = read_files(copy_with_keys / "__cluster_metadata-0")
    with pytest.raises(DirectoryError, match="has the SCRAM keys"), running(data_dir=copy_with_keys, **options):
        pass
    assert read_files(copy_with_keys / "__cluster_metadata-0") == before

    with running(data_dir=copy_with_keys, override=secure(ALL_SASL, SCRAM)):
        assert (copy_with_keys / KEPT_SCRAM_KEYS).exists()


def test_open_copy_of_a_copy_with_keys_has_none(copy_with_keys):
    with running(from_=copy_with_keys) as copy:
        check_replaced(read_cluster(copy.bootstrap).loaded.image)


def test_directory_without_the_marker_starts_without_authentication(copy_with_keys):
    (copy_with_keys / KEPT_SCRAM_KEYS).unlink()
    with running(data_dir=copy_with_keys) as mock:
        (credential,) = read_cluster(mock.bootstrap).loaded.image.credentials.values()
    assert credential.stored_key == KEYS.stored_key


def test_secured_copy_without_keys_starts_again_without_authentication(copy_directory, tmp_path):
    with running(from_=copy_directory, data_dir=tmp_path / "second", override=secure(ALL_SASL, SCRAM)):
        pass
    with running(data_dir=tmp_path / "second") as mock:
        check_replaced(read_cluster(mock.bootstrap).loaded.image)


def test_unfinished_copy_loses_its_marker_with_its_keys(source, copy_with_keys):
    (copy_with_keys / UNFINISHED_COPY).touch()
    with running(from_=source, data_dir=copy_with_keys):
        pass
    assert KEYS.stored_key not in read_files(copy_with_keys)
    assert not (copy_with_keys / KEPT_SCRAM_KEYS).exists()


def test_user_of_the_cluster_can_authenticate_at_a_secured_copy(source):
    jaas = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="wonderland";'
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": jaas}
    with running(from_=source, override=secure(ALL_SASL, SCRAM)) as copy:
        assert OWNER in read_cluster(copy.bootstrap, config=ClientConfig.from_properties(settings)).loaded.image.configs


def plan_from(directory, *options):
    result = run(kafka_upgrade.main, "plan", "--from", directory, "--release-version=4.4", "--format=json", *options)
    report = json.loads(result.out)
    return {key: report[key] for key in ("blockers", "warnings", "notChecked")}


@pytest.fixture
def copy_directory(source, tmp_path):
    with running(from_=source, data_dir=tmp_path / "copy", release="4.0"):
        return tmp_path / "copy"


def list_config_findings(report, key):
    return [text for text in report[key] if any(name in text for name in (*SECRETS, *PUBLIC))]


def test_password_that_a_start_compares_with_the_file_is_not_checked_in_a_copy(source, copy_directory, tmp_path):
    path = tmp_path / "server.properties"
    path.write_text(
        f"process.roles=broker\nnode.id={BROKER.broker_id}\nlisteners=EXT://:9092\ninter.broker.listener.name=EXT\n"
        "controller.listener.names=CONTROLLER\nlistener.security.protocol.map=EXT:SSL,CONTROLLER:PLAINTEXT\n"
        f"controller.quorum.bootstrap.servers=c:9093\n{PASSWORD}={MARKER}\n"
    )
    original, copied = (plan_from(directory, "--server-properties", path) for directory in (source, copy_directory))
    for key in ("blockers", "warnings"):
        assert list_config_findings(copied, key) == list_config_findings(original, key)
    assert list_config_findings(original, "notChecked") == []
    assert PASSWORD in str(copied["notChecked"])


def test_custom_config_is_not_audited_in_a_copy(copy_directory, tmp_path):
    path = tmp_path / "constraints.toml"
    path.write_text('[[config]]\nname = "plugin.limit"\ntype = "INT"\ndefault = "1"\n')
    report = plan_from(copy_directory, "--config-constraints", path)
    assert "plugin.limit" not in str(report["blockers"])
    assert "lacks the dynamic values of plugin.limit" in str(report["notChecked"])
