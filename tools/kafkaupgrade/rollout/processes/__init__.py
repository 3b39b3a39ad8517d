"""A run's own machine: COMMAND, the locks and signals."""
