r"""The parsers' regular expressions match alike on every supported Python, and take linear time.

Before 3.11.5, a possessive repeat of a group keeps the characters that its last, failed attempt has consumed: there,
``(?:\.\w)*+`` matches the dot in ``.!``. An atomic group gives them back, so write ``(?>\.\w)*+``. Unlike a plain
repeat, that needs no memory per repetition.
"""

import ast
import re
from contextlib import suppress
from pathlib import Path

import pytest

from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.escapes import parse_escaped_string
from kafkaproto.common.text_files import parse_toml
from kafkaproto.security.jaas import parse_jaas, parse_jaas_file
from kafkaupgrade.inspection.node_files.environment import parse_environment
from kafkaupgrade.inspection.node_files.properties import identify_other_format, is_config_name
from mockcontroller.security.principal_mapping import PrincipalRules
from tests.repository.source_files import SOURCES
from tests.support.growth import grows_in_proportion

pytestmark = pytest.mark.debian


POSSESSIVE_END = r"\)\s*(?:[*+?]|\{[\d,]+\})\+"
TOKEN = re.compile(rf"\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|(?P<start>\((?:\?>)?)|(?P<end>{POSSESSIVE_END}|\))", re.DOTALL)
"""An escape or a character class, in which parentheses are text, or else the start or the end of a group."""


def has_unportable_repeat(pattern):
    starts = []
    for token in TOKEN.finditer(pattern):
        if token["start"]:
            starts.append(token["start"])
        elif token["end"]:
            start = starts.pop() if starts else None
            if token["end"] != ")" and start != "(?>":
                return True
    return False


def iter_strings(node):
    """Yield the string literals in a syntax tree. An f-string comes whole, without its fields."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(part.value for part in node.values if isinstance(part, ast.Constant))
    elif isinstance(node, ast.Constant) and isinstance(node.value, str | bytes):
        yield node.value if isinstance(node.value, str) else node.value.decode("latin-1")
    else:
        for child in ast.iter_child_nodes(node):
            yield from iter_strings(child)


def test_each_possessive_repeat_of_a_group_is_atomic():
    sources = [path.read_text("utf-8") for path in SOURCES.values()]
    trees = [ast.parse(source) for source in sources if re.search(POSSESSIVE_END, source)]

    assert trees
    assert [text for tree in trees for text in iter_strings(tree) if has_unportable_repeat(text)] == []


@pytest.mark.parametrize("pattern", [r"(?:ab)*+", r"(a(?>b))++", r"(?>x)(?:[(]b){2,}+", r"(?P<name>\(?>a)?+"])
def test_unportable_repeat_is_found(pattern):
    assert has_unportable_repeat(pattern)


@pytest.mark.parametrize("pattern", [r"(?>a(?:b))*+", r"(?:ab)*", r"\)*+", r"[)]++"])
def test_portable_repeat_is_accepted(pattern):
    assert not has_unportable_repeat(pattern)


@pytest.mark.parametrize(("name", "is_valid"), [("a.b", True), ("a.b.", False), ("a..b", False), ("a.", False)])
def test_dotted_config_name_has_no_empty_part(name, is_valid):
    assert is_config_name(name) is is_valid


def test_literal_may_have_the_other_kind_of_quote():
    assert parse_escaped_string(r"""'a\"b' """) == b'a"b'


def test_literals_after_an_unclosed_quote_are_rejected():
    with pytest.raises(DumpError, match="not closed"):
        parse_escaped_string(r""""a\"b 'c' 'd' """)


def parse_environment_file(text):
    parse_environment(Path("kafka.env"), text)


def identify_format(text):
    identify_other_format(Path("server.properties"), text)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("parse", "start", "piece", "end"),
    [
        (parse_jaas, 'M required a="', "x", ""),
        (parse_jaas, 'M required a="', '\\"', ""),
        (parse_jaas, "M required", ' a="b"', ";"),
        (parse_jaas_file, "", "/* ", ""),
        (parse_jaas_file, "", "/**/ //\n", "'"),
        (parse_escaped_string, '"', '\\"', ""),
        (parse_escaped_string, "b'\"", "\\'\\\"", ""),
        (parse_escaped_string, "", "'a' ", ""),
        (parse_toml, "", ',"\\"', ""),
        (parse_toml, "", '"a".', ""),
        (parse_environment_file, 'A="', '\\"\n', ""),
        (parse_environment_file, "", 'A="x\n', ""),
        (identify_format, "a:\n", " #\n", "b"),
        (identify_format, "", "a:\n\n", ""),
        (is_config_name, "a", ".a", "."),
        (PrincipalRules, "", " ", "x"),
        (PrincipalRules, "RULE:", "\\/", ""),
    ],
)
def test_hostile_input_takes_linear_time(parse, start, piece, end):
    def parse_or_reject(text):
        with suppress(ValueError, DumpError):
            parse(text)

    assert grows_in_proportion(lambda size: start + piece * size + end, parse_or_reject, size=2000)
