"""Dynamic configs: validation, sources, changes, and the audit before a metadata.version change."""
