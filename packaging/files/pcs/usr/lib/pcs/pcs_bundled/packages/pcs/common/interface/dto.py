"""Converts between objects and the dictionaries of pcsd's API."""

import dataclasses
import enum
import typing
from typing import Any

from dacite import DaciteError


class DataTransferObject:
    """The base class of requests and responses."""


def _value(kind: Any, data: Any) -> Any:
    inner = [part for part in typing.get_args(kind) if part is not type(None)]
    if typing.get_origin(kind) is typing.Union:
        return None if data is None else _value(inner[0], data)
    if typing.get_origin(kind) is list:
        return [_value(inner[0], item) for item in data]
    if dataclasses.is_dataclass(kind):
        return from_dict(kind, data)
    if isinstance(kind, type) and issubclass(kind, enum.Enum):
        return kind(data)
    return data


def from_dict(cls: Any, data: Any, strict: bool = False) -> Any:
    """An object of this class. With `strict`, no members that the class does not have."""
    kinds = typing.get_type_hints(cls)
    try:
        unknown = set(data) - set(kinds)
        if strict and unknown:
            raise DaciteError(f"{cls.__name__}: unknown: {', '.join(sorted(unknown))}")
        return cls(**{name: _value(kinds[name], data[name]) for name in data if name in kinds})
    except (KeyError, TypeError, ValueError) as error:
        raise DaciteError(f"{cls.__name__}: {error}") from error


def to_dict(obj: Any) -> typing.Dict[str, Any]:
    """Its members as a dictionary."""
    return dataclasses.asdict(obj)
