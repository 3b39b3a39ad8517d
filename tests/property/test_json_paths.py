"""The JSON converters in C and in compiled Python either reject a value or agree with the interpreter."""

import json
import random
from collections import Counter

from kafkaproto import Struct
from kafkaproto.compiler.json_functions import json_converter
from kafkaproto.jsonform import JsonForm
from kafkaproto.protocol.error_codes import ErrorCode
from tests.seeding import SEED

from .all_paths import codec_of, same
from .random_messages import PAIRS, ROUNDS, random_message

ODD = [None, True, -1, 2**15, 2**64, 1.5, "", "NaN", "A" * 22, "+" * 22, "QQ==", "Q===", "Q=Q=", "é", b"x", (), [1], {}]
ODD += [ErrorCode.NOT_CONTROLLER]


def containers(value):
    if isinstance(value, list):
        for item in value:
            yield from containers(item)
    elif isinstance(value, dict | Struct):
        yield value
        items = value.values() if isinstance(value, dict) else (getattr(value, name) for name in value.FIELDS)
        yield from containers(list(items))


def damage(source, value):
    target = source.choice(list(containers(value)))
    if isinstance(target, dict):
        key = source.choice([*target, "unknown"])
        target[key] = source.choice(ODD)
        if source.random() < 0.2:
            del target[key]
    elif target.FIELDS:
        setattr(target, source.choice(target.FIELDS), source.choice(ODD))


def test_every_version_of_every_message():
    tried = Counter()
    accepted = Counter()
    for name, version in PAIRS:
        source = random.Random(f"{SEED} {name} {version}")
        codec = codec_of(name, version)
        reference = JsonForm(codec.layout, codec.message)
        converters = {
            direction: [getattr(codec, direction), json_converter(codec.layout, codec.classes, to_json=to_json)]
            for direction, to_json in (("to_json", True), ("from_json", False))
        }
        for _ in range(ROUNDS):
            message = random_message(source, name, version)
            for struct in containers(message):
                struct.unknown_tagged_fields = ()
            inputs = {"to_json": message, "from_json": json.loads(json.dumps(reference.to_json(message)))}
            for direction, value in inputs.items():
                for intact in (True, False):
                    for path, convert in enumerate(converters[direction]):
                        tried[direction, path] += intact
                        try:
                            result = convert(value)
                        except Exception:
                            continue
                        accepted[direction, path] += intact
                        expected = getattr(reference, direction)(value)
                        agree = repr(result) == repr(expected) if direction == "to_json" else same(result, expected)
                        assert agree, (SEED, name, version, direction, path)
                    if intact:
                        damage(source, value)
    assert all(accepted[key] > 0.97 * count for key, count in tried.items()), accepted
