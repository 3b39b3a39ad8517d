"""However a log is written or damaged, the report names each rejected client in it, or is incomplete."""

import html
import random
from collections import Counter

import pytest

from kafkaupgrade.inspection.client_evidence import log_blocks
from kafkaupgrade.inspection.client_evidence.quick_search import QuickSearch
from tests.support.seeding import ROUNDS
from tests.support.upgrade.logs import build_error, build_line, build_message, read
from tests.upgrade.inspection.client_evidence.layouts import LAYOUTS, SPLITTERS, dump, indent, split

pytestmark = [pytest.mark.pure, pytest.mark.sanitized]


FILES = 500 * ROUNDS
REJECTED = [(0, 2), (1, 3), (8, 1), (2, 0)]
ACCEPTED = [(0, 9), (1, 12), (3, 0), (8, 2)]
KNOWN_LAYOUTS = [layout for layout, _ in LAYOUTS.values()]
ESCAPES = [
    html.escape,
    lambda text: dump(line=text),
    lambda text: text.replace('"', "'"),
    lambda text: text.replace('"', "\\u0022"),
    lambda text: text.replace('":', '" : '),
    lambda text: text.replace(" ", "\xa0"),
]
UNKNOWN_PREFIX = "> "
"""If a line break falls into a client id, this stays in the reported one."""
MIN_PART = 140
"""What a cut leaves of a record. Nothing could tell a much shorter part from other text."""


def draw_damage(rng):
    """Return a function that changes the text of one entry."""
    width = rng.randrange(30, 400)
    prefix = rng.choice(["", "", "kafka-1  | ", UNKNOWN_PREFIX, "2026-03-04T05:06:07Z "])
    line_end = rng.choice(["\n", "\r\n"])
    splitter = rng.choice(list(SPLITTERS.values()))
    return rng.choice(
        [
            rng.choice(ESCAPES),
            lambda text: "".join(f"{prefix}{part}{line_end}" for part in split(text.rstrip(), width)),
            lambda text: "".join(splitter(split(text, width))),
            str.rstrip,
        ]
    )


def draw_request(rng, client_id, api, cut):
    message = build_message(client_id, api, response=[0] * rng.randrange(150))
    if cut is None or rng.random() < 0.7:
        return message
    size = rng.randrange(MIN_PART, len(message))
    return rng.choice([indent(message), cut(message, size), cut(message, size)])


def draw_log(rng, is_damaged):
    """Return a log, and the names of its rejected clients. A broker's error gives only a version."""
    layout = rng.choice(KNOWN_LAYOUTS)
    damage = draw_damage(rng)
    damaged_share = rng.choice([0.2, 1]) if is_damaged else 0
    # The head of one record and the tail of the next could form a whole one, which leaves no trace.
    cut = rng.choice([lambda message, size: message[:size], lambda message, size: message[-size:]])
    entries = []
    names = set()
    for number in range(rng.randrange(3, 12)):
        api = rng.choice(REJECTED if rng.random() < 0.25 else ACCEPTED)
        if api in REJECTED and rng.random() < 0.2:
            name, message = api, "\n".join(build_error(api, host=f"10.0.0.{number}"))
        else:
            name = rng.choice(["app", 'a"b', "é\\"]) + str(rng.randrange(4))
            message = draw_request(rng, name, api, cut if rng.random() < damaged_share else None)
        if api in REJECTED:
            names.add(name)
        entries.append(damage(layout(message)) if rng.random() < damaged_share else layout(message))
        if rng.random() < 0.2:
            entries.append(layout("Another logger's line"))
    return "".join(entries), names


def list_names(evidence):
    return {
        name
        for client in evidence.clients
        for name in ([client.client_id.replace(UNKNOWN_PREFIX, "")] if client.is_id_known else client.api_versions)
    }


def test_each_rejected_client_is_named_or_the_report_is_incomplete(tmp_path, monkeypatch, seed):
    outcomes = Counter()
    for number in range(FILES):
        rng = random.Random(f"{seed} {number}")
        is_damaged = rng.random() < 0.8
        text, names = draw_log(rng, is_damaged)
        monkeypatch.setattr(log_blocks, "BLOCK_BYTES", rng.choice([700, 3_000, 2**20]))

        evidence = read(tmp_path, text)

        assert evidence.is_complete or is_damaged, (number, text)
        assert not evidence.is_complete or list_names(evidence) == names, (number, text)
        outcomes[is_damaged, evidence.is_complete] += 1
    print(
        f"{FILES} files; of the damaged ones, {outcomes[True, True]} are complete and {outcomes[True, False]} are not"
    )
    assert min(outcomes[True, True], outcomes[True, False]) > FILES / 10


def draw_line(rng):
    """Return some whole records, a record that is cut at either end, or another logger's line."""
    line = build_line(api=rng.choice([ACCEPTED[0], REJECTED[0]]), response="x" * rng.choice([0, 0, 9_000]))
    cut = rng.choice([line.index('"connection"'), rng.randrange(2 * MIN_PART, len(line) - MIN_PART)])
    return rng.choice([line, line * 3, line[:cut] + "\n", line[cut:], "Another logger's line\n"])


@pytest.mark.extended
def test_quick_search_does_not_change_whether_a_log_is_complete(tmp_path, monkeypatch, seed):
    outcomes = Counter()
    for number in range(FILES):
        rng = random.Random(f"{seed} {number}")
        text = build_line(api=ACCEPTED[0]) + "".join(draw_line(rng) for _ in range(6))
        monkeypatch.setattr(log_blocks, "BLOCK_BYTES", rng.choice([700, 3_000, 2**20]))
        with monkeypatch.context() as patch:
            patch.setattr(QuickSearch, "reduce", lambda _, block: block)
            is_complete = read(tmp_path, text).is_complete

        assert read(tmp_path, text).is_complete == is_complete, (number, text)
        outcomes[is_complete] += 1
    assert min(outcomes[True], outcomes[False]) > FILES / 10
