"""Reads the few values of ``krb5.conf`` by which Java names a service principal, and the KDCs for error messages.

The Kerberos library reads the file too, and reports its errors, but does not expose these values.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

_INCLUDED_NAME = re.compile(r"[\w-]+|[^.].*\.conf")
"""The names of the files that ``includedir`` reads."""


class _Relation(NamedTuple):
    """A value, with its section, subsections and name in ``path``."""

    path: tuple[str, ...]
    value: str


@dataclass(frozen=True, slots=True)
class Krb5Config:
    """The content of the files in ``location``, which has the form of ``KRB5_CONFIG``."""

    location: str
    relations: tuple[_Relation, ...] = field(repr=False)

    @classmethod
    def read(cls, location: str) -> Krb5Config:
        """Read the files, and those that they include. Unreadable files and invalid lines are skipped."""
        relations: list[_Relation] = []
        for name in filter(None, location.split(os.pathsep)):
            relations.extend(_read_path(Path(name), visited=set()))
        return cls(location, tuple(relations))

    @property
    def canonicalizes_hosts(self) -> bool:
        """Whether DNS may complete a host name."""
        return self._get("libdefaults", "dns_canonicalize_hostname").lower() not in ("false", "no")

    @property
    def default_keytab(self) -> str:
        """The location of the default keytab, or an empty string."""
        return self._get("libdefaults", "default_keytab_name")

    def find_realm(self, host: str) -> str:
        """Return the realm of the host or of its closest domain, else the default realm, else an empty string."""
        name = host
        while name:
            if realm := self._get("domain_realm", name):
                return realm
            # "a.example.com" is followed by ".example.com", and that by "example.com".
            label, dot, domain = name.partition(".")
            name = dot + domain if label else domain
        return self._get("libdefaults", "default_realm")

    def describe_kdcs(self, realm: str) -> str:
        """Name the file, and the KDCs that it has for the realm. An empty realm is the default one."""
        realm = realm or self._get("libdefaults", "default_realm")
        kdcs = [relation.value for relation in self.relations if relation.path == ("realms", realm, "kdc")]
        return f"{self.location} has {', '.join(kdcs) or 'no KDC'} for {realm or 'the default realm'}"

    def _get(self, *path: str) -> str:
        return next((relation.value for relation in self.relations if relation.path == path), "")


def _read_path(path: Path, visited: set[Path]) -> Iterator[_Relation]:
    """Yield the relations of a file, or of the files in a directory. ``visited`` ends a cycle of includes."""
    if path in visited:
        return
    visited.add(path)
    with suppress(OSError, ValueError):
        if not path.is_dir():
            yield from _parse(path.read_text("utf-8", errors="replace"), visited)
            return
        for child in sorted(path.iterdir()):
            if _INCLUDED_NAME.fullmatch(child.name):
                yield from _read_path(child, visited)


def _parse(text: str, visited: set[Path]) -> Iterator[_Relation]:
    sections: list[str] = []
    for line in map(str.strip, text.splitlines()):
        if include := re.fullmatch(r"include(?:dir)?\s+(.+)", line):
            yield from _read_path(Path(include[1]), visited)
        elif header := re.match(r"\[(.*?)\]", line):
            sections = [header[1].strip()]
        elif line.startswith("}") and len(sections) > 1:
            sections.pop()
        elif relation := re.fullmatch(r"([^#;=\s]+)\s*=\s*(.*)", line):
            name, value = relation.groups()
            # The brace of a subsection may be on the next line.
            if value in ("{", ""):
                sections.append(name)
            else:
                yield _Relation((*sections, name), value.strip('"'))
