"""Runs the playbook for a virtual IP with the real Ansible, as the user with sudo."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

from live.checks import check

from .hosts import COMMAND_TIMEOUT_S, PASSWORD, Host, Site

PLAYBOOK = Path(__file__).resolve().parents[3] / "contrib/ansible/virtual-ip.yml"


def play(site: Site, hosts: list[Host], address: str, options: list[str]) -> int:
    """Returns how many tasks have reported a change."""
    check(shutil.which("ansible-playbook"), "Ansible is missing (apt install ansible-core)")
    inventory = site.directory / "inventory"
    inventory.write_text("[cluster]\n" + "".join(f"{host.name} ansible_host={host.address}\n" for host in hosts))
    variables = {
        "relevo_installer": str(site.directory.parent / "relevo.run"),
        "virtual_ip": address,
        "virtual_ip_options": options,
        "ansible_user": "admin",
        "ansible_become_password": PASSWORD,
        "ansible_ssh_private_key_file": str(hosts[0].root / "home/admin/.ssh/id_ed25519"),
        "ansible_ssh_common_args": f"-oStrictHostKeyChecking=accept-new -oUserKnownHostsFile={site.directory}/known",
    }
    settings = {
        "ANSIBLE_HOME": str(site.directory / "ansible"),
        "ANSIBLE_PIPELINING": "true",
        # A shared connection would outlive its host.
        "ANSIBLE_SSH_ARGS": "-oControlMaster=no",
        "LC_ALL": "C.UTF-8",
    }

    command = ["ansible-playbook", "-i", str(inventory), "-e", json.dumps(variables), str(PLAYBOOK)]
    result = subprocess.run(
        ["ip", "netns", "exec", site.name, *command],
        env=os.environ | settings,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=COMMAND_TIMEOUT_S,
    )
    with (site.directory / "transcript").open("a") as transcript:
        transcript.write(result.stdout)

    counts = re.findall(r" changed=(\d+) ", result.stdout)
    check(result.returncode == 0 and len(counts) == len(hosts), f"the playbook has failed:\n{result.stdout}")
    return sum(map(int, counts))
