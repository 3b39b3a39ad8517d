"""The application under test: its commands, its input and its directories."""
