"""Objects as they go over the wire, and back."""

import dataclasses
import enum
import typing

from dacite import DaciteError


class DataTransferObject:
    """What can be sent."""


def _value(kind, data):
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


def from_dict(cls, data, strict=False):
    """An object of this class. With `strict`, no members that the class does not have."""
    kinds = typing.get_type_hints(cls)
    try:
        unknown = set(data) - set(kinds)
        if strict and unknown:
            raise DaciteError(f"{cls.__name__}: unknown: {', '.join(sorted(unknown))}")
        return cls(**{name: _value(kinds[name], data[name]) for name in data if name in kinds})
    except (KeyError, TypeError, ValueError) as error:
        raise DaciteError(f"{cls.__name__}: {error}") from error


def to_dict(obj):
    """Its members as a dictionary."""
    return dataclasses.asdict(obj)
