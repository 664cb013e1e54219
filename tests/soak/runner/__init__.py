"""Applies faults to a live cluster, and judges it by what really runs."""
