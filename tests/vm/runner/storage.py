"""What the scenarios for replicated and shared storage have in common."""

from .guest import Guest
from .timeouts import AGENT_S

# The kernel reports the recovery of DRBD and GFS2 at a level that does not otherwise reach the console.
VERBOSE_CONSOLE = "dmesg --console-level info"


def stretch_timeouts(file: str) -> str:
    """The command that gives all operations in a CIB file a timeout that suits emulation."""
    return f"""sed -Ei '/<op /s/timeout="[^"]*"/timeout="{AGENT_S}s"/' {file}"""


def configure(node: Guest, commands: str) -> None:
    """Runs pcs commands on a copy of the CIB in `new.xml` and pushes it, with timeouts that suit emulation."""
    stretch = stretch_timeouts("new.xml")
    node.run(f"pcs cluster cib new.xml\n{commands}\n{stretch}\npcs cluster cib-push new.xml --config")
