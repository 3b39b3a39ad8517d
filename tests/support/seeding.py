"""The seed and the size of randomized tests. Both are fixed unless the environment sets them, as ``make soak`` does."""

import os

SEED = int(os.environ.get("KAFKAPROTO_SEED") or 1)
ROUNDS = int(os.environ.get("KAFKAPROTO_ROUNDS") or 1)
"""The factor by which a test multiplies its random input."""
IS_SOAK = ROUNDS > 1
"""Whether a test also runs its slow cases."""


def build_ordinary_environment():
    """Return the environment for an inner run of pytest, which has the usual size and seed even in ``make soak``."""
    # The variables of xdist and of make would tell the inner run that it is part of the outer one.
    omitted = ("KAFKAPROTO_SEED", "KAFKAPROTO_ROUNDS", "PYTEST_", "MAKE")
    return {name: value for name, value in os.environ.items() if not name.startswith(omitted)}
