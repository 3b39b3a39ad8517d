"""Finds the links of an archive whose targets it lacks. No member has the content of such a link."""

from __future__ import annotations

import posixpath
from pathlib import PurePosixPath

_MAX_HOPS = 40
"""As on Linux. It ends a cycle."""


class LinkSearch:
    """Collects the names and links of one archive."""

    def __init__(self) -> None:
        self._paths: set[PurePosixPath] = set()
        self._targets: dict[PurePosixPath, PurePosixPath] = {}
        self._link_names: list[str] = []

    def add(self, name: str, link_target: str | None) -> None:
        """Note a member. A target is relative to the link's directory."""
        path = _parse_name(name)
        # Not every archive lists its directories.
        self._paths.update([path, *path.parents])
        if link_target is not None:
            self._targets[path] = PurePosixPath(link_target)
            self._link_names.append(name)

    def list_outside_links(self) -> list[str]:
        """Return the names of the links that lead to no member."""
        return [name for name in self._link_names if self._resolve(_parse_name(name)) not in self._paths]

    def _resolve(self, path: PurePosixPath) -> PurePosixPath | None:
        """Follow each link in a path, and return ``None`` at an absolute link or a cycle."""
        resolved = PurePosixPath()
        remaining = list(path.parts)
        hop_count = 0
        while remaining:
            part = remaining.pop(0)
            target = self._targets.get(resolved / part)
            if target is not None:
                hop_count += 1
                # An archive does not say where it was packed, so a member of that name may be another file.
                if target.is_absolute() or hop_count > _MAX_HOPS:
                    return None
                remaining = [*target.parts, *remaining]
            else:
                resolved = _parse_name(str(resolved / part))
        return resolved


def _parse_name(name: str) -> PurePosixPath:
    return PurePosixPath(posixpath.normpath(name).lstrip("/"))
