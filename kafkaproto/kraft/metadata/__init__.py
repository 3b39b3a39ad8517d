"""The metadata log, and the image that its records build."""
