"""Whatever happens on one connection, the mock serves the next."""
