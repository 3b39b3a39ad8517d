"""Follows the systemd and Ansible guides on real hosts. docs/dev/hosts-test.md has the method."""
