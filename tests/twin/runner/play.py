"""Plays one scenario. Each step is a method `step_WORD`."""

import hashlib
import re
import shlex
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterable
from functools import partial
from typing import NamedTuple
from xml.etree.ElementTree import Element, fromstring, tostring

from live.checks import wait_until
from live.lab import LabError, Result

from .calls import NO_FAULT, Call, log_entries, read_calls
from .configuration import HOSTS, WORDS, Configuration
from .lab import TIMEOUT_S, Stack, TwinLab, in_parallel
from .observer import Names, Observer, transient_attributes
from .transcript import Scenario, Section

POLL_S = 0.05
DC_PROPERTIES = ("have-watchdog", "dc-version", "cluster-infrastructure", "cluster-name")
# The hosts that start first, so that one of them becomes the DC.
FIRST_HOSTS = {Stack.PACEMAKER_DC: HOSTS[2:], Stack.PACEMAKER_MEMBER: HOSTS[:2]}
# The lines that configure fencing, would justify one, or would edit an added device.
INVOLVES_FENCING = re.compile(r"^(fencing|power|cut)\b|^agent \S+ \S+ stop (?!slow=)|kill -9|--scope resources \| sed")


class MonitorFault(NamedTuple):
    """A change to a monitor, which the next `idle` waits for."""

    resource: str
    host: str
    fault: str
    earlier_calls: int


class Play:
    def __init__(self, lab: TwinLab, scenario: Scenario) -> None:
        self.lab = lab
        self.scenario = scenario
        self.names = Names(lab.shared)
        self.observer = Observer(lab, self.names, scenario.options)
        self.sections: list[Section] = []
        self.steps: list[str] = []  # since the last section
        self.isolated: set[str] = set()
        self.leaving: dict[str, subprocess.Popen[bytes]] = {}
        self.monitor_faults: list[MonitorFault] = []
        self.awaited_calls: set[str] = set()
        self.earlier_fencings = 0
        # A misunderstanding between the two stacks often shows only as a needless fencing.
        self.adds_fencing = lab.upstream_host is not None and not any(map(INVOLVES_FENCING.search, scenario.lines))
        if self.adds_fencing:
            scenario.ignored.append(r"^place of power$|, resource power ")

    def run(self) -> list[Section]:
        unconfigured = self.set_up()
        self.earlier_fencings = len(self.lab.fencings())
        for line in self.scenario.lines:
            word, _, rest = line.partition(" ")
            if word in WORDS or word in ("option", "ignore"):
                continue
            if unconfigured is not None and word not in ("agent", "set", "prepare"):
                result = self.load(self.configuration(), unconfigured)
                unconfigured = None
                if result.status:
                    self.observer.note("configuration", f"refused: {result.text}")
            if word not in ("idle", "look"):
                self.steps.append(line)
            step: Callable[..., None] = getattr(self, "step_" + word.replace("-", "_"))
            rest = self.names.expand(rest)
            step(*(rest.split(None, 1) if word in ("run", "show", "prepare") else shlex.split(rest)))
        for process in self.leaving.values():
            process.kill()
            process.wait()
        return self.scenario.without_ignored(self.sections)

    # Setting up

    def configuration(self) -> Configuration:
        configuration = Configuration(self.lab.shared)
        for line in self.scenario.lines:
            if line.split()[0] in WORDS:
                configuration.add(self.names.expand(line))
        if "power" in configuration.resources:
            configuration.prefer("power", *self.names.hosts)
        if self.adds_fencing:
            # The device works without being started, and a start would change the scenario's placement.
            configuration.fencing("meta", "is-managed=false")
            configuration.property("startup-fencing=false")
        return configuration

    def load(self, configuration: Configuration, cib: Element) -> Result:
        pairs = cib.iterfind("configuration/crm_config//nvpair")
        kept = {name: pair.get("value", "") for pair in pairs if (name := pair.get("name", "")) in DC_PROPERTIES}
        if self.lab.debian_13 and self.lab.stack == Stack.PACEMAKER_DC:
            return self.load_without_election(fromstring(configuration.to_xml(kept)), cib)

        path = self.lab.shared / "new.xml"
        path.write_text(configuration.to_xml(kept))
        return self.lab.shell(self.names.hosts[0], f"cibadmin --replace --scope configuration --xml-file {path}")

    def load_without_election(self, new: Element, cib: Element) -> Result:
        """Pacemaker 3 holds an election when cibadmin changes <nodes>, and a Relevo node would win it."""
        commands = []
        for node in new.iterfind("nodes/node"):
            for values in node:
                options = f"-N {node.get('uname')} --set-name {values.get('id')}"
                if values.tag == "utilization":
                    options += " --utilization"
                for pair in values:
                    words = ["--id", pair.attrib["id"], "-n", pair.attrib["name"], "-v", pair.attrib["value"]]
                    commands.append(f"crm_attribute {options} {shlex.join(words)}")

        shared = self.lab.shared
        for name, sections in (("old", cib.findall("configuration/*")), ("new", list(new))):
            text = "".join("<nodes/>" if part.tag == "nodes" else tostring(part, "unicode") for part in sections)
            (shared / f"{name}.xml").write_text(f"<cib><configuration>{text}</configuration></cib>")
        commands.append(f"crm_diff --no-version -o {shared}/old.xml -n {shared}/new.xml | cibadmin --patch --xml-pipe")
        return self.lab.shell(self.names.hosts[0], " && ".join(commands))

    def set_up(self) -> Element | None:
        """Returns the CIB of an empty, running cluster; nothing for a cold start, whose configuration is on disk."""
        lab = self.lab
        if "cold" in self.scenario.options:
            lab.needs_reset = True
            lab.reset(self.configuration())
            return None
        cib = None if lab.needs_reset else self.reuse_cluster()
        for _ in range(3):
            if cib is None or not self.has_wanted_dc(cib):
                cib = self.new_cluster()
        if cib is None:
            raise LabError("the cluster does not start")
        # Pacemaker 3 would not remain the DC while a scenario is removed.
        loses_dc = lab.debian_13 is not None and lab.stack == Stack.PACEMAKER_DC
        lab.needs_reset = loses_dc or "spoils" in self.scenario.options
        lab.clear_records()
        dc = f"nodo{cib.get('dc-uuid')}"
        others = sorted((host for host in HOSTS if host != dc), key=lambda host: host != lab.upstream_host)
        self.names.hosts = [dc, *others]
        return cib

    def has_wanted_dc(self, cib: Element) -> bool:
        is_upstream = f"nodo{cib.get('dc-uuid')}" == self.lab.upstream_host
        return is_upstream == (self.lab.stack == Stack.PACEMAKER_DC)

    def new_cluster(self) -> Element | None:
        self.lab.reset(Configuration(self.lab.shared))
        if first := FIRST_HOSTS.get(self.lab.stack):
            in_parallel(self.lab.start, first)
            self.settle()
        in_parallel(self.lab.start, HOSTS)
        return self.settle()

    def reuse_cluster(self) -> Element | None:
        """Removes the previous scenario from the running cluster; returns its CIB if that worked."""
        lab = self.lab
        cib = lab.cib(HOSTS[0])
        lab.clear_records()
        if cib is None or self.load(Configuration(lab.shared), cib).status:
            return None
        for _ in range(2):
            cib = self.settle(timeout_s=15)
            if cib is None or lab.running_hosts() != HOSTS:
                return None
            cleanups = [f"attrd_updater -N {node} -n '{name}' -D" for node, name, _ in transient_attributes(cib)]
            if cib.find("status//lrm_resource") is not None:
                cleanups.append("crm_resource --refresh")
            if not cleanups:
                in_parallel(lambda host: lab.shell(host, "rm -f /run/twin/*"), HOSTS)
                return cib
            lab.shell(HOSTS[0], "; ".join(cleanups))
        return None

    # Waiting

    def calls(self) -> list[Call]:
        return read_calls(self.lab.shared)

    def vantage(self, running: list[str]) -> str | None:
        """The host on which to look at the cluster."""
        return next((host for host in self.names.hosts if host in running and host not in self.isolated), None)

    def settle(self, host: str | None = None, timeout_s: float = TIMEOUT_S) -> Element | None:
        """Returns the CIB once the host's partition is at rest. Its members can change meanwhile."""
        end = time.monotonic() + timeout_s
        while time.monotonic() < end:
            running = self.lab.running_hosts()
            own = host or self.vantage(running)
            if own is None:
                return Element("cib")

            partition = {own} if own in self.isolated else set(running) - self.isolated
            if partition and self.lab.unrest(sorted(partition)) is None:
                return self.lab.cib(own)
            time.sleep(POLL_S)
        return None

    def has_run(self, monitor: MonitorFault) -> bool:
        wanted = (monitor.resource, monitor.host, "monitor", monitor.fault)
        later = self.calls()[monitor.earlier_calls :]
        return any((c.resource, c.host, c.action, c.fault) == wanted and c.status is not None for c in later)

    # Steps that run commands

    def step_prepare(self, host: str, command: str) -> None:
        self.lab.shell(host, command)

    def step_run(self, host: str, command: str) -> None:
        self.observer.note(f"status of {command}".replace(": ", " "), self.lab.shell(host, command).status)

    def step_show(self, host: str, command: str) -> None:
        result = self.lab.shell(host, f"{{ {command}\n}} 2>/dev/null")
        text = " | ".join(sorted(self.names.normalize(line) for line in result.text.splitlines()))
        if not result.ok:
            text += f" (status {result.status})"
        self.observer.note(f"output of {command}".replace(": ", " "), text)

    def step_setting(self, host: str, setting: str) -> None:
        lab = self.lab
        lab.needs_reset = True
        lab.shell(host, f"echo {setting} >> /etc/default/pacemaker")
        if lab.stack == Stack.REFERENCE or host == lab.upstream_host:
            # Upstream leaves that file to systemd, which the lab does not have.
            wrapper = lab.share(
                "pacemakerd", '#!/bin/sh\nset -a; . /etc/default/pacemaker; exec /run/pacemakerd "$@"\n'
            )
            wrap = f"cp /usr/sbin/pacemakerd /run/ && mount --bind {wrapper} /usr/sbin/pacemakerd"
            lab.shell(host, f"[ -e /run/pacemakerd ] || {{ {wrap}; }}")

    # Steps that control the agent

    def step_agent(self, resource: str, hosts: str, action: str, effect: str, lasts: str | None = None) -> None:
        faults = self.lab.shared / "faults"
        fault, _, value = effect.partition("=")
        if fault == "script":
            script, value = value, hashlib.sha256(value.encode()).hexdigest()
            (faults / value).write_text(script + "\n")
        lasts = lasts or ("until-stop" if action == "monitor" else "once")
        for host in HOSTS if hosts == "all" else [hosts]:
            text = "" if fault == "works" else f"{fault} {value or 0} {lasts}\n"
            (faults / f"{resource}.{host}.{action}").write_text(text)
        if action == "monitor" and hosts != "all":
            fault = NO_FAULT if fault == "works" else fault
            self.monitor_faults.append(MonitorFault(resource, hosts, fault, len(self.calls())))

    def step_set(self, resource: str, host: str, state: str) -> None:
        self.lab.shell(host, f"echo {state} | grep -v stopped > /run/twin/{resource}")

    # Steps that control hosts

    def control(self, verb: str, hosts: Iterable[str]) -> None:
        self.lab.needs_reset = True
        in_parallel(lambda host: self.lab.command(verb, host), hosts)

    def step_power(self, *hosts: str) -> None:
        self.control("kill", hosts)

    def step_cut(self, *hosts: str) -> None:
        self.control("cut", hosts)
        self.isolated |= set(hosts)

    def step_heal(self, *hosts: str) -> None:
        self.control("heal", hosts)
        self.isolated -= set(hosts)

    def step_strip(self, *arguments: str) -> None:
        self.lab.needs_reset = True
        self.lab.command("strip", *arguments)

    def step_start(self, *hosts: str) -> None:
        in_parallel(self.lab.start, hosts)

    def step_leave(self, *hosts: str, line: str = "systemctl stop pacemaker; systemctl stop corosync") -> None:
        self.lab.needs_reset = True
        for host in hosts:
            self.leaving[host] = self.lab.spawn(host, line)

    def step_gone(self, *hosts: str) -> None:
        if not wait_until(lambda: all(self.leaving[host].poll() is not None for host in hosts), 30, POLL_S):
            self.observer.note(self.steps[-1], "does not end")

    def step_stop(self, *hosts: str) -> None:
        self.step_leave(*hosts)
        self.step_gone(*hosts)

    def step_stop_manager(self, *hosts: str) -> None:
        self.step_leave(*hosts, line="systemctl stop pacemaker")
        self.step_gone(*hosts)

    # Steps that wait and observe

    def step_sleep(self, seconds: str) -> None:
        time.sleep(float(seconds))

    def step_await(self, resource: str, host: str, action: str) -> None:
        def fits(call: Call) -> bool:
            is_new = call.id not in self.observer.reported_calls and call.id not in self.awaited_calls
            is_routine = action == "monitor" and call.fault == NO_FAULT
            return (call.resource, call.host, call.action) == (resource, host, action) and is_new and not is_routine

        if calls := wait_until(lambda: [call for call in self.calls() if fits(call)], TIMEOUT_S / 2, POLL_S):
            self.awaited_calls.add(calls[0].id)
        else:
            self.observer.note(self.steps[-1], "never came")

    def step_fenced(self, host: str) -> None:
        if not wait_until(lambda: any(f.host == host for f in self.lab.fencings()[self.earlier_fencings :]), 30, 0.3):
            self.observer.note(self.steps[-1], "never came")

    def step_watch(self, seconds: str) -> None:
        earlier = len(self.calls())
        time.sleep(float(seconds))
        monitors = (call for call in self.calls()[earlier:] if call.action == "monitor")
        seen = {self.names.normalize(f"{c.resource}@{c.host}/{c.label.split('/')[1]}") for c in monitors}
        self.observer.note("monitors that ran", " ".join(sorted(seen)))

    def step_peak(self, action: str) -> None:
        running: dict[str, str] = {}  # the host of each call
        in_cluster = on_one_node = 0
        for kind, call_id, *rest in log_entries(self.lab.shared):
            if kind == "begin" and rest[2] == action:
                running[call_id] = rest[0]
            else:
                running.pop(call_id, None)
            in_cluster = max(in_cluster, len(running))
            on_one_node = max([on_one_node, *Counter(running.values()).values()])
        self.observer.note(f"most {action} at once", in_cluster)
        self.observer.note(f"most {action} at once on one node", on_one_node)

    def step_idle(self, host: str | None = None) -> None:
        for monitor in self.monitor_faults:
            wait_until(partial(self.has_run, monitor), 6, POLL_S)
        self.monitor_faults = []
        cib = self.settle(host)
        if cib is None:
            self.observer.note("cluster", "does not come to rest")
            self.lab.needs_reset = True
        elif not self.sections and not self.has_wanted_dc(cib):
            print(f"     ({self.scenario.name} runs under the other stack's DC)")
        self.step_look(host, cib)

    def step_look(self, host: str | None = None, idle_cib: Element | None = None) -> None:
        host = host or self.vantage(self.lab.running_hosts())
        self.observer.note_calls(is_idle=idle_cib is not None)
        self.observer.note_alerts()
        if self.adds_fencing or any(line.startswith("fencing") for line in self.scenario.lines):
            self.note_fencings()
        self.observer.note_hosts()
        if host:
            self.observer.note_status(host, self.lab.cib(host) if idle_cib is None else idle_cib)
        title = "; ".join(self.steps) or ("the same" if self.sections else "the configuration")
        self.sections.append(Section(title, self.observer.take_facts()))
        self.steps = []

    def note_fencings(self) -> None:
        if fencings := self.lab.fencings()[self.earlier_fencings :]:
            texts = (self.names.normalize(f"{host} {action} by {strip}") for strip, action, host in fencings)
            self.observer.note("fenced", ", ".join(sorted(texts)))
            self.earlier_fencings += len(fencings)
            self.lab.needs_reset = True
