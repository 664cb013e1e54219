"""Files of failed plans. Each has the runner's arguments, one on a line, and `@FILE` passes them to it."""

import argparse
from dataclasses import dataclass
from pathlib import Path


class Parser(argparse.ArgumentParser):
    def convert_arg_line_to_args(self, arg_line: str) -> list[str]:
        line = arg_line.strip()
        return [line] if line and not line.startswith("#") else []


@dataclass(frozen=True)
class Store:
    directory: Path
    # The arguments that create the same cluster again.
    options: list[str]

    def add(self, name: str, complaint: str, plans: list[str]) -> None:
        """Stores the plans that one cluster has played. The last one has failed."""
        lines = [f"# {' '.join(complaint.split())}", *self.options, *(f"--plan={plan}" for plan in plans)]
        self.directory.mkdir(parents=True, exist_ok=True)
        file = self.directory / f"{name}.plan"
        file.write_text("\n".join(lines) + "\n")
        print(f"  repeat it with: cargo xtask soak @{file}")
