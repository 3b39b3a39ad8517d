"""Accepts clients, reads their requests and sends the controller's responses."""
