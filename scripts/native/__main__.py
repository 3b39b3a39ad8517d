"""``python -m scripts.native``: builds the codec in C into the checkout, as ``make setup`` does."""

from __future__ import annotations

import os
import subprocess
import sys

from kafkaproto.backends.native import is_unwanted
from scripts.native.compiling import BINARY, CannotBuildError, compile_native


def main() -> int:
    """Build the codec, and return the exit code. A machine that cannot build it is an error only in CI."""
    if is_unwanted():
        return 0
    try:
        compile_native(BINARY)
    except CannotBuildError as error:
        print(f"make: the codec is the pure Python one: {error}", file=sys.stderr)
        return 1 if os.environ.get("CI") else 0
    except subprocess.CalledProcessError as error:
        return error.returncode
    return 0


if __name__ == "__main__":
    sys.exit(main())
