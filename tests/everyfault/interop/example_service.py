"""The service in ``examples``, which the README, the start page and the first guide of every-fault show."""

from tests.support.paths import ROOT

EXAMPLES = ROOT / "examples"
LOSSY_SERVICE = (EXAMPLES / "billing.py").read_text("utf-8")
MASKS = (
    r"(?<= in )\d+\.\d(?= s: )",
    # The service loses the first order of the partition that it happens to fetch first.
    r"key='1' value='\{\"id\": \"A7001|key='2' value='\{\"id\": \"A7002",
    r"orders-0 offset 0, key '1', id 'A7001'|orders-1 offset 0, key '2', id 'A7002'",
    # The timing of a run decides whether the service repeats a record.
    r"(?<=duplicates records in )\d+ cases",
)
"""The parts of the reports on the service that vary between trials."""


def copy_examples(directory, port):
    """Copy the files into a directory, with another port of the broker."""
    directory.mkdir(exist_ok=True)
    for name in ("billing.py", "orders.txt"):
        (directory / name).write_text((EXAMPLES / name).read_text("utf-8").replace(":9092", f":{port}"))
