"""``python -m scripts.generate_help_facts [--check]``: writes the values that the options of ``every-fault`` show.

``--check`` writes nothing, and exits with 1 if the file is outdated.
"""

from __future__ import annotations

import sys

from everyfault.application.faults.situations.copies import DEFAULT_RECORDS
from everyfault.application.faults.syntax import format_defaults, format_names_for_help
from everyfault.application.model.settings import INPUT_FORMATS, RECORD_PARTS, SERVICE_BROKER_COUNT
from everyfault.cases.fault_specs import DEFAULT_FAULTS, LOST_ENVELOPE
from everyfault.entry_points import USABLE
from everyfault.modes import SETTING_DEFAULTS
from scripts.drift import ROOT, format_with_ruff, write_or_check

_MODULE = ROOT / "tools/everyfault/command/help_facts.py"
_DOCSTRING = """The values that the options of ``every-fault`` show, and take as their defaults and choices.

The modules that define them take many times as long to import as the rest of the help. Written by ``make generate``.
"""


def main() -> int:
    """Run the command, and return its exit code."""
    facts = {
        "ADMIN_FAULTS": DEFAULT_FAULTS,
        "APPLICATION_FAULTS": format_defaults(),
        "DEFAULT_RECORDS": DEFAULT_RECORDS,
        "FAULTS_OF_REAL_BROKERS": format_names_for_help(needs_service=False),
        "FAULTS_OF_SERVICES": format_names_for_help(needs_service=True),
        "INPUT_FORMATS": INPUT_FORMATS,
        "LOST_ENVELOPE": LOST_ENVELOPE,
        "MOCK_OPTION_NAMES": tuple(USABLE),
        "RECORD_PARTS": RECORD_PARTS,
        "SERVICE_BROKER_COUNT": SERVICE_BROKER_COUNT,
        "SETTING_DEFAULTS": SETTING_DEFAULTS,
    }
    source = f'"""{_DOCSTRING}"""\n\n# ruff: noqa: E501\n\n' + "".join(
        f"{name} = {value!r}\n" for name, value in facts.items()
    )
    return write_or_check("scripts.generate_help_facts", {_MODULE: format_with_ruff(source, _MODULE)})


if __name__ == "__main__":
    sys.exit(main())
