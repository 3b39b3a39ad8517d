"""The name of the ``kafkaproto`` command, and the errors that its subcommands share."""

TOOL = "kafkaproto"

STDIN = "-"


class UsageError(Exception):
    """The arguments are invalid or conflict. The message names them, and the exit code is 2."""


class InputError(Exception):
    """The input cannot be read. The message names the source and the position in it, and the exit code is 1."""
