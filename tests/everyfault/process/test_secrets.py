"""Quoted output hides the secrets that a process was given, and keeps all other words."""

import json
import os
import shlex
import sys
from itertools import count

import pytest

from everyfault.application.model.output import quote_text, shorten
from everyfault.process.client_process import OUTPUT_BYTES, ClientProcess, decode_tail
from everyfault.process.secrets import Secrets
from everyfault.report.redaction import Redactor
from everyfault.report.title import name_program
from kafkaproto.common.command_options import OptionError
from tests.everyfault.report.application_reports import build_loss, build_report
from tests.support.growth import grows_in_proportion

SECRET = "Zx9q7Lm2Vb"


def hide(text, *command):
    return Redactor({}, command).output_secrets.hide(text)


@pytest.mark.parametrize(
    "command",
    [
        [SECRET],
        [f"--unknown={SECRET}"],
        ["env", f"UNKNOWN={SECRET}", "app"],
        [f"-p{SECRET}"],
        ["-H", f"Authorization: Bearer {SECRET}"],
        ["-u", f"app:{SECRET}"],
        [f"app:{SECRET}@tcp(db)/app"],
        [f"https://hooks.example.com/services/{SECRET}"],
        [f"https://{SECRET}@example.com/1"],
        [f"jdbc:postgresql://db/app?user=app&sig={SECRET}"],
        ["sh", "-c", f"tool '{SECRET}' | sort"],
        [json.dumps({"user": "app", "code": SECRET})],
    ],
    ids=" ".join,
)
def test_opaque_part_of_an_argument_is_hidden_when_it_is_printed_alone(command):
    assert hide(f"using {SECRET}.", *command) == "using [hidden]."


@pytest.mark.parametrize(
    "value",
    ["wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "c2VjcmV0MTIz==", "hunter2", "p@ss:w0rd!", "xKqPzWvR", "a1B2c3=x"],
)
def test_opaque_argument_is_hidden_whole(value):
    assert hide(f"got '{value}'", "app", value) == "got '[hidden]'"


@pytest.mark.parametrize(
    "name",
    ["PGPASSWORD", "MYSQL_PWD", "AWS_SECRET_ACCESS_KEY", "GITHUB_TOKEN", "SECRET_KEY_BASE", "ENCRYPTION_KEY", "DBPASS"],
)
def test_inherited_variable_whose_name_suggests_a_secret_is_hidden(name, monkeypatch):
    monkeypatch.setenv(name, SECRET)

    assert hide(f"using {SECRET}") == "using [hidden]"


@pytest.mark.parametrize(
    ("name", "template", "secret"),
    [
        ("DB_PASSWORD_PROD", "{}", "correct-horse-battery"),
        ("PIP_INDEX_URL", "https://{}@packages.example.com/simple", SECRET),
        ("STORAGE", "AccountName=app;AccountKey={};Suffix=example.com", "a1/B2+c3D4=="),
        ("DB_PASSWORD", "{}", os.fsdecode(b"gr\xf6sse-42")),
    ],
)
def test_secret_within_an_inherited_variable_is_hidden(name, template, secret, monkeypatch):
    monkeypatch.setenv(name, template.format(secret))

    assert hide(f"{name} -> {secret}") == f"{name} -> [hidden]"


@pytest.mark.parametrize(
    "words",
    [["-pW1nter#24"], ["-u", "app:W1nter#24"], ["--pin", "W1nter#24"], ["-X", 'jaas=M password="W1nter#24";']],
    ids=" ".join,
)
def test_word_of_a_shell_script_is_hidden_like_an_argument(words):
    script = f"tool {shlex.join(words)}|sort || echo 'cannot connect'"

    assert (
        hide("cannot connect with W1nter#24", "bash", "-euo", "pipefail", "-c", script)
        == "cannot connect with [hidden]"
    )


def test_script_with_an_unpaired_quote_is_still_searched():
    script = "# don't retry\ntool -u 'app:W1nter#24'"

    assert hide("using W1nter#24", "sh", "-c", script) == "using [hidden]"


@pytest.mark.parametrize("password", ["wonderland", "first@second", "caf%C3%A9-au-lait"])
def test_password_of_an_inherited_url_is_hidden_whole(password, monkeypatch):
    monkeypatch.setenv("DATABASE_URL", f"postgres://app:{password}@db:5432/app")

    assert hide(f"postgres://app:{password}@db:5432/app") == "postgres://app:[hidden]@db:5432/app"
    assert hide(f"{password} café-au-lait").startswith("[hidden] [hidden]" if "%" in password else "[hidden] ")


def test_password_of_an_unknown_url_is_hidden():
    assert hide("amqp://:a@b@one,amqp://app:c@two") == "amqp://:[hidden]@one,amqp://app:[hidden]@two"


@pytest.mark.parametrize("show", [repr, json.dumps, lambda text: quote_text(json.dumps(text))])
def test_escaped_secret_is_hidden(show):
    password = "größe\\'\"Vb7"

    assert "Vb7" not in hide(show(password), "--password", password)


@pytest.mark.parametrize(
    "word",
    [
        "orders",
        "order-events.v2",
        "--from-beginning",
        "SCRAM-SHA-256",
        "com.example.OrderService",
        "enable.idempotence=true",
        "--timeout=30000",
        "1700000000000",
        "500ms",
        "kafka1.example.com:9092,10.0.0.2:9092",
        "http://localhost:8080/users/a@b",
        "missing/relay2.py",
        sys.executable,
        "python3",
        "{input_topic}",
        "orders-v2-dlq,k8s-events",
        "ORD-2024-001",
        "2024-01-15",
        "orders.DLT",
        "http://localhost:8080/oauth2/callback",
        "build/libs/missing",
        "http://127.0.0.1:8080/api/v1/payments",
    ],
)
def test_plain_word_number_path_or_address_stays(word):
    assert hide(f"cannot use {word}", word) == f"cannot use {word}"


@pytest.mark.parametrize("password", ["1", "a", "test", "error", "postgres", "password", "123456"])
def test_short_or_common_secret_is_hidden_only_after_its_name(password, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", password)
    ordinary = f"key='{password}' value='{{\"id\": {password}}}': the {password} has failed"

    assert hide(ordinary) == ordinary
    for form in ("PGPASSWORD={}", "'password': '{}'", "['--password', '{}']", "--password {} x"):
        assert hide(form.format(password)).replace("[hidden]", "password") == form.format("password")


def test_directory_and_settings_with_a_secret_word_in_their_names_stay(monkeypatch, tmp_path):
    variables = {
        "PWD": str(tmp_path),
        "TOKEN_TTL": "3600000",
        "PARTITION_KEY": "customer_number",
        "AUTH_MODE": "production",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    text = " ".join(variables.values())

    assert hide(text) == text


@pytest.mark.parametrize("overhang", [5, 1500])
def test_secret_that_the_cut_of_a_long_output_splits_is_hidden(overhang):
    password = "Vb7 " * 400
    output = f"first {password}".ljust(len(f"first {password}") - overhang + OUTPUT_BYTES, ".")

    with Redactor({}, ["--password", password]).output_secrets.activate():
        assert "7" not in decode_tail(output.encode())


def test_short_secret_in_a_coloured_log_is_hidden():
    with Redactor({}, ["--password", "changeme"]).output_secrets.activate():
        assert decode_tail(b"\x1b[36mpassword\x1b[0m=\x1b[35mchangeme\x1b[0m") == "password=[hidden]"


@pytest.mark.parametrize("name", ["DB_PASSWORD_PROD", "DBPASS", "DB_CREDENTIALS", "REDIS_AUTH", "SIGNING_KEY"])
def test_plain_value_is_hidden_after_the_name_of_its_variable(name, monkeypatch):
    monkeypatch.setenv(name, "changeme")

    assert hide(repr({name: "changeme"})) == repr({name: "[hidden]"})


def test_long_password_is_hidden_inside_a_word(monkeypatch):
    monkeypatch.setenv("DB_PASSWORD", "wonderland")

    assert hide("mysql -pwonderland") == "mysql -p[hidden]"


def test_authorization_field_of_a_request_is_hidden_but_not_an_id():
    body = {"authorization": "Bearer abc", "authorization_id": "A7"}

    assert Redactor({}).text(json.dumps(body)) == json.dumps({**body, "authorization": "[hidden]"})


@pytest.mark.parametrize(
    "form",
    [
        'connecting with password="{} and more" to db',
        "Settings(user='app', password='{} and more')",
        "{{'sasl.password': '{}', 'id': 7}}",
        '{{"clientSecret" : "{}", "id": 7}}',
        '{{"token":{},"id":7}}',
        "host=db password={} dbname=app",
        "Config(password={}, user=app)",
        "\tssl.key.password = {}",
        "DB_PASSWORD_PROD={}",
        "  api_key: {}",
        "{{User:app SecretKey:{}}}",
        "{{ password: '{}' }}",
        '{{:password=>"{}"}}',
        "Authorization: {}",
        "{{'Authorization': ['{}']}}",
        "headers: [('api_token', b'{}')]",
        "password :\t{}",
        "['password' => '{}']",
        "Map(password -> {}, user -> app)",
        "SIGNING_KEY={}",
        "/run/secrets/password: {}",
        "basic.auth.user.info={}",
        "<password>{}</password>",
        "GET /x?access_token={}&id=7",
        "running tool --db-password {} --verbose",
        "Command '['tool', '--token', '{}']' failed",
    ],
    # The name of the test is in an environment variable, which must not have a secret.
    ids=count(),
)
@pytest.mark.parametrize("value", ["changeme", "p&s$;w0,rd!"])
def test_unknown_value_is_hidden_after_the_name_of_a_secret(form, value):
    hidden = hide(form.format(value))

    assert hidden == form.replace(" and more", "").format("[hidden]")
    assert hide(hidden) == hidden


@pytest.mark.parametrize("value", ["Bearer abc.def", "Token abc", "[Basic YTpi]"])
def test_credentials_of_a_header_are_hidden_with_their_scheme(value):
    assert hide(f"Authorization: {value} sent") == "Authorization: [hidden] sent"


@pytest.mark.parametrize(
    "text",
    [
        'FATAL: password authentication failed for user "app"',
        "SyntaxError: Unexpected token < in JSON at position 0",
        "KafkaError{code=TOPIC_AUTHORIZATION_FAILED,val=29}",
        "NoCredentialsError: Unable to locate credentials",
        "at auth::token::refresh (token.rs:7)",
        "password-resets: key='1' value='A7001'",
        "tool --no-password --verbose",
        "POST http://idp/oauth/token: 401 Unauthorized",
        "if token == None:",
    ],
    ids=count(),
)
def test_message_that_only_mentions_a_secret_stays(text):
    assert hide(text) == text


@pytest.mark.extended
@pytest.mark.parametrize(
    ("start", "piece"),
    [("", "token"), ("token", " "), ("token=", "\\"), ("token=x", ","), ("token=x", "&a"), ("", "://a"), ("", " --a")],
    ids=count(),
)
def test_search_for_named_values_takes_linear_time(start, piece):
    assert grows_in_proportion(lambda size: f"{start}{piece * size}x", Secrets().hide, size=2000)


def test_requests_of_a_report_lack_the_bytes_of_their_records():
    body = {"topicData": [{"name": "orders", "partitionData": [{"index": 0, "records": "WngtOXE3"}]}]}
    result = build_loss()._replace(requests=[{"api": "Produce", "body": body}])

    ((request,),) = (each.requests for each in Redactor({}).report(build_report(result)).results)

    assert request["body"] == {
        "topicData": [{"name": "orders", "partitionData": [{"index": 0, "records": "[left out]"}]}]
    }


def test_topic_stays_after_an_authorization_error():
    assert hide("TopicAuthorizationFailedError: orders", "orders") == "TopicAuthorizationFailedError: orders"


@pytest.mark.parametrize("topic", ["invoices", "inventory"])
def test_case_keeps_a_topic_that_is_also_a_password(topic):
    name = f"rejected-batch topic={topic}@Produce#1"
    redactor = Redactor({}, ["--password", topic])

    assert f"--faults '{name}'" in str(redactor.report(build_report(build_loss(name=name))))


@pytest.mark.parametrize("program", [f"STRIPE_KEY={SECRET}", f"tool -p{SECRET}"])
async def test_error_for_a_command_that_needs_a_shell_has_no_argument(program):
    with pytest.raises(OptionError, match=r"cannot run (STRIPE_KEY=|tool )…: "):
        await ClientProcess().run([program], keeps_stdout=False)


def test_secret_that_an_excerpt_of_a_record_splits_is_hidden():
    with Redactor({}, ["--password", SECRET]).output_secrets.activate():
        assert shorten("." * 112 + SECRET) == "." * 112 + "[hidden]"
        assert shorten(f"{SECRET} rest", start=3) == "[hidden] rest"


def test_sentences_of_a_report_keep_an_opaque_topic():
    assert Redactor({}, ["relay", "orders2024"]).text("it writes to orders2024") == "it writes to orders2024"


@pytest.mark.parametrize(
    ("command", "title"),
    [
        ([sys.executable, "-u", __file__, "--config", __file__], f"{sys.executable.split('/')[-1]} test_secrets.py"),
        (["env", f"TOKEN={SECRET}", "sh", "-c", f"tool {SECRET}"], "sh"),
        (["/opt/kafka/bin/kafka-topics.sh", "--password", "absent.py"], "kafka-topics.sh"),
    ],
)
def test_title_has_only_the_program_and_its_script(command, title):
    assert name_program(command) == title
