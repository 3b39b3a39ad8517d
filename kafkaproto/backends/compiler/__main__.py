"""``python -m kafkaproto.backends.compiler NAME VERSION`` shows the compiled source for one version of a message.

``--overlay`` selects a bundled overlay. Exit code: 1 for an unknown message or version, 2 for invalid arguments.
"""

from __future__ import annotations

import argparse
import sys

from kafkaproto.backends.compiler.functions import source_of
from kafkaproto.errors import KafkaProtoError
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import bundled_class


def main(arguments: list[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m kafkaproto.backends.compiler", description="Show the source that is compiled for a message."
    )
    parser.add_argument("name", help="a message, as UnregisterControllerRequest")
    parser.add_argument("version", type=int)
    parser.add_argument("--overlay", default="", help="the bundled overlay that the message is in")
    options = parser.parse_args(arguments)
    try:
        message = bundled_class(options.name, options.overlay)
        classes = {**message.STRUCTS, message.__name__: message}
        sys.stdout.write(source_of(resolve(message.schema(), options.version), classes))
    except KeyError:
        location = f" in {options.overlay}" if options.overlay else ""
        print(f"no message {options.name}{location}", file=sys.stderr)
        return 1
    except KafkaProtoError as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
