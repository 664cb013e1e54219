"""Prints the options, JSON fields, metrics and exit statuses of Relevo. Runs on nodo1 of a new lab cluster."""

import json
import re
import subprocess
from collections.abc import Iterator

SETUP = (
    "pcs stonith create power fence_lab pcmk_host_list=$(crm_node -p | xargs | tr ' ' ,)",
    "pcs resource create web ocf:pacemaker:Dummy fake=1",
    "pcs resource create idle ocf:pacemaker:Dummy --disabled",
    "pcs resource create db ocf:pacemaker:Stateful promotable",
    "pcs constraint location web prefers $(crm_node -n)",
    "pcs constraint order web then idle",
    "until crm_mon -1 | grep -q Promoted:; do sleep 0.5; done; crm_resource --wait",
)
JSON_COMMANDS = {
    "status": "relevo status --json",
    "doctor": "relevo doctor --json",
    "events": "relevo events --summary --json",
    "why": "relevo why --output-as=json",
    "what-if": "relevo what-if --output-as=json -- pcs resource disable web",
    "failover-time": "relevo failover-time --output-as=json",
}
# None of these changes the cluster.
STATUS_COMMANDS = (
    "relevo status --check",
    "relevo status --check --json",
    "relevo export >/run/exported",
    "relevo apply /run/nothing",
    "relevo drain nothing",
    "relevo rolling status",
    "relevo vip",
    "relevo vip convert --dry-run",
    "relevo vip add 172.31.0.101/16 --dry-run",
    "relevo vip add nothing",
    "relevo vip remove nothing",
    "relevo vip import /run/nothing",
    "relevo events",
    "relevo events --since nothing",
    "relevo events --summary nothing",
    "relevo incidents",
    "relevo incidents nothing",
    "relevo notify",
    "relevo notify test nothing",
    "relevo why web",
    "relevo why nothing",
    "relevo replay /run/nothing",
    "relevo replay /run/exported",
    "relevo nothing",
)
# The contents of these fields depend on timing or on the host.
VARYING = {"events", "incidents", "warnings", "hazards", "stalls", "gaps", "failovers", "on_record", "key"}
ENUMERATIONS = {"state", "kind", "change", "schema"}
METRICS = (
    'curl -sk -H "Authorization: Bearer $(relevo metrics-token 2>/dev/null)" --noproxy "*" '
    "https://127.0.0.1:2224/metrics"
)


def shell(line: str, *, check: bool = False) -> str:
    return subprocess.run(line, shell=True, check=check, text=True, stdout=subprocess.PIPE, timeout=120).stdout


def options() -> Iterator[str]:
    commands = shell("relevo --names").split()
    commands += ["relevo " + name for name in re.findall(r"^  ([a-z-]+)  ", shell("relevo --help"), re.MULTILINE)]
    commands += ["pcs " + name for name in re.findall(r"^    ([a-z][a-z-]+) ", shell("pcs --help"), re.MULTILINE)]
    for command in [*commands, "crm report"]:
        yield f"command {command}"
        text = shell(f"{command} {'-h' if command.startswith('corosync') else '--help'} 2>&1")
        if command.startswith("relevo "):
            listed = text.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
            for subcommand in set(re.findall(r"^  \[?([a-z]+(?: [a-z]+)?)", listed, re.MULTILINE)):
                text += shell(f"{command} {subcommand} --help")
        for option in re.findall(r"(?<![\w-])(--[a-z][\w-]*\w|-[A-Za-z])(?![\w-])", text):
            yield f"option {command} {option}"
        # A letter must keep its meaning.
        for letter, name in re.findall(r"^ +(-\w), (--[\w-]+)", text, re.MULTILINE):
            yield f"option {command} {letter} means {name}"


def fields(path: str, value: object) -> Iterator[str]:
    if isinstance(value, list):
        for item in value:
            yield from fields(path + "[]", item)
    elif isinstance(value, dict):
        for name, item in value.items():
            yield f"{path}.{name}"
            if name in ENUMERATIONS and isinstance(item, str | int):
                yield f"{path}.{name} = {item}"
            if name not in VARYING:
                yield from fields(f"{path}.{name}", item)


def metrics() -> Iterator[str]:
    text = shell(METRICS, check=True)
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.MULTILINE):
        yield f"metric {name} is a {kind}"
    for name, labels in re.findall(r"^(\w+)\{(.*)\}", text, re.MULTILINE):
        for label in re.findall(r'(\w+)="', labels):
            yield f"metric {name} has {label}"


def statuses() -> Iterator[str]:
    for command in STATUS_COMMANDS:
        status = shell(f"({command}) </dev/null >/dev/null 2>&1; echo $?").strip()
        yield f"status {command} = {status}"


def main() -> None:
    for line in SETUP:
        shell(line, check=True)

    found = {*options(), *metrics(), *statuses()}
    for name, command in JSON_COMMANDS.items():
        found.update(fields(f"json {name} ", json.loads(shell(command))))
    print(*sorted(found), sep="\n")


if __name__ == "__main__":
    main()
