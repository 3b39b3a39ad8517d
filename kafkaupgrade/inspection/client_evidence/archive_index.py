"""Finds the files that an archive names, but whose content it lacks."""

from __future__ import annotations

import posixpath
from collections import Counter
from pathlib import PurePosixPath

from kafkaupgrade.inspection.client_evidence.archives import Member

_MAX_HOPS = 40
"""As on Linux. It ends a cycle."""


class ArchiveIndex:
    """The names and links of one archive."""

    def __init__(self) -> None:
        self._paths: set[PurePosixPath] = set()
        self._targets: dict[PurePosixPath, str] = {}
        # A list, since two members may have one name.
        self._links: list[tuple[str, str]] = []
        self._names_without_original: list[str] = []
        self._member_counts: Counter[PurePosixPath] = Counter()
        self._listing_counts: Counter[PurePosixPath] = Counter()
        self._omission_counts: Counter[PurePosixPath] = Counter()
        self._incremental_directory_counts: Counter[PurePosixPath] = Counter()

    def add(self, member: Member) -> None:
        """Note the next member."""
        target = member.link_target
        if member.original_name is not None:
            original = _parse_name(member.original_name)
            if original not in self._paths:
                self._names_without_original.append(member.name)
            # The copy of a symbolic link is one too.
            target = self._targets.get(original)

        path = _parse_name(member.name)
        # Not every archive lists its directories.
        self._paths.update([path, *path.parents])
        self._member_counts[path] += 1
        self._listing_counts.update(map(_parse_name, member.listed_names))
        self._omission_counts.update(map(_parse_name, member.omitted_names))
        if member.has_listing:
            self._incremental_directory_counts[path] += 1
        if target is None:
            self._targets.pop(path, None)
        else:
            self._targets[path] = target
            self._links.append((member.name, target))

    def list_missing_names(self) -> list[str]:
        """Return the names that a directory lists as left out, or more often than the archive has them.

        Another member of that name may be the log of another broker.
        """
        # With overlapping arguments, tar lists a directory as left out although it packs it.
        # So a packed directory makes up for an omission, unless another listing already accounts for it.
        unexpected_directories = self._incremental_directory_counts - self._listing_counts
        omitted_paths = self._omission_counts - unexpected_directories
        unpacked_paths = self._listing_counts - self._member_counts
        return [str(path) for path in dict.fromkeys([*omitted_paths, *unpacked_paths])]

    def list_outside_links(self) -> list[str]:
        """Return the names of the links that lead to no member."""
        outside_names = [name for name, target in self._links if not self._has_path(_parse_name(name).parent / target)]
        return list(dict.fromkeys([*self._names_without_original, *outside_names]))

    def _has_path(self, path: PurePosixPath) -> bool:
        """Follow each link in a path, and return whether each step stays in the archive."""
        resolved = PurePosixPath()
        remaining = list(path.parts)
        hop_count = 0
        while remaining:
            step = resolved / remaining.pop(0)
            # An archive does not say where it was packed, so a member of that name may be another file.
            if step.is_absolute() or hop_count > _MAX_HOPS:
                return False
            if step in self._targets:
                hop_count += 1
                remaining = [*PurePosixPath(self._targets[step]).parts, *remaining]
                continue
            resolved = _parse_name(str(step))
            if resolved not in self._paths:
                return False
        return True


def _parse_name(name: str) -> PurePosixPath:
    return PurePosixPath(posixpath.normpath(name).lstrip("/"))
