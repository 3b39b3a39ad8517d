"""The fourth step: the fates of the inputs, the outcome of a run, and whether that run needs a rerun."""
