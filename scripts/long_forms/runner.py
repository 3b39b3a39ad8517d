"""Lists the long forms, or runs one of them and keeps the results of its parts until it has ended."""

from __future__ import annotations

import argparse
import fcntl
import hashlib
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from scripts.long_forms.parts import INTERRUPTED, RESULTS_VARIABLE
from scripts.long_forms.table import Form


def main(arguments: Sequence[str], table: Sequence[Form], root: Path) -> int:
    """Run the form that the arguments name in the checkout ``root``, and return its exit code."""
    forms = {form.name: form for form in table}
    parser = argparse.ArgumentParser(prog="make long")
    parser.add_argument("--name", choices=forms)
    parser.add_argument("--entries", type=shlex.split, default=[])
    options = parser.parse_args(arguments)
    if options.name is None:
        print(*map(_describe_form, table), 'Run one with: make long NAME=name [ENTRIES="arguments"]', sep="\n\n")
        return 0

    form = forms[options.name]
    if problems := [problem for need in form.needs if (problem := need.find_problem())]:
        sys.exit(f"make long: {form.name} cannot run: {'; '.join(problems)}")
    directory = root / "build/long" / form.name
    directory.mkdir(parents=True, exist_ok=True)
    with (directory / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"make long: {form.name} is already running in this checkout")
        return _run_form(form, options.entries, root, directory)


def _describe_form(form: Form) -> str:
    needs = [need.name for need in form.needs]
    if form.is_timed:
        needs.append("an idle machine")
    facts = {"needs": ", ".join(needs), "duration": form.duration, "rewrites": form.results or form.page}
    return "\n".join([f"{form.name}: {form.summary}", *(f"  {name:<9} {text}" for name, text in facts.items() if text)])


def _run_form(form: Form, entries: Sequence[str], root: Path, directory: Path) -> int:
    # Other arguments may give the same part another meaning, so they get another file.
    parts_path = directory / f"{hashlib.sha256(shlex.join(entries).encode()).hexdigest()[:16]}.json"
    # Where CI is true, a check that lacks Java or another program fails instead of being skipped.
    environment = {**os.environ, "CI": "true", RESULTS_VARIABLE: str(parts_path)}
    process = subprocess.Popen([sys.executable, "-m", form.module, *entries], cwd=root, env=environment)
    # Ctrl-C reaches the form too, which needs time to stop its nodes. It cleans up only after that signal.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    exit_code = process.wait()
    if exit_code == INTERRUPTED or exit_code < 0:
        print(f"make long: interrupted; {form.after_interruption}", file=sys.stderr)
        return INTERRUPTED
    parts_path.unlink(missing_ok=True)
    if form.page:
        print(f"make long: run make generate, and review the changes to {form.page}")
    return exit_code
