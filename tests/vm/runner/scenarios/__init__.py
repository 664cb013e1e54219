"""Each module here is a scenario: its docstring says what it checks, and `run(bed)` plays it."""
