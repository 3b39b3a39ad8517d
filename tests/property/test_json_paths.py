"""Tests that the JSON converters in C and in compiled Python either reject a value or agree with the interpreter."""

import json
import random
from collections import Counter

from kafkaproto import Struct
from kafkaproto.compiler.json_functions import json_converter
from kafkaproto.jsonform import JsonForm
from kafkaproto.protocol.error_codes import ErrorCode
from tests.seeding import SEED

from .all_paths import get_codec, is_identical
from .random_messages import PAIRS, ROUNDS, random_message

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


def iter_containers(value):
    """Yield every dict and struct in a value, at any depth."""
    if isinstance(value, list):
        for item in value:
            yield from iter_containers(item)
    elif isinstance(value, dict | Struct):
        yield value
        items = value.values() if isinstance(value, dict) else (getattr(value, name) for name in value.FIELDS)
        yield from iter_containers(list(items))


def damage(rng, value):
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
        self._rejected = Counter()

    def check_intact_and_damaged(self, value, *, converters, interpret, rng, case):
        self._tried.update(converters.keys())
        self._check(value, converters, interpret, case=case, rejections=self._rejected)
        damage(rng, value)
        self._check(value, converters, interpret, case=case, rejections=Counter())

    def check_most_intact_values_were_accepted(self):
        for converter_name, tried_count in self._tried.items():
            accepted_count = tried_count - self._rejected[converter_name]
            assert accepted_count > MIN_ACCEPTED_SHARE * tried_count, converter_name

    def _check(self, value, converters, interpret, *, case, rejections):
        for converter_name, convert in converters.items():
            try:
                result = convert(value)
            except Exception:  # A fast converter may raise any error to leave a value to the interpreter.
                rejections[converter_name] += 1
            else:
                assert self._is_equal(result, interpret(value)), f"{converter_name} converter, {case}"


def is_same_json(left, right):
    """Compare by repr, since ``==`` ignores the order of keys and equates 1, 1.0 and True."""
    return repr(left) == repr(right)


def build_converters(codec, *, to_json):
    """Return the fast converters of one direction by name. The default one is in C if the extension is built."""
    return {
        "default": codec.to_json if to_json else codec.from_json,
        "compiled Python": json_converter(codec.layout, codec.classes, to_json=to_json),
    }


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
    interpreter = JsonForm(codec.layout, codec.message)
    writers = build_converters(codec, to_json=True)
    readers = build_converters(codec, to_json=False)
    for _ in range(ROUNDS):
        message = draw_message(rng, name, version)
        document = json.loads(json.dumps(interpreter.to_json(message)))
        to_json_checker.check_intact_and_damaged(
            message, converters=writers, interpret=interpreter.to_json, rng=rng, case=case
        )
        from_json_checker.check_intact_and_damaged(
            document, converters=readers, interpret=interpreter.from_json, rng=rng, case=case
        )


def test_fast_converters_agree_with_the_interpreter_for_every_message_version():
    to_json_checker = ConverterChecker(is_equal=is_same_json)
    from_json_checker = ConverterChecker(is_equal=is_identical)

    for name, version in PAIRS:
        check_message_version(name, version, to_json_checker=to_json_checker, from_json_checker=from_json_checker)

    to_json_checker.check_most_intact_values_were_accepted()
    from_json_checker.check_most_intact_values_were_accepted()
