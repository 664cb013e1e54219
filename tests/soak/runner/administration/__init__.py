"""Plays an administrator's steps on Relevo and on upstream at the same time, and compares what really runs."""

from .plan import parse
from .run import Run

__all__ = ["Run", "parse"]
