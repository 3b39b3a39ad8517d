"""The order of a run: its opening, a new plan before each action, the restarts, and their resumption."""
