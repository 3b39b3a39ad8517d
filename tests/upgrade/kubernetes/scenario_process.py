"""The process of one scenario, which ``python -m tests.upgrade.kubernetes`` starts in new namespaces."""

import sys
from pathlib import Path

from .namespaces import enter_scratch_space
from .scenarios import SCENARIOS

if __name__ == "__main__":
    name, log_directory, machine_namespaces = sys.argv[1:]
    enter_scratch_space(machine_namespaces)
    SCENARIOS[name](Path(log_directory))
