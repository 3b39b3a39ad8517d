"""The broker role of a mock node: registration, the metadata cache, and forwarding to the controller."""
