"""The first step: what the two runs without faults show about the application."""
