"""Control from any language: clusters, faults, requests and records over HTTP, as JSON."""
