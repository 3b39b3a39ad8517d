"""Our rules for a node's configs against each release's own classes."""
