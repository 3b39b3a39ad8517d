"""Defines, parses and validates the options of a mock."""
