"""The third stage: ``sequence`` orders the steps, and ``simulation`` checks the invariants after each."""
