"""Identifies the code that a long form runs on, so that a result never counts for other code."""

from __future__ import annotations

import hashlib
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from scripts.long_forms.table import GENERATED_FILES


@dataclass(frozen=True)
class Checkout:
    """The project's directory."""

    root: Path

    def find_exact_commit(self) -> str | None:
        """Return the commit that has exactly this code, or None."""
        return None if self._has_changes() else self._find_head()

    def hash_code(self) -> str | None:
        """Return a hash of all files that git does not ignore, or None if git cannot list them."""
        listing = self._run_git("ls-files", "-z", "--cached", "--others", "--exclude-standard", *self._pathspecs)
        if listing is None:
            return None
        digest = hashlib.sha256()
        for name in sorted(set(listing.split("\0"))):
            path = self.root / name
            if path.is_file():
                digest.update(os.fsencode(name) + b"\0" + hashlib.sha256(path.read_bytes()).digest())
        return digest.hexdigest()

    def _find_head(self) -> str | None:
        output = self._run_git("rev-parse", "--short=8", "HEAD")
        return output and output.strip()

    def _has_changes(self) -> bool:
        return bool(self._run_git("status", "--porcelain", "--untracked-files=all", *self._pathspecs))

    @property
    def _pathspecs(self) -> list[str]:
        return ["--", ".", *(f":(exclude){path}" for path in GENERATED_FILES)]

    def _run_git(self, *arguments: str) -> str | None:
        # Otherwise git would describe a repository that merely contains an unpacked sdist.
        if not (self.root / ".git").exists():
            return None
        command = ["git", "--no-optional-locks", *arguments]
        try:
            return os.fsdecode(subprocess.check_output(command, cwd=self.root, stderr=subprocess.DEVNULL))
        except (OSError, subprocess.CalledProcessError):
            return None
