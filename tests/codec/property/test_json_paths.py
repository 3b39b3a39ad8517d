"""Tests that the JSON converters in C and in compiled Python either reject a value or agree with the interpreter."""

import json
import random
from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

from kafkaproto import Struct
from kafkaproto.backends.compiler.json_functions import json_converter
from kafkaproto.jsonform import JsonForm
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.codec.random_messages import PAIRS, random_message
from tests.support.seeding import ROUNDS, SEED

from .all_paths import get_codec, is_identical

ODD_VALUES = [
    None,
    True,
    -1,
    2**15,
    2**64,
    1.5,
    "",
    "NaN",
    "A" * 22,
    "+" * 22,
    "QQ==",
    "Q===",
    "Q=Q=",
    "é",
    b"x",
    (),
    [1],
    {},
    ErrorCode.NOT_CONTROLLER,
]
"""Values whose type, range or base64 form is invalid for most fields."""

MIN_ACCEPTED_SHARE = 0.97
"""Without a minimum, a converter could pass by leaving every value to the interpreter."""


class Converters(NamedTuple):
    """The converters of one message version in one direction."""

    interpret: Callable
    fast: dict[str, Callable]
    """By name. The default one is in C if the extension is built."""


def iter_containers(value):
    """Yield every dict and struct in a value, at any depth."""
    if isinstance(value, list):
        for item in value:
            yield from iter_containers(item)
    elif isinstance(value, dict | Struct):
        yield value
        items = value.values() if isinstance(value, dict) else (getattr(value, name) for name in value.FIELDS)
        yield from iter_containers(list(items))


def damage_in_place(rng, value):
    """Replace, add or delete one random field, in place."""
    target = rng.choice(list(iter_containers(value)))
    if isinstance(target, dict):
        key = rng.choice([*target, "unknown"])
        target[key] = rng.choice(ODD_VALUES)
        if rng.random() < 0.2:
            del target[key]
    elif target.FIELDS:
        setattr(target, rng.choice(target.FIELDS), rng.choice(ODD_VALUES))


class ConverterChecker:
    """Compares the fast converters of one direction with the interpreter, and counts the intact values they accept."""

    def __init__(self, is_equal):
        self._is_equal = is_equal
        self._tried = Counter()
        self._accepted = Counter()

    def check_intact(self, value, converters, *, case):
        self._tried.update(converters.fast.keys())
        self._accepted.update(self.check(value, converters, case=case))

    def check(self, value, converters, *, case):
        """Check the result of each fast converter that accepts the value, and return the names of those."""
        accepting = []
        for name, convert in converters.fast.items():
            try:
                result = convert(value)
            except Exception:  # A fast converter may raise any error to leave a value to the interpreter.
                continue
            assert self._is_equal(result, converters.interpret(value)), f"{name} converter, {case}"
            accepting.append(name)
        return accepting

    def check_most_intact_values_were_accepted(self):
        for name, tried_count in self._tried.items():
            assert self._accepted[name] > MIN_ACCEPTED_SHARE * tried_count, name


def is_same_json(left, right):
    """Compare by repr, since ``==`` ignores the order of keys and equates 1, 1.0 and True."""
    return repr(left) == repr(right)


def build_json_writers(codec):
    compiled = json_converter(codec.layout, codec.classes, to_json=True)
    interpreter = JsonForm(codec.layout, codec.message)
    return Converters(interpreter.to_json, fast={"default": codec.to_json, "compiled Python": compiled})


def build_json_readers(codec):
    compiled = json_converter(codec.layout, codec.classes, to_json=False)
    interpreter = JsonForm(codec.layout, codec.message)
    return Converters(interpreter.from_json, fast={"default": codec.from_json, "compiled Python": compiled})


def draw_message(rng, name, version):
    """Draw a message without unknown tags, which JSON cannot represent."""
    message = random_message(rng, name, version)
    for struct in iter_containers(message):
        struct.unknown_tagged_fields = ()
    return message


def check_message_version(name, version, *, to_json_checker, from_json_checker):
    """Check both directions on random messages of one version."""
    rng = random.Random(f"{SEED} {name} {version}")
    case = f"KAFKAPROTO_SEED={SEED}: {name} version {version}"
    codec = get_codec(name, version)
    writers = build_json_writers(codec)
    readers = build_json_readers(codec)
    for _ in range(ROUNDS):
        message = draw_message(rng, name, version)
        document = json.loads(json.dumps(writers.interpret(message)))
        to_json_checker.check_intact(message, writers, case=case)
        from_json_checker.check_intact(document, readers, case=case)

        damage_in_place(rng, message)
        damage_in_place(rng, document)
        to_json_checker.check(message, writers, case=case)
        from_json_checker.check(document, readers, case=case)


def test_fast_converters_agree_with_the_interpreter_for_every_message_version():
    to_json_checker = ConverterChecker(is_equal=is_same_json)
    from_json_checker = ConverterChecker(is_equal=is_identical)

    for name, version in PAIRS:
        check_message_version(name, version, to_json_checker=to_json_checker, from_json_checker=from_json_checker)

    to_json_checker.check_most_intact_values_were_accepted()
    from_json_checker.check_most_intact_values_were_accepted()
