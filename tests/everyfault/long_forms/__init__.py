"""The long forms that run ``every-fault`` on real clients and applications."""
