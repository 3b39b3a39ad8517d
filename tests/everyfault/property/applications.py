"""Random services, each of which is correct or has one known defect."""

import base64
import hashlib
import json
import uuid
from dataclasses import dataclass
from random import Random

INPUT_COUNT = 20
DEAD_LETTERS = "errors"

KINDS = ("relay", "filter", "two topics", "two records", "batch writer", "dead letters", "outbox")
_PACKING_KINDS = (*KINDS[:4], "dead letters")
_DEFECTS = ("commits first", "ignores errors", "repeats the previous write", "drops a record")
_FURTHER_DEFECTS = {"dead letters": ("letter of another record", "letter with only the key")}
_SITUATION_DEFECTS = ("drops later parts", "skips a record at a start", "drops the batch of a bad record")

_RESULTS = {
    "default": [lambda value: value, lambda value: f"invoice for {value}", lambda value: f'{{"id": {value}}}'],
    "json": [
        lambda value: value,
        lambda value: f"invoice for {json.loads(value)['order']}",
        lambda value: json.dumps({"invoice": {"for": json.loads(value)["order"]}, "total": 7}),
    ],
    "untraceable": [lambda value: hashlib.sha256(value.encode()).hexdigest()],
    # These results equal other inputs.
    "chance": [
        lambda value: str(2 * int(value)),
        lambda value: str(int(value) + 1),
        lambda value: str(21 - int(value)),
    ],
}
_LETTERS = [
    lambda value: value,
    lambda value: json.dumps({"error": "rejected", "input": value}),
    lambda value: json.dumps({"error": "rejected", "input": json.loads(value)}),
    lambda value: f"rejected: {base64.b64encode(value.encode()).decode()}",
]
_PACKINGS = {
    "array": json.dumps,
    "nested": lambda values: json.dumps({"streams": [{"job": "orders", "values": [["1", each] for each in values]}]}),
    "counted": lambda values: json.dumps({"count": len(values), "items": [{"text": each} for each in values]}),
    "lines": lambda values: "\n".join(["invoices:", *values]),
    "total": lambda values: json.dumps({"total": len(values), "orders": [{"text": each} for each in values]}),
    "CSV": lambda values: "\n".join(["state,text", *(f"paid,{each}" for each in values)]),
    "bulk": lambda values: "".join(f'{{"index": {{}}}}\n{json.dumps({"text": each})}\n' for each in values),
}


def find_original(number):
    """An input beyond the usual ones is a copy of one of those."""
    return (number - 1) % INPUT_COUNT + 1


def _add_event_id(value, random):
    event_id = uuid.UUID(int=random.getrandbits(128), version=4)
    return f'{{"event_id": "{event_id}", {value[1:]}' if value.startswith("{") else f"{event_id} {value}"


@dataclass
class Application:
    """An input is given by its number, which is also its key."""

    kind: str
    records: str
    defect: str | None
    keeps_key: bool
    result_form: int
    letter_form: int
    batch_size: int
    filtered: set[int]
    dropped: int | None
    amounts: list[int]
    packing: str | None
    """How one record holds the results of several inputs, if it does."""
    splits_failed_batch: bool
    has_api: bool
    """Whether the results go to --output-http."""
    is_called: bool
    """Whether the inputs are the calls of --input-command."""
    reset: str
    """What the service does without a valid offset."""
    stops_at_bad_record: bool
    copies_offset: bool
    has_event_ids: bool
    """Whether each result has a random UUID, which differs between runs."""
    has_numeric_ids: bool

    @classmethod
    def generate(cls, random, *, meets_situation=False):
        kind = random.choice(KINDS)
        records = random.choice([*_RESULTS, "json"])
        has_ids = records == "json"
        is_called = has_ids and not meets_situation and kind in ("relay", "outbox") and random.random() < 0.4
        packs = has_ids and kind in _PACKING_KINDS and not is_called and random.random() < 0.6
        defects = [*_DEFECTS, *_FURTHER_DEFECTS.get(kind, ()), *(_SITUATION_DEFECTS * 2 if meets_situation else ())]
        if is_called:
            # A trial does not begin if an accepted call has no output without faults.
            defects.remove("drops a record")
        defect = random.choice(defects) if random.random() < 0.5 else None
        has_api = kind != "two topics" and not meets_situation and random.random() < (0.6 if packs else 0.25)
        # The key of an HTTP request is its URL, in which a small number is no certain id.
        may_keep_key = records != "untraceable" and not packs and (has_ids or not has_api)
        numbers = range(1, INPUT_COUNT + 1)
        return cls(
            kind,
            records,
            defect,
            keeps_key=may_keep_key and random.random() < 0.5,
            result_form=random.randrange(len(_RESULTS[records])),
            letter_form=random.randrange(len(_LETTERS)),
            batch_size=random.choice([3, 5, 7, 8]) if kind == "batch writer" or packs else 1,
            filtered=set(random.sample(numbers, random.randint(1, 15))) if kind == "filter" else set(),
            dropped=random.choice(numbers) if defect == "drops a record" else None,
            amounts=[random.randint(1, 40) for _ in numbers],
            packing=random.choice(list(_PACKINGS)) if packs else None,
            splits_failed_batch=packs and random.random() < 0.5,
            has_api=has_api,
            is_called=is_called,
            reset=random.choice(["earliest", "earliest", "latest", "error"]) if meets_situation else "earliest",
            stops_at_bad_record=random.random() < 0.3,
            copies_offset=meets_situation and has_ids and not packs and random.random() < 0.3,
            has_event_ids=has_ids and random.random() < 0.3,
            has_numeric_ids=random.random() < 0.5,
        )

    @property
    def has_default_input(self):
        return self.records in ("default", "chance")

    @property
    def is_traceable(self):
        return self.keeps_key or self.records in ("default", "json")

    @property
    def has_certain_ids(self):
        return self.records == "json"

    @property
    def topics(self):
        return ["invoices", "audit"] if self.kind == "two topics" else ["invoices"]

    def build_input(self, number):
        if self.has_default_input:
            return str(number)
        order = 7000 + number if self.has_numeric_ids else f'"A{7000 + number}"'
        return f'{{"order":{order},"amount":{self.amounts[find_original(number) - 1]}}}'

    def list_results(self, number, offset):
        """Return the topic, the key and the value of each result that an input must give."""
        if find_original(number) in self.filtered:
            return []
        key = str(number) if self.keeps_key else None
        value = _RESULTS[self.records][self.result_form](self.build_input(number))
        if self.copies_offset:
            value = f"{value} at offset {offset}"
        values = [f"debit {value}", f"credit {value}"] if self.kind == "two records" else [value]
        return [(topic, key, value) for topic in self.topics for value in values]

    def pack(self, topic, results, seed):
        """Return the key and the value of the record with these results. ``seed`` decides the random UUIDs."""
        if self.has_event_ids and topic != DEAD_LETTERS:
            results = [(key, _add_event_id(value, Random(f"{seed} {value}"))) for key, value in results]
        if self.packing is None or topic == DEAD_LETTERS:
            (result,) = results
            return result
        return None, _PACKINGS[self.packing]([value for _, value in results])

    def build_dead_letter(self, number):
        if self.defect == "letter with only the key":
            return f"dropped the record with key {number}"
        if self.defect == "letter of another record":
            number = find_original(number + 1)
        return _LETTERS[self.letter_form](self.build_input(number))
