"""A cluster without a scheduler: what runs, what a controller records, and the events that can happen."""

import copy
import hashlib
import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple, TypeVar

from .description import Architecture, Overrides, Settings, attributes, of_owner, pairs, section

NOW = 1795348800
RECENTLY = NOW - 25
LONG_AGO = NOW - 7200
OK = 0
ERROR = 1
NOT_INSTALLED = 5
NOT_CONFIGURED = 6
NOT_RUNNING = 7
PROMOTED = 8
FAILED_PROMOTED = 9
PENDING = 193
MONITOR_RESULTS = {
    "kill": NOT_RUNNING,
    "fail": ERROR,
    "uninstall": NOT_INSTALLED,
    "misconfigure": NOT_CONFIGURED,
    "self-demote": OK,
}
ROLE_AFTER = {
    "start": "Started",
    "stop": "",
    "promote": "Promoted",
    "demote": "Started",
    "migrate_to": "",
    "migrate_from": "Started",
}
MEMBERSHIP = {
    "online": 'in_ccm="true" crmd="online" join="member" expected="member"',
    "booting": 'in_ccm="true" crmd="offline" join="down" expected="down"',
    "lost": 'in_ccm="false" crmd="offline" join="down" expected="member"',
    "down": 'in_ccm="false" crmd="offline" join="down" expected="down"',
    "connected": 'remote_node="true" in_ccm="true" node_fenced="0"',
    "disconnected": 'remote_node="true" in_ccm="false" node_fenced="0"',
    "fenced": f'remote_node="true" in_ccm="false" node_fenced="{RECENTLY}"',
}
SWITCHES = {
    "standby": ("node {}", "standby", "on"),
    "maintain-node": ("node {}", "maintenance", "true"),
    "maintain": ("{}", "maintenance", "true"),
    "maintain-all": ("{}", "maintenance-mode", "true"),
    "disable": ("{}", "target-role", "Stopped"),
    "demote": ("{}", "target-role", "Unpromoted"),
    "unmanage": ("{}", "is-managed", "false"),
    "change": ("{}", "param.revision", "2"),
    "delete": ("{}", "deleted", "true"),
}
Key = TypeVar("Key")
Value = TypeVar("Value")


class Place(NamedTuple):
    resource: str
    node: str


@dataclass(frozen=True)
class Action:
    task: str
    place: Place
    agent: str
    variables: Settings
    inputs: frozenset[str]
    is_pseudo: bool
    survives_abort: bool

    def meta(self, name: str, default: str = "") -> str:
        return self.variables.get(f"CRM_meta_{name}", default)

    @cached_property
    def interval(self) -> int:
        return int(self.meta("interval", "0"))

    @cached_property
    def label(self) -> str:
        task = {
            "notify": f"{self.meta('notify_type')}-{self.meta('notify_operation')}",
            "monitor": "monitor" if self.interval else "probe",
            "stonith": "unfence" if self.meta("stonith_action") == "on" else "fence",
        }.get(self.task, self.task)
        return f"{task} {self.place.resource}@{self.place.node}"

    def digest(self, counts: Callable[[str], bool]) -> str:
        inner = "".join(f' {name}="{value}"' for name, value in sorted(self.variables.items()) if counts(name))
        return hashlib.md5(f" <parameters{inner}/>\n".encode()).hexdigest()

    def details(self) -> str:
        """What a record of this action says beyond its result."""
        values = {name: self.meta(name) for name in ("migrate_source", "migrate_target")}
        values["op-digest"] = self.digest(
            lambda name: not name.startswith("CRM_meta_") or (name == "CRM_meta_timeout" and self.interval > 0)
        )
        if 'type="remote"' in self.agent and not self.interval:
            values |= {
                "op-force-restart": " port server ",
                "op-restart-digest": self.digest(lambda name: name in ("port", "server")),
            }
        return attributes(values)


@dataclass(frozen=True)
class Record:
    task: str
    interval: int
    result: int
    expected: int
    call: int
    agent: str
    details: str
    time: int = RECENTLY


def discard(table: dict[Key, Value], fits: Callable[[Key], object]) -> None:
    for key in [key for key in table if fits(key)]:
        del table[key]


class Cluster:
    def __init__(self, architecture: Architecture) -> None:
        self.architecture = architecture
        # What the CIB contains.
        self.overrides: Overrides = {}
        self.constraints: list[str] = []
        self.tickets = dict.fromkeys(architecture.tickets, "true")
        self.nodes = dict.fromkeys(architecture.nodes, "online")
        self.attributes: Overrides = {}
        self.histories: dict[Place, dict[str, Record]] = {}
        self.calls = 0
        # What is really the case.
        self.roles: dict[Place, str] = {}
        self.monitors: dict[Place, Record] = {}
        self.faults: dict[tuple[str, Place], str] = {}
        self.dead_remotes: set[str] = set()
        self.in_flight: list[Action] = []
        # What has happened since the last event.
        self.interruptions: Counter[str] = Counter()
        self.dangers: Counter[str] = Counter()
        # The broken invariants, which no case may add.
        self.violations: Counter[str] = Counter()

    def copy(self) -> "Cluster":
        other = copy.copy(self)
        vars(other).update({name: copy.copy(value) for name, value in vars(self).items() if name != "architecture"})
        other.interruptions = Counter()
        other.dangers = Counter()
        other.violations = Counter()
        return other

    def nodes_that_are(self, *states: str) -> list[str]:
        return [node for node, state in self.nodes.items() if state in states]

    def is_leaving(self, node: str) -> bool:
        """Whether the administrator has asked for the resources on this node to stop."""
        return (node, "shutdown") in self.attributes or (f"node {node}", "standby") in self.overrides

    def has_quorum(self) -> bool:
        size = len(self.architecture.nodes)
        return size == 2 or 2 * len(self.nodes_that_are("online", "booting")) > size

    def lacks_quorum(self) -> bool:
        """Whether this partition has to stop its resources. The architectures name no policy that does that."""
        return not self.has_quorum() and "no-quorum-policy" not in self.architecture.options

    def is_unmanaged(self, resource: str) -> bool:
        lineage = self.architecture.lineage(resource)
        return any((name, option) in self.overrides for name in lineage for option in ("is-managed", "maintenance"))

    def is_deleted(self, resource: str) -> bool:
        return any((name, "deleted") in self.overrides for name in self.architecture.lineage(resource))

    def host(self, node: str) -> str:
        launcher = self.architecture.launchers.get(node)
        return next((place.node for place in self.roles if place.resource == launcher), node) if launcher else node

    # The CIB. Calls and times are renumbered, so that equal states have equal texts and the answers can be cached.

    def history_xml(self, place: Place) -> str:
        records = self.histories[place]
        related = [
            record
            for other, history in self.histories.items()
            if other.resource == place.resource
            for record in history.values()
        ]
        has_migrated = any(record.task == "migrate_to" for record in related)
        calls = sorted({record.call for record in (related if has_migrated else records.values())})
        text = f'<lrm_resource id="{place.resource}"{related[0].agent}>\n'

        for name, record in sorted(records.items()):
            call = calls.index(record.call) + 1
            status = -1 if record.result == PENDING else 0
            key = f"1:{call}:{record.expected}:00000000-0000-0000-0000-000000000000"
            time = record.time + call + (name == "last_failure_0" and record.interval > 0)
            text += (
                f'<lrm_rsc_op id="{place.resource}_{name}" '
                f'operation_key="{place.resource}_{record.task}_{record.interval}" operation="{record.task}" '
                f'crm_feature_set="3.16.2" transition-key="{key}" '
                f'transition-magic="{status}:{record.result};{key}" on_node="{place.node}" '
                f'call-id="{status or call}" rc-code="{record.result}" op-status="{status}" '
                f'interval="{record.interval}" '
                f'last-rc-change="{time}"{record.details}/>\n'
            )
        return text + "</lrm_resource>\n"

    def xml(self) -> str:
        architecture = self.architecture
        status = ""
        for node in [*architecture.nodes, *sorted(self.nodes.keys() - architecture.nodes.keys())]:
            key = architecture.node_id(node)
            histories = "".join(self.history_xml(place) for place in sorted(self.histories) if place.node == node)
            values = pairs("instance_attributes", f"status-{node}", of_owner(self.attributes, node))
            status += (
                f'<node_state id="{key}" uname="{node}" {MEMBERSHIP[self.nodes[node]]}>\n'
                f'<transient_attributes id="{key}">{values}'
                f'</transient_attributes>\n<lrm id="{key}"><lrm_resources>\n'
                f"{histories}</lrm_resources></lrm>\n</node_state>\n"
            )

        tickets = "".join(
            f'<ticket_state id="{name}" granted="{value}" last-granted="{LONG_AGO}"/>'
            for name, value in self.tickets.items()
        )
        return (
            f'<cib validate-with="none" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" '
            f'have-quorum="{self.has_quorum():d}" '
            f'dc-uuid="{architecture.node_id(self.nodes_that_are("online")[0])}" execution-date="{NOW}">\n'
            f"{architecture.xml(self.overrides, self.constraints)}"
            f"<status>\n{status}<tickets>{tickets}</tickets></status>\n</cib>\n"
        )

    # What controllers and agents do.

    def set_attribute(self, node: str, name: str, value: str) -> None:
        self.attributes[node, name] = value
        if value == "none":
            del self.attributes[node, name]

    def record(self, place: Place, record: Record) -> None:
        has_failed = record.result not in (record.expected, PENDING)
        names = ["last_failure_0"] if has_failed else []
        if not (has_failed and record.interval):
            names.append(
                f"{record.task}_{record.interval}" if record.interval or "migrate" in record.task else "last_0"
            )
        self.histories[place] = self.histories.get(place, {}) | dict.fromkeys(names, record)

        if has_failed and (record.interval or record.task in ("start", "stop", "promote", "demote")):
            suffix = f"{place.resource}#{record.task}_{record.interval}"
            is_fatal = record.task == "stop" or (
                record.task == "start" and self.architecture.options.get("start-failure-is-fatal") != "false"
            )
            count = 1_000_000 if is_fatal else int(self.attributes.get((place.node, f"fail-count-{suffix}"), 0)) + 1
            self.attributes |= {
                (place.node, f"fail-count-{suffix}"): str(count),
                (place.node, f"last-failure-{suffix}"): str(RECENTLY),
            }

    def erase_record(self, place: Place, name: str) -> None:
        if place in self.histories:
            self.histories[place] = {key: record for key, record in self.histories[place].items() if key != name}

    def clear_failures(self, place: Place) -> None:
        discard(
            self.attributes,
            lambda key: key[0] == place.node and re.match(f"(fail-count|last-failure)-{place.resource}#", key[1]),
        )
        self.erase_record(place, "last_failure_0")

    def erase_history(self, place: Place) -> None:
        self.clear_failures(place)
        self.histories.pop(place, None)
        self.monitors.pop(place, None)

    def set_membership(self, node: str, state: str) -> None:
        self.nodes[node] = state
        discard(self.attributes, lambda key: key[0] == node)
        discard(self.monitors, lambda place: place.node == node)
        if state not in ("lost", "disconnected"):
            discard(self.histories, lambda place: place.node == node)

    def end(self, place: Place) -> None:
        """Ends a resource, and whatever runs inside it."""
        if self.roles.pop(place, None):
            for guest in [
                guest for guest, launcher in self.architecture.launchers.items() if launcher == place.resource
            ]:
                self.power_off(guest)

    def power_off(self, node: str) -> None:
        for place in [place for place in self.roles if place.node == node]:
            self.end(place)

    def publish_score(self, place: Place, condition: str) -> None:
        setting = self.architecture.setting
        scores = setting(place.resource, f"model.scores.{place.node}") or setting(place.resource, "model.scores")
        value = dict(zip(("", "Promoted", "Started", "failed"), ["none", *scores.split("/")], strict=False)).get(
            condition
        )
        if scores and value:
            self.set_attribute(self.host(place.node), f"master-{place.resource}", value)

    def exceeded_capacities(self, arrival: Place) -> Iterator[str]:
        users = {place.resource for place in [*self.roles, arrival] if place.node == arrival.node}
        for name, limit in section(self.architecture.nodes.get(arrival.node, {}), "capacity").items():
            if sum(int(self.architecture.setting(user, f"uses.{name}") or 0) for user in users) > int(limit):
                yield name

    def change_role(self, task: str, place: Place) -> None:
        architecture = self.architecture
        resource, node = place
        others = [role for other, role in self.roles.items() if other.resource == resource and other != place]
        is_single = architecture.top(resource).kind in ("primitive", "group") and not architecture.setting(
            resource, "agent"
        )

        if task == "start" and others and is_single and resource not in architecture.launchers:
            self.violations[f"{resource} runs twice"] += 1
        if task == "promote" and others.count("Promoted") >= architecture.promoted_max(resource):
            self.violations[f"{resource} is promoted too often"] += 1

        if task in ("start", "migrate_from"):
            self.dangers.update(f"a node lacks {name}" for name in self.exceeded_capacities(place))

        is_connection = resource in architecture.remotes or resource in architecture.launchers
        if is_connection and task == "start":
            self.set_membership(resource, "connected")
        elif is_connection and task == "stop" and not others and self.nodes.get(resource) == "connected":
            self.set_membership(resource, "disconnected")

        if task == "stop":
            self.end(place)
        elif task == "migrate_to":
            self.roles.pop(place, None)
        elif task != "demote" or place in self.roles:
            self.roles[place] = ROLE_AFTER[task]

        if place in self.roles or task == "stop":
            self.publish_score(place, ROLE_AFTER[task])
        if sets := architecture.setting(resource, "model.sets"):
            name, on, off = sets.split("/")
            self.set_attribute(node, name, on if place in self.roles else off)

    def call_agent(self, action: Action) -> bool:
        task = action.task
        place = action.place
        fault = self.faults.get((task, place))
        if task in ROLE_AFTER:
            self.monitors.pop(place, None)

        if task == "monitor":
            result = {"Started": OK, "Promoted": PROMOTED}.get(self.roles.get(place, ""), NOT_RUNNING)
        elif fault == "crashes":
            result = PENDING
        elif fault or place.node in self.dead_remotes or (task == "start" and place.resource in self.dead_remotes):
            result = ERROR
        else:
            result = OK
            if task in ROLE_AFTER:
                self.change_role(task, place)

        if fault and (task, fault) not in (("start", "fails"), ("stop", "fails")):
            del self.faults[task, place]

        self.calls += 1
        record = Record(
            "start" if "reload" in task else task,
            action.interval,
            result,
            int(action.meta("op_target_rc", "0")),
            self.calls,
            action.agent,
            action.details(),
        )
        self.record(place, record)

        if action.interval:
            self.monitors[place] = record
        if result == PENDING:
            self.lose(place.node)
        return result == record.expected

    def begin(self, action: Action) -> None:
        self.calls += 1
        self.record(action.place, Record(action.task, 0, PENDING, OK, self.calls, action.agent, action.details()))
        self.in_flight.append(action)

    def finish(self) -> None:
        while self.in_flight:
            self.perform(self.in_flight.pop())

    def perform(self, action: Action) -> bool:
        """Returns whether the transition goes on.

        An unexpected result, a changed attribute and a new connection abort it.
        """
        place = action.place
        node = action.place.node
        before = dict(self.attributes)

        match action.task:
            case "stonith" if action.meta("stonith_action") == "on":
                self.attributes |= {
                    (node, "#node-unfenced"): str(LONG_AGO),
                    (node, "#digests-all"): action.meta("digests_all"),
                    (node, "#digests-secure"): action.meta("digests_secure"),
                }
            case "stonith" | "do_shutdown":
                is_coordinator = self.nodes_that_are("online")[:1] == [node]
                if action.task == "stonith" and not action.is_pseudo:
                    self.interruptions[f"fence {node}"] += 1
                # No device controls a guest, so only the fencing of its host ends one that is out of reach.
                if self.host(node) == node or self.nodes[self.host(node)] != "lost":
                    self.power_off(node)
                self.set_membership(
                    node,
                    "down" if node in self.architecture.nodes else "disconnected" if action.is_pseudo else "fenced",
                )
                discard(self.histories, lambda other: other.node == node)
                return not is_coordinator
            case _ if action.is_pseudo or action.task == "notify":
                pass
            case "clear_failcount":
                self.clear_failures(place)
            case "delete" | "lrm_delete":
                self.erase_history(place)
            case "cancel":
                self.erase_record(place, f"monitor_{action.interval}")
                discard(
                    self.monitors, lambda other: other == place and self.monitors[other].interval == action.interval
                )
            case _ if self.nodes.get(node) not in ("online", "connected") or not self.call_agent(action):
                return False
            case "start" if place.resource in self.nodes:
                return False
        return self.attributes == before

    # Events.

    def fail_monitor(self, place: Place, result: int) -> None:
        if self.roles.get(place) == "Promoted":
            self.publish_score(place, "failed")
            result = FAILED_PROMOTED if result == ERROR else result
        if result == NOT_RUNNING:
            self.end(place)
        elif result == OK:
            self.roles[place] = "Started"
        self.record(place, replace(self.monitors[place], result=result))

    def lose(self, node: str) -> None:
        if node in self.architecture.nodes:
            self.set_membership(node, "lost")
        else:
            self.dead_remotes.add(node)
            for place in [place for place in self.monitors if place.resource == node]:
                self.fail_monitor(place, ERROR)
        if not self.architecture.has_fencing:
            self.power_off(node)

    def after(self, event: str) -> "Cluster":
        """A copy in which an event has happened. " + " joins simultaneous events."""
        later = self.copy()
        for part in event.split(" + "):
            later.apply(part)
        return later

    def apply(self, event: str) -> None:
        match event.split():
            case ["lose", node]:
                self.lose(node)
            case ["return" | "boot" as how, node]:
                self.power_off(node)
                self.dead_remotes.discard(node)
                if node in self.architecture.nodes:
                    self.set_membership(node, "online" if how == "return" else "booting")
            case ["shutdown", node]:
                self.set_attribute(node, "shutdown", str(RECENTLY))
            case ["set", node, name, value]:
                self.set_attribute(node, name, value)
            case [how, resource, node] if how in MONITOR_RESULTS:
                self.fail_monitor(Place(resource, node), MONITOR_RESULTS[how])
            case ["by-hand", task, resource, node]:
                self.change_role(task, Place(resource, node))
            case [task, "fails" | "crashes" as how, resource, node]:
                # Closing a connection cannot fail.
                if (task, how) != ("stop", "fails") or resource not in self.nodes:
                    self.faults[task, Place(resource, node)] = how
            case ["ban" | "move" as how, resource, node]:
                self.constraints.append(f"locate {resource} {'-' * (how == 'ban')}INFINITY {node}")
            case ["clear"]:
                self.constraints.clear()
            case ["grant" | "revoke" as how, ticket]:
                self.tickets[ticket] = str(how == "grant").lower()
            case ["cleanup"]:
                self.faults.clear()
                for place in self.failed_places():
                    self.erase_history(place)
            case ["refresh", target]:
                reachable = self.nodes_that_are("online", "connected")
                for place in [
                    place for place in self.histories if place.node in reachable and place.resource not in self.nodes
                ]:
                    if target in ("cluster", place.node, self.architecture.top(place.resource).name):
                        self.erase_history(place)
            case ["wait"]:
                self.faults.clear()
                self.histories = {
                    place: {name: replace(record, time=LONG_AGO) for name, record in records.items()}
                    for place, records in self.histories.items()
                }
                self.attributes |= {key: str(LONG_AGO) for key in self.attributes if key[1].startswith("last-failure-")}
            case ["undo", switch, target]:
                owner, name, _ = SWITCHES[switch]
                del self.overrides[owner.format(target), name]
            case [switch, target] if switch in SWITCHES:
                owner, name, value = SWITCHES[switch]
                self.overrides[owner.format(target), name] = value
            case _:
                raise ValueError(f"unknown event: {event}")

    def failed_places(self) -> list[Place]:
        return [
            place
            for place, records in self.histories.items()
            if self.nodes[place.node] in ("online", "connected")
            and "last_failure_0" in records
            and records["last_failure_0"].expected != NOT_RUNNING
        ]

    def repairs(self) -> Iterator[str]:
        """The events that take earlier ones back."""
        yield from (f"return {node}" for node in self.nodes_that_are("lost", "down", "booting"))
        yield from (f"return {node} + cleanup" for node in sorted(self.dead_remotes))
        yield from (f"grant {ticket}" for ticket, granted in self.tickets.items() if granted == "false")

        for (owner, name), value in self.overrides.items():
            target = owner.removeprefix("node ")
            yield from (
                f"undo {switch} {target}"
                for switch, (pattern, *setting) in SWITCHES.items()
                if switch != "change" and [pattern.format(target), *setting] == [owner, name, value]
            )

        if self.constraints:
            yield "clear"
        if failed := self.failed_places():
            yield "cleanup"
            if "failure-timeout" in self.architecture.defaults or any(
                self.architecture.setting(place.resource, "failure-timeout") for place in failed
            ):
                yield "wait"

    def node_events(self) -> Iterator[str]:
        architecture = self.architecture
        online = self.nodes_that_are("online")
        for node in online + [node for node in self.nodes_that_are("connected") if node in architecture.remotes]:
            yield from (f"{verb} {node}" for verb in ("standby", "maintain-node", "refresh"))
            if online != [node]:
                yield from (f"{verb} {node}" for verb in ("lose", "shutdown"))
            for name, values in architecture.variables.items():
                yield from (
                    f"set {node} {name} {value}"
                    for value in values
                    if self.attributes.get((node, name), "none") != value
                )

        yield from (f"boot {node}" for node in self.nodes_that_are("down"))
        yield " + ".join(f"shutdown {node}" for node in online)
        if len(online) > 2:
            yield from (" + ".join(f"lose {node}" for node in lost) for lost in (online[1:], online[:2]))

        yield from (f"revoke {ticket}" for ticket, granted in self.tickets.items() if granted == "true")

    def failures(self) -> Iterator[str]:
        for place in sorted(self.monitors.keys() & self.roles.keys()):
            where = f"{place.resource} {place.node}"
            if self.architecture.setting(place.resource, "agent") != "fence":
                yield from (
                    f"kill {where}",
                    f"kill {where} + start fails {where}",
                    f"fail {where} + stop fails {where}",
                )
            if self.roles[place] == "Promoted":
                yield f"fail {where}"

    def surprises(self) -> Iterator[str]:
        """Hard errors, deleted resources, and what an administrator does behind the cluster's back."""
        architecture = self.architecture
        for name, resource in architecture.resources.items():
            places = sorted(
                (place for place in self.roles if place.resource == name), key=lambda place: (self.roles[place], place)
            )
            top = architecture.top(name)
            if resource.settings.get("agent") != "fence" and (
                resource is top or (top.kind == "group" and name == top.members[0])
            ):
                yield f"delete {name}"
            if not places or "agent" in resource.settings or places[0] not in self.monitors:
                continue
            where = f"{name} {places[0].node}"
            refresh = f"refresh {top.name}"
            yield from (f"uninstall {where}", f"misconfigure {where}", f"by-hand stop {where} + {refresh}")
            if top.kind in ("primitive", "group") and "remote-node" not in resource.settings:
                yield from [
                    f"by-hand start {name} {node} + {refresh}"
                    for node in self.nodes_that_are("online")
                    if node != places[0].node
                ][:1]
            if self.roles[places[0]] == "Promoted" and len(places) > 1:
                takeover = f"by-hand promote {name} {places[1].node} + {refresh}"
                yield from (f"self-demote {where}", takeover, f"by-hand demote {where} + {takeover}")

    def commands(self) -> Iterator[str]:
        architecture = self.architecture
        yield from ("maintain-all cluster", "refresh cluster")
        for name, resource in architecture.resources.items():
            if resource.kind == "primitive":
                yield f"change {name}"
            if resource.settings.get("agent") == "fence":
                continue
            if not resource.parent or architecture.resources[resource.parent].kind == "group":
                yield from (f"{verb} {name}" for verb in ("disable", "unmanage"))
            if not resource.parent:
                yield from (f"{verb} {name}" for verb in ("maintain", "refresh"))
                yield from self.moves(name)

    def moves(self, name: str) -> Iterator[str]:
        architecture = self.architecture
        roles = {
            self.host(place.node): role
            for place, role in self.roles.items()
            if place.resource == architecture.leader(name)
        }
        if architecture.promoted_max(name):
            yield f"demote {name}"
        for node in self.nodes_that_are("online"):
            if node in roles:
                yield f"ban {name} {node}"
            if architecture.promoted_max(name):
                yield f"{'ban' if roles.get(node) == 'Promoted' else 'move'} {name}:Promoted {node}"
            elif node not in roles and architecture.resources[name].kind in ("primitive", "group"):
                yield f"move {name} {node}"
