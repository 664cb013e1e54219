"""Compares two schedulers on reference architectures. See ../README.md."""
