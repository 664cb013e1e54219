"""The kinds of steps. They use the tools that pcs and crm call, because upstream's pcs and pcsd are slow."""

import time
from shlex import quote
from xml.etree.ElementTree import Element, tostring

from live.checks import ScenarioError, wait_until

from ..faults import RAISE_ADMIN_EPOCH, STOP
from .configuration import (
    HOSTS,
    TOLERATED_MS,
    Form,
    cib,
    configuration,
    corosync_conf,
    full_name,
    locations,
    production,
)
from .plan import Step
from .stack import PATIENCE_S, Stack

CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"
# A cluster in production has seen more changes than a host on trial.
PRODUCTION_EPOCH = 100
TRIAL_PORT = 5415


class Administrator:
    def __init__(self, stack: Stack) -> None:
        self._stack = stack
        self._form = Form.PCS
        # The node name of each host in corosync.conf.
        self._names: dict[str, str] = {}
        # The CIB after each step.
        self._backups: list[Element] = []

    def take(self, step: Step) -> None:
        """Returns when the cluster is at rest."""
        kind, *arguments = step
        getattr(self, kind)(*arguments)
        self._stack.settle()
        self._backups.append(self._stack.cib)

    def unlisted_members(self) -> set[str]:
        """The hosts of corosync.conf for which the CIB has no node."""
        listed = {node.get("uname") for node in self._stack.cib.findall("configuration/nodes/node")}
        return {host for host in self._names if not listed & {host, full_name(host)}}

    # Starting and stopping

    def setup(self, form: str, count: str) -> None:
        """The resources come last, so that a node that is slow to start is not fenced."""
        self._form = Form(form)
        self._names = {host: host for host in HOSTS[: int(count)]}
        self._distribute()
        for host in self._names:
            self._write_empty_cib(host, PRODUCTION_EPOCH)
        for host in self._names:
            self.start(host)
        self._stack.settle()
        self._anywhere(f"cibadmin --modify --scope configuration --xml-text {quote(production())}")

    def start(self, host: str) -> None:
        self._launch(host)
        self._stack.running[host] = self._stack.lab.init(host)

    def stop(self, host: str) -> None:
        self._stack.must(host, STOP)
        del self._stack.running[host]

    def restart(self, host: str) -> None:
        self.stop(host)
        self._stack.settle()
        self.start(host)

    # Nodes

    def add(self, host: str) -> None:
        self._names[host] = host
        self._distribute()
        self.start(host)

    def remove(self, host: str, extent: str) -> None:
        """With `corosync`, the administrator forgets to remove the node from the CIB."""
        self.stop(host)
        self._stack.settle()
        name = self._names.pop(host)
        self._distribute()
        if extent == "everywhere":
            self._anywhere(f"crm_node --force --remove {name}")
        self._wipe(host)

    def rename(self, host: str) -> None:
        """Changes between the short and the full host name. All nodes restart, because upstream caches names."""
        others = sorted(set(self._names) - {host})
        for node in (*others, host):
            self.stop(node)
            self._stack.settle()

        self._names[host] = full_name(host) if self._names[host] == host else host
        self._distribute()

        self.start(host)
        for node in others:
            self._stack.settle()
            self.start(node)

    def reinstall(self, host: str, trials: str) -> None:
        """Before it rejoins, the new host is started that many times as a cluster of its own."""
        self.stop(host)
        self._stack.settle()
        self._wipe(host)

        if int(trials):
            self._write_conf(host, corosync_conf(self._form, {host: self._names[host]}, "trial", TRIAL_PORT))
            self._write_empty_cib(host, 1)
        for _ in range(int(trials)):
            self._launch(host)
            self._stack.await_rest([host])
            self._stack.must(host, STOP)

        self._write_conf(host, corosync_conf(self._form, self._names))
        self.start(host)

    # The configuration and the history

    def change(self, host: str) -> None:
        self._stack.must(host, f"crm_attribute --type rsc_defaults --name step-{len(self._backups) + 1} --update 1")

    def prefer(self, service: str, host: str) -> None:
        constraints = f"<constraints>{locations(service, host)}</constraints>"
        self._anywhere(f"cibadmin --modify --scope constraints --xml-text {quote(constraints)}")

    def restore(self, number: str) -> None:
        """Restores the configuration as it was after that step."""
        [saved] = self._backups[int(number) - 1].findall("configuration")
        self._anywhere(f"cibadmin --replace --scope configuration --xml-text {quote(tostring(saved, 'unicode'))}")

    def push(self, host: str) -> None:
        """Pushes the original configuration, which lists no nodes."""
        self._stack.must(host, f"cibadmin --replace --scope configuration --xml-text {quote(production())}")

    def replace(self, host: str) -> None:
        """Edits a copy of the whole CIB, with its status, and puts it back."""
        file = "/root/edited.xml"
        script = f"cibadmin --query >{file}; CIB_file={file} {RAISE_ADMIN_EPOCH}; cibadmin --replace --xml-file {file}"
        self._stack.must(host, script)

    def maintenance(self, value: str) -> None:
        self._anywhere(f"crm_attribute --name maintenance-mode --update {value}")

    def cleanup(self, host: str) -> None:
        self._stack.must(host, "crm_resource --cleanup")

    def refresh(self, host: str) -> None:
        self._anywhere(f"crm_resource --refresh --node {self._names[host]}")

    # Faults, which show whether the cluster still protects its services

    def crash(self, service: str) -> None:
        stack = self._stack
        began = time.time()
        for host in stack.holders(service):
            stack.must(host, f"kill -KILL $(<{stack.ledger.lock_file(host, service)})")

        if not wait_until(lambda: any(f"takes {service}" in line for line in stack.ledger.entries(began)), PATIENCE_S):
            raise ScenarioError(f"{service} was not started again")

    def power(self, host: str) -> None:
        count = self._stack.fencings()[host]
        del self._stack.running[host]
        self._stack.lab.command("kill", host)
        self._stack.await_fencing(host, count)

    def firewall(self, host: str, action: str, duration: str) -> None:
        """Blocks Corosync's port. The kernel ends a brief rule, so that load cannot prolong it."""
        stack = self._stack
        count = stack.fencings()[host]
        expiry = f"timeout {TOLERATED_MS}ms" if duration == "brief" else ""
        table = f"""table inet step{len(self._backups) + 1} {{
            set ports {{ type inet_service; flags timeout; elements = {{ 5405 {expiry} }}; }}
            chain input {{ type filter hook input priority 0; iifname eth0 udp dport @ports {action}; }}
            chain output {{ type filter hook output priority 0; oifname eth0 udp dport @ports drop; }}
        }}"""
        stack.must(host, f"nft --file - <<<{quote(table)}")

        if duration == "brief":
            time.sleep(2 * TOLERATED_MS / 1000)
        else:
            del stack.running[host]
            stack.await_fencing(host, count)

    def _anywhere(self, script: str) -> None:
        self._stack.must(min(self._stack.running), script)

    def _launch(self, host: str) -> None:
        self._stack.lab.command("boot", host)
        self._stack.must(host, f"hostname {self._names[host]}; systemctl start pacemaker")

    def _distribute(self) -> None:
        for host in self._names:
            self._write_conf(host, corosync_conf(self._form, self._names))
        if self._stack.running:
            self._anywhere("corosync-cfgtool -R")

    def _write_conf(self, host: str, text: str) -> None:
        (self._stack.lab.files(host) / "etc/corosync/corosync.conf").write_text(text)

    def _write_empty_cib(self, host: str, epoch: int) -> None:
        """Without a CIB, a new cluster would wait for the default dc-deadtime."""
        self._stack.must(host, f"echo {quote(cib(configuration(), epoch))} >{CIB_FILE}; chown hacluster: {CIB_FILE}")

    def _wipe(self, host: str) -> None:
        lab = self._stack.lab
        lab.command("kill", host)
        for directory in ("pacemaker", "corosync"):
            for path in list((lab.files(host) / "var-lib" / directory).rglob("*")):
                if path.is_file():
                    path.unlink()
        lab.command("boot", host)
