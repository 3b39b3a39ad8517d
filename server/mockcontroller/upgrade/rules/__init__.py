"""The rules of the check stage, one module per subject. ``upgrade.check`` says when each applies."""
