"""What all commands share about options: the names that suggested commands repeat, and the error for invalid ones."""

CONNECT_TO = "--connect-to"
EXPECT_CLUSTER_ID = "--expect-cluster-id"


class OptionError(ValueError):
    """An option is invalid, or contradicts another. The message is one line that names the option."""


def format_option(name: str, value: str) -> tuple[str, ...]:
    """Return the command-line arguments for an option with its value."""
    # A separate argument that begins with a dash would be parsed as an option.
    if value.startswith("-"):
        return (f"{name}={value}",)
    return (name, value)
