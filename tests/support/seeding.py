"""The seed of randomized tests. It is fixed unless ``KAFKAPROTO_SEED`` is set, as ``make long`` does."""

import os

SEED = int(os.environ.get("KAFKAPROTO_SEED") or 1)
