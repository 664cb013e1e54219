"""Turns the configuration lines of a scenario into the CIB's <configuration>."""

import re
import shlex
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from xml.sax.saxutils import quoteattr

HOSTS = ["nodo1", "nodo2", "nodo3"]
WORDS = {"property", "resource", "group", "clone", "prefer", "node", "fencing", "alert", "xml"}
# The high load-threshold keeps a busy test machine from throttling the cluster.
DEFAULT_PROPERTIES = {"stonith-enabled": "false", "dc-deadtime": "10s", "load-threshold": "10000%"}
SET_TAGS = {"params": "instance_attributes", "meta": "meta_attributes", "utilization": "utilization"}


def assignments(words: Iterable[str]) -> dict[str, str]:
    return {name: value for name, _, value in (word.partition("=") for word in words)}


def nvset(tag: str, owner: str, values: dict[str, str], set_id: str | None = None) -> str:
    pairs = "".join(
        f'<nvpair id="{owner}-{tag}-{re.sub("[#:]", ".", name)}" name="{name}" value={quoteattr(value)}/>'
        for name, value in values.items()
    )
    return f'<{tag} id="{set_id or f"{owner}-{tag}"}">{pairs}</{tag}>' if pairs else ""


def operation(resource: str, name: str, words: Sequence[str]) -> str:
    values = {"interval": "0s"} | assignments(words)
    op_id = f"{resource}-{name}-{values['interval']}"
    parameters: dict[str, str] = {key: values.pop(key) for key in ("OCF_CHECK_LEVEL", "soft") if key in values}
    attributes = " ".join(f"{key}={quoteattr(value)}" for key, value in values.items())
    return f'<op id="{op_id}" name="{name}" {attributes}>{nvset("instance_attributes", op_id, parameters)}</op>'


class Configuration:
    """Each configuration word is a method."""

    def __init__(self, shared: Path) -> None:
        self.shared = shared
        self.properties = dict(DEFAULT_PROPERTIES)
        self.resources: dict[str, str] = {}
        self.sections: dict[str, str] = defaultdict(str)
        self.nodes: dict[str, str] = defaultdict(str)

    def add(self, line: str) -> None:
        word, _, rest = line.partition(" ")
        if word == "xml":
            section, text = rest.split(None, 1)
            self.sections[section] += text
        else:
            method: Callable[..., None] = getattr(self, word)
            method(*shlex.split(rest))

    def property(self, *words: str) -> None:
        self.properties |= assignments(words)

    def resource(self, name: str, *words: str) -> None:
        agent, parts = "ocf:twin:Recorder", [["params"]]
        for word in words:
            if word in ("meta", "op", "utilization"):
                parts.append([word])
            elif "=" not in word and ":" in word:
                agent = word
            else:
                parts[-1].append(word)
        sets = "".join(nvset(SET_TAGS[kind], name, assignments(rest)) for kind, *rest in parts if kind != "op")
        operations = "".join(operation(name, rest[0], rest[1:]) for kind, *rest in parts if kind == "op")
        standard, *providers, kind = agent.split(":")
        provider = f' provider="{providers[0]}"' if providers else ""
        self.resources[name] = (
            f'<primitive id="{name}" class="{standard}"{provider} type="{kind}">'
            f"{sets}<operations>{operations}</operations></primitive>"
        )

    def group(self, name: str, *members: str) -> None:
        primitives = "".join(self.resources.pop(member) for member in members)
        self.resources[name] = f'<group id="{name}">{primitives}</group>'

    def clone(self, name: str, *words: str) -> None:
        clone_id = f"{name}-clone"
        meta = nvset("meta_attributes", clone_id, assignments(words))
        self.resources[clone_id] = f'<clone id="{clone_id}">{self.resources.pop(name)}{meta}</clone>'

    def prefer(self, name: str, *nodes: str) -> None:
        for rank, node in enumerate(nodes):
            self.sections["constraints"] += (
                f'<rsc_location id="{name}-{node}" rsc="{name}" node="{node}" score="{100 - 30 * rank}"/>'
            )

    def node(self, name: str, *words: str) -> None:
        owner = f"nodes-{name[-1]}"
        if words[0] == "utilization":
            self.nodes[name] += nvset("utilization", owner, assignments(words[1:]), f"{owner}-u")
        else:
            self.nodes[name] += nvset("instance_attributes", owner, assignments(words), owner)

    def fencing(self, *words: str) -> None:
        self.properties["stonith-enabled"] = "true"
        self.resource("power", "stonith:fence_lab", "pcmk_host_list=" + " ".join(HOSTS), *words)

    def alert(self, *kinds: str) -> None:
        select = "".join(f"<select_{kind}/>" for kind in kinds)
        select = f"<select>{select}</select>" if kinds else ""
        self.sections["alerts"] += f'<alert id="alert" path="{self.shared}/alert">{select}</alert>'

    def to_xml(self, dc_properties: dict[str, str]) -> str:
        """`dc_properties` are those that the DC has written, which a replacement must keep."""
        properties = "".join(
            f'<nvpair id="cib-bootstrap-options-{name}" name="{name}" value="{value}"/>'
            for name, value in (dc_properties | self.properties).items()
        )
        nodes = "".join(f'<node id="{host[-1]}" uname="{host}">{self.nodes[host]}</node>' for host in HOSTS)
        others = "".join(f"<{tag}>{text}</{tag}>" for tag, text in self.sections.items() if tag != "constraints")
        return (
            "<configuration><crm_config>"
            f'<cluster_property_set id="cib-bootstrap-options">{properties}</cluster_property_set></crm_config>'
            f"<nodes>{nodes}</nodes><resources>{''.join(self.resources.values())}</resources>"
            f"<constraints>{self.sections['constraints']}</constraints>{others}</configuration>"
        )
