"""How many publicly reported bugs the default cases of ``every-fault --service`` find."""
