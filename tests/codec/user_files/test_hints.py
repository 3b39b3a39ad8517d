"""A mistake in a command or a file gets a message that names its cause."""

import pytest

from kafkaproto import SchemaSet, UnknownMessageError
from kafkaproto.config import ConfigError
from kafkaproto.schema.bundled_index import MESSAGES, OVERLAYS
from kafkaproto.security.jaas import parse_jaas, parse_jaas_file
from kafkaproto.tools.inspect.kafkaproto_command import main


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("kafka-cluster decomission-controller -C a:1 --id 9990", "(did you mean decommission-controller?)"),
        ("kafka-cluster -C X decomission-controller --id 9990", "(did you mean decommission-controller?)"),
        ("kafka-cluster -C a:1 --id 9990 decomission-controller", "(did you mean decommission-controller?)"),
        ("kafka-cluster zzz --id decomission-controller", "invalid choice: 'zzz'"),
        ("kafka-features --bootstrap-server a:1 upgarde --feature a=1", "(did you mean upgrade?)"),
        ("explian --full 00", "(did you mean explain?)"),
        ("schemas shwo --json ConfigRecord", "(did you mean show?)"),
        ("kafka-cluster zzz -C a:1", "invalid choice: 'zzz'"),
        ("kafka-cluster -C a:1 cluster-id", "-C must come after the command"),
    ],
)
def test_misspelled_command_is_not_blamed_on_its_options(arguments, message, capsys):
    with pytest.raises(SystemExit):
        main(arguments.split())
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("overlay", "name"),
    [(overlay, name) for overlay, names in OVERLAYS.items() for name in names if name not in MESSAGES],
)
def test_message_of_an_overlay_names_the_overlay(overlay, name):
    with pytest.raises(UnknownMessageError, match=f"--overlay {overlay}"):
        SchemaSet.bundled().schema(name)


def test_api_of_an_overlay_names_its_request_and_the_overlay(capsys):
    assert main(["encode", "DecommissionController", "0", "{}"]) == 2
    assert "DecommissionControllerRequest is in an overlay: use --overlay decommission" in capsys.readouterr().err


def test_name_of_an_api_suggests_its_request_and_response(capsys):
    assert main(["decode", "UnregisterController", "0", "0000270600"]) == 2
    assert "UnregisterControllerRequest or UnregisterControllerResponse is meant?" in capsys.readouterr().err


def test_overlay_that_is_in_use_is_not_suggested():
    with pytest.raises(UnknownMessageError, match="DecommissionControllerRequest or DecommissionControllerResponse is"):
        SchemaSet.bundled("decommission").schema("DecommissionController")


@pytest.mark.parametrize("line_break", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('A {\n m required\n a="x"\n b="hunter2"\n};', r"semicolon at the end of each login module \(line 4\)"),
        ("/* \n */ A {\n m required\n};", r"semicolon at the end of each login module \(line 3\)"),
        ('A {\n m required a="hunter2"\n n optional;\n};', r"semicolon at the end of each login module \(line 2\)"),
        ('A {\n m required a="hunter2"', r"semicolon \(line 2\)"),
        ('\nA {\n m required a="hunter2";\n', r"section that isn't closed with }; \(line 2\)"),
        ("A {};\nB {\n m required;\nC {\n m required;\n};", r"section that isn't closed with }; \(line 2\)"),
        ("A {", r"section that isn't closed with }; \(line 1\)"),
        ("A {\n m required;\n}\nB {};", r"semicolon after each section \(line 3\)"),
        ("A {\n m required\n a hunter2;\n};", r"NAME=VALUE as its option 1.*\(line 3\)"),
        ('A {\n m required a="hunter2;\n};', r"quote.*\(line 2\)"),
    ],
)
def test_error_in_a_jaas_file_names_its_line(text, message, line_break):
    with pytest.raises(ConfigError, match=message) as caught:
        parse_jaas_file(text.replace("\n", line_break))
    assert "hunter2" not in str(caught.value)


def test_error_in_a_jaas_property_has_no_line_number():
    with pytest.raises(ConfigError, match=r"must end with a semicolon$"):
        parse_jaas('m required a="b"')
