"""Carries out one run, from new topics to its ledger."""
