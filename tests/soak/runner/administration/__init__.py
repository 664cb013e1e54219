"""Plays an administrator's steps on Relevo and on upstream at the same time, and compares what really runs."""

from .plan import parse
from .run import Run
from .verdicts import notices_extra_fencing, notices_extra_interruption

__all__ = ["Run", "notices_extra_fencing", "notices_extra_interruption", "parse"]
