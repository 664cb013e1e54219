"""Reads the description of an architecture, and writes it as the configuration section of a CIB."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

Settings = dict[str, str]
Overrides = dict[tuple[str, str], str]
CLUSTERS = Path(__file__).parent.parent / "clusters"
AGENTS = {
    "fence": 'class="stonith" type="fence_dummy"',
    "remote": 'class="ocf" provider="pacemaker" type="remote"',
    "plain": 'class="ocf" provider="pacemaker" type="Dummy"',
    "stateful": 'class="ocf" provider="pacemaker" type="Stateful"',
}


@dataclass(frozen=True)
class Statement:
    keyword: str
    words: list[str]
    settings: Settings

    @staticmethod
    def parse(line: str) -> "Statement":
        keyword, *rest = line.split()
        return Statement(
            keyword,
            [word for word in rest if "=" not in word],
            dict(word.split("=", 1) for word in rest if "=" in word),
        )


@dataclass
class Resource:
    name: str
    kind: str = "primitive"
    members: list[str] = field(default_factory=list)
    settings: Settings = field(default_factory=dict)
    parent: str = ""


def attributes(values: Settings) -> str:
    return "".join(f' {name}="{value}"' for name, value in values.items() if value)


def pairs(tag: str, owner: str, values: Settings) -> str:
    inner = "".join(
        f'<nvpair id="{owner}-{tag}-{n}" name="{name}" value="{values[name]}"/>\n'
        for n, name in enumerate(sorted(values))
    )
    return f'<{tag} id="{owner}-{tag}">\n{inner}</{tag}>\n' if values else ""


def section(settings: Settings, prefix: str) -> Settings:
    return {name.rpartition(".")[2]: value for name, value in settings.items() if name.rpartition(".")[0] == prefix}


def qualified(word: str) -> tuple[str, str]:
    name, _, qualifier = word.partition(":")
    return name, qualifier


def rule_xml(key: str, score: str, role: str, condition: list[str]) -> str:
    joint = "or" if "or" in condition else "and"
    terms = [
        dict(zip(("attribute", "operation", "value"), term.split(), strict=False))
        for term in " ".join(condition).split(f" {joint} ")
    ]
    amount = "score-attribute" if score.islower() else "score"
    inner = "".join(f'<expression id="{key}-{n}"{attributes(term)}/>' for n, term in enumerate(terms))
    return f'<rule id="{key}-rule"{attributes({amount: score, "role": role, "boolean-op": joint})}>{inner}</rule>'


def sets_xml(key: str, words: list[str], qualifier: str) -> str:
    text = ""
    for number, (names, value) in enumerate(map(qualified, words)):
        inner = "".join(f'<resource_ref id="{name}"/>' for name in names.split(","))
        options = {qualifier: value, "sequential": "false" if "," in names else ""}
        text += f'<resource_set id="{key}-{number}"{attributes(options)}>{inner}</resource_set>'
    return text


def constraint_xml(key: str, statement: Statement) -> str:
    words = statement.words
    inner = ""
    first, first_part = qualified(words[0])
    second, second_part = qualified(words[1])
    has_sets = any("," in word for word in words)

    match statement.keyword:
        case "locate" if words[2] == "if":
            tag = "rsc_location"
            values = {"rsc": first}
            inner = rule_xml(key, words[1], first_part, words[3:])
        case "locate":
            tag = "rsc_location"
            values = {"rsc": first, "role": first_part, "score": words[1], "node": words[2]}
        case "colocate" if has_sets:
            tag = "rsc_colocation"
            values = {"score": words[-1]}
            inner = sets_xml(key, words[:-1], "role")
        case "colocate":
            tag = "rsc_colocation"
            values = {
                "rsc": first,
                "rsc-role": first_part,
                "with-rsc": second,
                "with-rsc-role": second_part,
                "score": words[2],
            }
        case "order" if has_sets or len(words) > 2:
            tag = "rsc_order"
            values = {}
            inner = sets_xml(key, words, "action")
        case "order":
            tag = "rsc_order"
            values = {
                "first": first,
                "first-action": first_part or "start",
                "then": second,
                "then-action": second_part or "start",
            }
        case "ticket":
            tag = "rsc_ticket"
            values = {"rsc": first, "rsc-role": first_part, "ticket": second}
        case other:
            raise ValueError(f"unknown statement: {other}")
    return f'<{tag} id="{key}"{attributes(values | statement.settings)}>{inner}</{tag}>\n'


class Architecture:
    def __init__(self, path: Path, preamble: str = "") -> None:
        self.name = path.stem
        self.nodes: dict[str, Settings] = {}
        self.options: Settings = {}
        self.defaults: Settings = {}
        self.resources: dict[str, Resource] = {}
        self.constraints: list[Statement] = []
        self.variables: dict[str, list[str]] = {}
        self.texts: dict[object, str] = {}

        for line in (preamble + path.read_text()).splitlines():
            if line.strip() and not line.startswith("#"):
                self.add(Statement.parse(line))
        self.tops = [resource for resource in self.resources.values() if not resource.parent]
        self.tickets = sorted({statement.words[1] for statement in self.constraints if statement.keyword == "ticket"})
        self.remotes = [name for name in self.resources if self.setting(name, "agent") == "remote"]
        self.launchers = dict(self.guests())
        self.has_fencing = self.options.get("stonith-enabled") != "false"

    def add(self, statement: Statement) -> None:
        match statement.keyword, statement.words:
            case "nodes", names:
                self.nodes.update({name: statement.settings for name in names})
            case "options", []:
                self.options |= statement.settings
            case "defaults", []:
                self.defaults |= statement.settings
            case "primitives", names:
                self.resources.update({name: Resource(name, settings=statement.settings) for name in names})
            case "group" | "clone" | "bundle", [name, *members]:
                for member in members:
                    self.resources.setdefault(member, Resource(member)).parent = name
                self.resources[name] = Resource(name, statement.keyword, members, statement.settings)
            case "vary", [name, *values]:
                self.variables[name] = values
            case _:
                self.constraints.append(statement)

    def guests(self) -> Iterator[tuple[str, str]]:
        """Each guest node, with the resource in which it runs."""
        for name, resource in self.resources.items():
            if "remote-node" in resource.settings:
                yield resource.settings["remote-node"], name
            if resource.kind == "bundle" and resource.members:
                yield from ((f"{name}-{n}", f"{name}-podman-{n}") for n in range(int(resource.settings["replicas"])))

    def setting(self, name: str, key: str) -> str:
        return self.resources[name].settings.get(key, "") if name in self.resources else ""

    def top(self, name: str) -> Resource:
        resource = self.resources.get(name) or Resource(name)
        return self.top(resource.parent) if resource.parent else resource

    def lineage(self, name: str) -> list[str]:
        """A resource, and those that contain it."""
        parent = self.resources[name].parent if name in self.resources else ""
        return [name, *self.lineage(parent)] if parent else [name]

    def leader(self, name: str) -> str:
        """The first primitive in a resource."""
        members = self.resources[name].members
        return self.leader(members[0]) if members else name

    def primitives(self, name: str) -> list[str]:
        members = self.resources[name].members
        return [primitive for member in members for primitive in self.primitives(member)] or [name]

    def promoted_max(self, name: str) -> int:
        settings = self.top(name).settings
        return int(settings.get("promoted-max", "promotable" in settings))

    def node_id(self, name: str) -> str:
        return str(list(self.nodes).index(name) + 1) if name in self.nodes else name

    def operations_xml(self, name: str, settings: Settings) -> str:
        operations = {"monitor": {"name": "monitor", "interval": "11s"}}
        if self.promoted_max(name):
            operations["monitor"]["role"] = "Unpromoted"
            operations["promoted"] = {"name": "monitor", "interval": "10s", "role": "Promoted"}
        operations |= {
            task: {"name": task, "interval": "0s"}
            for task in ("start", "stop", "promote", "demote")
            if section(settings, task)
        }
        inner = "".join(
            f'<op id="{name}-op-{key}"{attributes(op | section(settings, key))}/>' for key, op in operations.items()
        )
        return f"<operations>{inner}</operations>\n"

    def resource_xml(self, name: str, overrides: Overrides) -> str:
        resource = self.resources[name]
        settings = resource.settings | of_owner(overrides, name)
        if "deleted" in settings:
            return ""

        meta = section(settings, "")
        agent = ""
        inner = "".join(self.resource_xml(member, overrides) for member in resource.members)
        if resource.kind == "primitive":
            agent = " " + AGENTS[meta.pop("agent", "stateful" if self.promoted_max(name) else "plain")]
            inner = (
                pairs("instance_attributes", name, section(settings, "param"))
                + pairs("utilization", name, section(settings, "uses"))
                + self.operations_xml(name, settings)
            )
        elif resource.kind == "bundle":
            container = {"image": name} | {key: meta.pop(key, "") for key in ("replicas", "promoted-max")}
            network = f'<network control-port="{3122 + list(self.resources).index(name)}"/>' if inner else ""
            inner = f"<podman{attributes(container)}/>{network}{inner}"
        return (
            f'<{resource.kind} id="{name}"{agent}>\n{pairs("meta_attributes", name, meta)}{inner}</{resource.kind}>\n'
        )

    def node_xml(self, name: str, overrides: Overrides) -> str:
        settings = self.nodes.get(name, {}) | of_owner(overrides, f"node {name}")
        inner = pairs("instance_attributes", f"node-{name}", section(settings, "")) + pairs(
            "utilization", f"node-{name}", section(settings, "capacity")
        )
        values = {"id": self.node_id(name), "uname": name, "type": "" if name in self.nodes else "remote"}
        return f"<node{attributes(values)}>{inner}</node>\n"

    def xml(self, overrides: Overrides, further_constraints: list[str]) -> str:
        """The owner of an override is a resource, "node NAME" or "cluster"."""
        key = (*overrides.items(), *further_constraints)
        if key not in self.texts:
            self.texts[key] = self.configuration_xml(overrides, further_constraints)
        return self.texts[key]

    def configuration_xml(self, overrides: Overrides, further_constraints: list[str]) -> str:
        constraints = self.constraints + [Statement.parse(line) for line in further_constraints]
        deleted = {
            name for name in self.resources if {(name, "deleted"), (self.top(name).name, "deleted")} & overrides.keys()
        }
        constraints = [
            statement for statement in constraints if deleted.isdisjoint(re.split("[ ,:]", " ".join(statement.words)))
        ]
        parts = {
            "crm_config": pairs("cluster_property_set", "options", self.options | of_owner(overrides, "cluster")),
            "nodes": "".join(self.node_xml(name, overrides) for name in [*self.nodes, *self.remotes]),
            "resources": "".join(self.resource_xml(top.name, overrides) for top in self.tops),
            "constraints": "".join(
                constraint_xml(f"constraint-{n}", statement) for n, statement in enumerate(constraints)
            ),
            "rsc_defaults": pairs("meta_attributes", "defaults", self.defaults),
        }
        return (
            "<configuration>\n"
            + "".join(f"<{tag}>\n{inner}</{tag}>\n" for tag, inner in parts.items())
            + "</configuration>\n"
        )


def of_owner(values: Overrides, owner: str) -> Settings:
    return {name: value for (other, name), value in values.items() if other == owner}
