"""Random services, each of which is correct or has one known defect."""

import base64
import hashlib
import json
from dataclasses import dataclass

INPUT_COUNT = 20
DEAD_LETTERS = "errors"

KINDS = ("relay", "filter", "two topics", "two records", "batch writer", "dead letters", "outbox")
_DEFECTS = ("commits first", "ignores errors", "drops a record")
_FURTHER_DEFECTS = {"dead letters": ("letter of another record", "letter with only the key")}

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

    @classmethod
    def generate(cls, random):
        kind = random.choice(KINDS)
        records = random.choice(list(_RESULTS))
        defect = random.choice([*_DEFECTS, *_FURTHER_DEFECTS.get(kind, ())]) if random.random() < 0.5 else None
        numbers = range(1, INPUT_COUNT + 1)
        return cls(
            kind,
            records,
            defect,
            keeps_key=records != "untraceable" and random.random() < 0.5,
            result_form=random.randrange(len(_RESULTS[records])),
            letter_form=random.randrange(len(_LETTERS)),
            batch_size=random.choice([3, 5, 7, 8]) if kind == "batch writer" else 1,
            filtered=set(random.sample(numbers, random.randint(1, 15))) if kind == "filter" else set(),
            dropped=random.choice(numbers) if defect == "drops a record" else None,
            amounts=[random.randint(1, 40) for _ in numbers],
        )

    @property
    def has_default_input(self):
        return self.records in ("default", "chance")

    @property
    def is_traceable(self):
        return self.keeps_key or self.records in ("default", "json")

    @property
    def topics(self):
        return ["invoices", "audit"] if self.kind == "two topics" else ["invoices"]

    def build_input(self, number):
        if self.has_default_input:
            return str(number)
        return f'{{"order":"A{7000 + number}","amount":{self.amounts[number - 1]}}}'

    def list_results(self, number):
        """Return the topic, the key and the value of each record that an input must give."""
        if number in self.filtered:
            return []
        key = str(number) if self.keeps_key else None
        value = _RESULTS[self.records][self.result_form](self.build_input(number))
        values = [f"debit {value}", f"credit {value}"] if self.kind == "two records" else [value]
        return [(topic, key, value) for topic in self.topics for value in values]

    def build_dead_letter(self, number):
        if self.defect == "letter with only the key":
            return f"dropped the record with key {number}"
        if self.defect == "letter of another record":
            number = number % INPUT_COUNT + 1
        return _LETTERS[self.letter_form](self.build_input(number))
