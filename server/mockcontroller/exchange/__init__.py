"""Requests, responses, and errors in the format of any API."""
