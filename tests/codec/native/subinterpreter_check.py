"""Checks that the C codec shares no state between interpreters, each of which has its own message classes.

A failure may crash the interpreter, so test_memory_safety.py runs this script in its own process.
"""

import sys

if sys.version_info < (3, 13):
    from _xxsubinterpreters import create, destroy, run_string
else:
    from _interpreters import create, destroy
    from _interpreters import exec as run_string

ROUND_TRIPS = """
import kafkaproto
from kafkaproto.messages import UnregisterControllerRequest
from kafkaproto.records import Record, decode_batch, encode_batch

assert kafkaproto.backend == "native"
version = 0
data = bytes.fromhex("00002706 00")  # A controller id, and no tags.
for _ in range(100):
    request = kafkaproto.decode(UnregisterControllerRequest, version, data)
    assert type(request) is UnregisterControllerRequest
    assert kafkaproto.encode(request, version) == data
    assert decode_batch(encode_batch([Record(b"a")])).records() == [Record(b"a")]
"""


def check_main_interpreter() -> None:
    exec(ROUND_TRIPS, {})


def check_subinterpreter(interpreter_id: int) -> None:
    failure = run_string(interpreter_id, ROUND_TRIPS)
    assert failure is None, failure


def main() -> None:
    check_main_interpreter()
    first = create()
    second = create()
    for interpreter_id in (first, second, first):
        check_subinterpreter(interpreter_id)

    # Destroying an interpreter must not free anything that the others use.
    destroy(first)
    check_main_interpreter()
    check_subinterpreter(second)
    destroy(second)
    check_main_interpreter()


if __name__ == "__main__":
    main()
