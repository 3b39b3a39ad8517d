"""The files, commands and versions that the guides show. The test has no copy of its own."""

from __future__ import annotations

import re

from tests.support.docs.console import parse_steps
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT


def _read_guide(name):
    return (ROOT / f"docs/guides/upgrades/{name}.md").read_text("utf-8")


def _find_once(pattern, text):
    (match,) = re.findall(pattern, text, re.DOTALL)
    return match


def _read_command(page, heading):
    """Return the command of the first console block below a heading."""
    block = _find_once(rf"{re.escape(heading)}\n.*?```console\n(.*?)```", page)
    (step,) = parse_steps(block)
    return step.command


def _build_trial_command(page):
    """Return ``apply.sh``, with the option replaced that the page names for a staging cluster."""
    new_option, old_option = _find_once(r"`(--[\w-]+)`\s+in\s+place\s+of\s+`(--[\w-]+)`", page)
    script = FILES["apply.sh"]
    return script.replace(_find_once(rf"{old_option} \S+", script), new_option)


_SYSTEMD = _read_guide("systemd")
_UPGRADING = _read_guide("upgrading")

FILES = find_files(_SYSTEMD) | find_files(_read_guide("ansible"))
TRIAL_COMMAND = _build_trial_command(_SYSTEMD)
ROLLBACK_COMMAND = _find_once(r"`(sh \S+\.rollback\.sh [\d.]+)`", _SYSTEMD)
PLAN_COMMAND = _read_command(_UPGRADING, "### 1. Make a plan")
FINALIZE_COMMAND = _read_command(_UPGRADING, "### 5. Finalize")
CHECK_COMMAND = _read_command(_UPGRADING, "## Verify the result")

OLD_VERSION = ROLLBACK_COMMAND.split()[-1]
NEW_VERSION = _find_once(r"release=([\d.]+)", FILES["roll.sh"])
