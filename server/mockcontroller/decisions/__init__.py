"""The controller's rules: what the state allows, and the records to write. Shared by handlers and reports."""
