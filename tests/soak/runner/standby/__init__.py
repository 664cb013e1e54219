"""The mode in which only standbys have faults, and the active node must be left alone."""

from .judge import StandbyJudge
from .plan import ROLES, choices, random_plan

__all__ = ["ROLES", "StandbyJudge", "choices", "random_plan"]
