"""``every-fault``."""
