"""Generates the modules that derive from the definitions, such as the message classes."""
