"""The second step: how the outputs of a run differ from those of the runs without faults."""
