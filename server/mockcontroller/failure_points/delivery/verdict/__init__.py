"""Turns ledgers into outcomes. Its functions are pure, so they are tested without brokers."""
