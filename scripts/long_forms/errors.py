"""The error that ``make long`` prints without a traceback."""


class UsageError(Exception):
    """The command cannot be carried out as it was given."""
