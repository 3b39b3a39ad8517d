"""Builds record batches, and runs ``kafkaproto explain`` on them."""

import json

from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.tools.inspect.kafkaproto_command import main


def run_explain(capsys, *arguments):
    """Run ``explain --json`` and return the parsed output.

    Check that the command recognizes record batches, and exits with 1 exactly if it reports a decode error.
    """
    exit_code = main(["explain", "--json", *map(str, arguments)])
    output = json.loads(capsys.readouterr().out)
    assert output["subject"] == "record batches"
    assert exit_code == (0 if output["fault"] is None else 1)
    return output


def list_values(output):
    """Return the value of each record in the output of ``run_explain``."""
    return [row["value"] for row in output["rows"] if row["name"] == "value"]


def replace_byte(data, position, value):
    return data[:position] + bytes([value]) + data[position + 1 :]


def build_batch(values, compression=Compression.NONE):
    return encode_batch([Record(value, offset=offset) for offset, value in enumerate(values)], compression=compression)
