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


def check_converter(convert, reference, direction, value, case):
    """Return whether a fast converter accepts the value. If it does, check its result against the reference."""
    try:
        result = convert(value)
    except Exception:
        return False
    if direction == "to_json":
        assert repr(result) == repr(reference.to_json(value)), case
    else:
        assert is_identical(result, reference.from_json(value)), case
    return True


def test_fast_converters_agree_with_the_interpreter_for_every_message_version():
    tried = Counter()
    accepted = Counter()
    for name, version in PAIRS:
        rng = random.Random(f"{SEED} {name} {version}")
        codec = get_codec(name, version)
        reference = JsonForm(codec.layout, codec.message)
        converters = {
            "to_json": [codec.to_json, json_converter(codec.layout, codec.classes, to_json=True)],
            "from_json": [codec.from_json, json_converter(codec.layout, codec.classes, to_json=False)],
        }
        for _ in range(ROUNDS):
            message = random_message(rng, name, version)
            for struct in iter_containers(message):
                struct.unknown_tagged_fields = ()
            inputs = {"to_json": message, "from_json": json.loads(json.dumps(reference.to_json(message)))}
            for direction, value in inputs.items():
                for converter_index, convert in enumerate(converters[direction]):
                    tried[direction, converter_index] += 1
                    if check_converter(convert, reference, direction, value, (SEED, name, version, converter_index)):
                        accepted[direction, converter_index] += 1

                damage(rng, value)
                for converter_index, convert in enumerate(converters[direction]):
                    check_converter(convert, reference, direction, value, (SEED, name, version, converter_index))

    # Each fast converter handles nearly all intact values itself.
    assert all(accepted[key] > 0.97 * count for key, count in tried.items()), accepted
