"""The command ``every-fault``."""
