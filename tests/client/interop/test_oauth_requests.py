"""Kafka's tools and ours send the same token requests for the same files."""

import json

import jwt
import pytest

from kafkaupgrade.commands import kafka_upgrade
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.oauth_provider import (
    ASSERTION,
    JWT_BEARER,
    SECRET,
    create_key,
    write_key,
    write_properties,
    write_server_properties,
)
from tests.support.real_kafka.nodes import reserve_port
from tests.support.real_kafka.our_tools import run_our_tool
from tests.support.releases import NEWEST


def assert_no_secret(provider, output):
    assertions = [
        value for request in provider.requests for name, value in request.form.items() if name.endswith("assertion")
    ]
    for secret in (SECRET, *provider.tokens, *assertions):
        assert secret not in output


def normalize(request):
    """Replace an assertion with its verified content, without what differs between two runs."""
    form = dict(request.form)
    for name in form.keys() & {"assertion", "client_assertion"}:
        claims = jwt.decode(form[name], create_key().public_key(), ["RS256"], options={"verify_aud": False})
        times = {claim: claims[claim] - claims["iat"] for claim in claims.keys() & {"iat", "exp", "nbf"}}
        form[name] = jwt.get_unverified_header(form[name]), claims | times | {"jti": "jti" in claims}
    return request._replace(form=form)


@pytest.fixture
def compare(provider, kafka_tools, make_mock_controller, tmp_path, monkeypatch):
    """Run both tools, and return the one request on which they agree."""
    kafka_tools(NEWEST)
    mock = make_mock_controller(config=write_server_properties(tmp_path))

    def run(settings, *java_options):
        settings = provider.client_settings | {"sasl.oauthbearer.scope": "read write"} | settings
        path = write_properties(tmp_path / "client.properties", settings)
        arguments = ["cluster-id", "--bootstrap-controller", mock.bootstrap, "--command-config", path]
        files = ",".join(value for name, value in settings.items() if name.endswith(".file"))
        tools = KafkaTools(NEWEST)
        tools.jvm_options = [
            f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={settings['sasl.oauthbearer.token.endpoint.url']}",
            f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.files={files}",
            *java_options,
        ]
        monkeypatch.setenv("KAFKA_OPTS", " ".join(tools.jvm_options))
        for result in (tools.cluster(*arguments), run_our_tool("kafka_cluster", *arguments)):
            assert result.returncode == 0, result.stderr
            assert_no_secret(provider, result.stdout + result.stderr)
        kafkas, ours = map(normalize, provider.requests)
        assert ours == kafkas
        return ours

    return run


GRANTS = pytest.mark.parametrize("grant", [{}, JWT_BEARER], ids=["client assertion", "jwt-bearer"])


@GRANTS
def test_assertion_file_replaces_the_secret(compare, tmp_path, grant):
    path = tmp_path / "assertion"
    path.write_text(jwt.encode({"sub": "pod"}, create_key(), "RS256"))

    assert compare(grant | {ASSERTION + "file": str(path)}).authorization is None


@GRANTS
def test_signed_assertion_has_the_same_header_and_claims(compare, tmp_path, grant):
    template = tmp_path / "template.json"
    template.write_text(json.dumps({"header": {"kid": "7", "typ": "x"}, "payload": {"sub": "template", "exp": 1}}))
    settings = {
        ASSERTION + "private.key.file": write_key(tmp_path / "key.pem", create_key()),
        ASSERTION + "template.file": str(template),
        ASSERTION + "claim.iss": "operator",
        ASSERTION + "claim.sub": "setting",
        ASSERTION + "claim.aud": "provider",
        ASSERTION + "claim.jti.include": "true",
    }

    assert compare(grant | settings).authorization is None


@pytest.mark.parametrize(("urlencode", "decoded_scope"), [("false", "a b"), ("true", "a%20b")])
def test_scope_is_url_encoded_only_on_request(compare, urlencode, decoded_scope):
    request = compare({"sasl.oauthbearer.scope": "a%20b", "sasl.oauthbearer.header.urlencode": urlencode})

    assert request.form["scope"] == decoded_scope


def test_secret_goes_through_the_proxy(compare, provider):
    url = f"http://127.0.0.1:{reserve_port()}/token?realm=a"
    proxy = ["-Dhttp.proxyHost=127.0.0.1", f"-Dhttp.proxyPort={provider.server_port}", "-Dhttp.nonProxyHosts="]

    assert compare({"sasl.oauthbearer.token.endpoint.url": url}, *proxy).target == url


def test_blocked_wait_requests_one_token(provider, make_mock_cluster, tmp_path, capsys):
    mock = make_mock_cluster(
        config=write_server_properties(tmp_path), nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0"
    )
    mock.kill(3)
    path = write_properties(tmp_path / "client.properties", provider.client_settings)
    connection = ["--bootstrap-controller", mock.bootstrap, "--command-config", path]

    assert kafka_upgrade.main(["ok-to-stop", *connection, "--node-id", "2", "--wait", "5"]) == 1

    output = "".join(capsys.readouterr())
    assert "majority" in output
    assert len(provider.requests) == 1
    assert_no_secret(provider, output)
