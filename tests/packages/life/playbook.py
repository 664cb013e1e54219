"""Runs the playbook for a virtual IP with the real Ansible, as the user with sudo."""

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from live.checks import check

from .hosts import COMMAND_TIMEOUT_S, PASSWORD, Host, Site

PLAYBOOK = Path(__file__).resolve().parents[3] / "contrib/ansible/virtual-ip.yml"


@dataclass
class Outcome:
    status: int
    output: str

    def changes(self) -> int:
        """How many tasks have reported a change, in a run that must have succeeded."""
        counts = re.findall(r" changed=(\d+) ", self.output)
        check(self.status == 0 and counts, f"the playbook has failed:\n{self.output}")
        return sum(map(int, counts))

    def require_refusal(self, reason: str) -> None:
        check(
            self.status != 0 and reason in self.output, f"the playbook has not refused with '{reason}':\n{self.output}"
        )


def play(
    site: Site, hosts: list[Host], variables: Mapping[str, object], *arguments: str, playbook: Path = PLAYBOOK
) -> Outcome:
    """The variables are those of the inventory, unless the arguments repeat them."""
    check(shutil.which("ansible-playbook"), "Ansible is missing (apt install ansible-core)")
    access = {
        "relevo_installer": str(site.directory.parent / "relevo.run"),
        "ansible_user": "admin",
        "ansible_become_password": PASSWORD,
        "ansible_ssh_private_key_file": str(hosts[0].root / "home/admin/.ssh/id_ed25519"),
        # A reinstalled host has another key.
        "ansible_ssh_common_args": "-oStrictHostKeyChecking=accept-new -oUserKnownHostsFile=/dev/null",
    }
    members = {host.name: {"ansible_host": host.address} for host in hosts}

    with tempfile.TemporaryDirectory() as home:
        inventory = Path(home, "inventory.json")
        inventory.write_text(json.dumps({"cluster": {"hosts": members, "vars": {**access, **variables}}}))
        settings = {
            "ANSIBLE_HOME": home,
            "ANSIBLE_PIPELINING": "true",
            # A later run must not share these connections, because a host may be replaced before it.
            "ANSIBLE_SSH_CONTROL_PATH_DIR": home,
            "LC_ALL": "C.UTF-8",
        }
        result = subprocess.run(
            ["ip", "netns", "exec", site.name, "ansible-playbook", "-i", str(inventory), *arguments, str(playbook)],
            env=os.environ | settings,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=COMMAND_TIMEOUT_S,
        )

    with (site.directory / "transcript").open("a") as transcript:
        transcript.write(result.stdout)
    return Outcome(result.returncode, result.stdout)
