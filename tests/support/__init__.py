"""The helpers that several groups of tests use. They import no group."""
