#!/usr/bin/env python3
"""Replay recorded calls of crmsh on CIB files with the `crm` of a folder of programs.
usage: crmsuite.py BIN_DIR[:DIR...] SUITE_DIR [-j N] [--only X] [-v] [--json FILE]
BIN_DIR comes first on PATH (/usr/sbin for crmsh itself). crm/README.md describes the cases.
--only runs the cases whose name contains X (may be repeated); -v shows what differs; --json keeps each failure.
Runs in namespaces of its own, without a network and under the host name `ash`; needs root or user namespaces.
Prints each failed case, the count of each area, and last passed/total; exit 0 when all pass."""

import argparse
import collections
import concurrent.futures as cf
import difflib
import glob
import json
import os
import pty
import re
import signal
import socket
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ET

# The inputs of Pacemaker's scheduler suite, which the cases outside the repository begin with.
REAL = os.environ.get("SCHEDULER_INPUTS")
ROLES = {"Master": "Promoted", "Slave": "Unpromoted"}
UNITS = {"ms": 1, "msec": 1, "": 1000, "s": 1000, "sec": 1000, "m": 60000, "min": 60000, "h": 3600000, "hr": 3600000}
SWITCHES = {"standby", "maintenance", "maintenance-mode", "is-managed"}
TRUTH = {"on": "true", "yes": "true", "off": "false", "no": "false"}
REFERENCES = {"resource_ref", "obj_ref", "role"}
NAMED = {"primitive", "group", "clone", "master", "bundle", "template", "node_state", "ticket_state"} | REFERENCES
HOLLOW = {
    "operations",
    "meta_attributes",
    "instance_attributes",
    "utilization",
    "transient_attributes",
    "fencing-topology",
    "tickets",
}
UNORDERED = {"nvpair", "op", "fencing-level", "ticket_state", "!"}
DEFAULTS = {("rule", "boolean-op", "and"), ("node", "type", "member")}
CLOCK = {"last-granted", "crm-debug-origin"}


def parse(text):
    return ET.fromstring(text, ET.XMLParser(target=ET.TreeBuilder(insert_comments=True)))


def tag(e):
    return "!" if e.tag is ET.Comment else e.tag


def flat(e):
    for x in e.iter():
        x.tail = None
        if tag(x) != "!":
            x.text = None
    return ET.tostring(e, encoding="unicode").replace(" />", "/>")


def objects(text):
    """A CIB as {"section/id": XML}: the order of objects and the counters of the root say nothing."""
    root = parse(text)
    found = {"schema": '<cib validate-with="%s"/>' % root.get("validate-with")}
    for section in [*root.find("configuration"), *root.findall("status")]:
        if section.tag == "fencing-topology":
            found[section.tag] = flat(section)
            continue
        for e in section:
            if tag(e) == "!":
                continue
            key = f"{section.tag}/{e.get('id') or e.tag}"
            while key in found:
                key += "'"
            found[key] = flat(e)
    return found


def value(e, name, text):
    if (
        name in ("interval", "timeout")
        and e.tag == "op"
        and (m := re.fullmatch(r"(\d+)([a-z]*)", text))
        and m[2] in UNITS
    ):
        return f"{int(m[1]) * UNITS[m[2]]}ms"
    if name.endswith("role") or name == "value" and e.get("name") == "target-role":
        return ROLES.get(text, text)
    if name == "value" and e.get("name") in SWITCHES:
        return TRUTH.get(text, text)
    if name == "score":
        return text.lstrip("+")
    if name in ("start", "end") and e.get("id", "").startswith("cli-"):
        return "TIME"
    return text


def lines(e, kept, depth=0):
    """An element in the form in which it is compared. Ids that a tool has made up are left out."""
    if tag(e) == "!":
        return ["  " * depth + "# " + e.text.strip().lstrip("#").strip()]
    if e.tag == "master":
        e.tag = "clone"
        meta = e.find("meta_attributes")
        if meta is None:
            meta = ET.SubElement(e, "meta_attributes")
        if meta.find("nvpair[@name='promotable']") is None:
            ET.SubElement(meta, "nvpair", name="promotable", value="true")
    shown = {
        k: value(e, k, v)
        for k, v in e.attrib.items()
        if k not in CLOCK and (k != "id" or not depth or e.tag in NAMED or v in kept)
    }
    shown = {k: v for k, v in shown.items() if (e.tag, k, v) not in DEFAULTS}
    parts = [(tag(c), lines(c, kept, depth + 1)) for c in e]
    parts.sort(
        key=lambda p: (
            ("expression", [])
            if p[0].endswith("expression") or p[0] == "rule"
            else (p[0], p[1] if p[0] in UNORDERED else [])
        )
    )
    inner = [line for _, part in parts for line in part]
    if e.tag in HOLLOW and not inner and "id-ref" not in shown:
        return []
    return ["  " * depth + " ".join([e.tag] + [f"{k}={v!r}" for k, v in sorted(shown.items())])] + inner


def forgive(want, got):
    """crmsh 5 gives a new clone interleave=true unless it says otherwise."""
    if got.tag in ("clone", "master") and want.find("meta_attributes/nvpair[@name='interleave']") is None:
        for meta in got.findall("meta_attributes"):
            for pair in meta.findall("nvpair[@name='interleave'][@value='true']"):
                meta.remove(pair)


def differences(before, want, got, typed):
    """Lines that tell how two sets of objects differ."""
    kept = set(re.findall(r'id-ref="([^"]*)"', " ".join(want.values()))) | set(
        re.findall(r"\bid=[\"']?([\w.-]+)", typed)
    )
    found = []
    for key in sorted({*want, *got}):
        if want.get(key) == got.get(key):
            continue
        a, b = (parse(side[key]) if key in side else None for side in (want, got))
        if a is not None and b is not None and key not in before:
            forgive(a, b)
        a, b = ([] if e is None else lines(e, kept) for e in (a, b))
        if a != b:
            found += [key] + [
                line
                for line in difflib.unified_diff(a, b, lineterm="", n=0)
                if not line.startswith(("---", "+++", "@@"))
            ]
    return found


def said(text):
    """Standard output without colours, messages, empty lines and the width of white space."""
    text = re.sub(r"\x1b(\[[0-9;?]*[a-zA-Z]|\(B)|[\x01\x02\x0f]", "", text)
    text = re.sub(r"(?m)^(node .*):member\b", r"\1", text)  # crmsh 5 does not show this type any more
    return [
        " ".join(line.split())
        for line in text.splitlines()
        if line.strip() and not re.match(r"(INFO|WARNING|ERROR|DEBUG): ", line)
    ]


def start(case, suite):
    """The text of the CIB with which a case begins."""
    name = case["cib"]
    text = open(
        f"{REAL}/{name[10:]}.xml" if name.startswith("scheduler:") else f"{suite}/cibs/{name}.xml", encoding="utf-8"
    ).read()
    if not case.get("emptied"):
        return text
    root = ET.fromstring(text)
    for part in root.findall("configuration") + root.findall("status"):
        root.remove(part)
    root.extend(
        ET.fromstring("<x><configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></x>")
    )
    return ET.tostring(root, encoding="unicode")


def play(case, path, suite):
    """Carries a case out: the CIB before, (status, stdout, stderr) of each call, the CIB afterwards."""
    with tempfile.TemporaryDirectory(prefix="crmsuite.") as tmp:
        before = start(case, suite)
        os.mkdir(f"{tmp}/bin")
        # crmsh pings a node before it puts it into standby; the nodes of these files do not exist.
        files = {
            "cib.xml": before,
            "original.xml": start({"cib": case["cib"]}, suite),
            "bin/ping": "#!/bin/sh\nexit 0\n",
        }
        for name, text in {**files, **case.get("files", {})}.items():
            with open(f"{tmp}/{name}", "w", encoding="utf-8") as file:
                file.write(text)
            if text.startswith("#!"):
                os.chmod(f"{tmp}/{name}", 0o755)
        env = dict(
            PATH=f"{path}:{tmp}/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            HOME=tmp,
            TMPDIR=tmp,
            LC_ALL="C.UTF-8",
            TZ="UTC",
            TERM="dumb",
            USER="root",
            PAGER="cat",
            EDITOR=f"{tmp}/editor",
            CIB_file=f"{tmp}/cib.xml",
            CIB_shadow_dir=tmp,
        )
        answers = []
        for call in case["calls"]:
            text, ends = call.get("stdin", "").encode(), pty.openpty() if call.get("tty") else ()
            if ends:
                os.write(ends[0], text + b"\x04" * 8)
            child = subprocess.Popen(
                ["crm", *call["args"]],
                env={**env, **call.get("env", {})},
                cwd=tmp,
                start_new_session=True,
                stdin=ends[1] if ends else subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
            )
            try:
                out, err = child.communicate(None if ends else text, timeout=180)
            except subprocess.TimeoutExpired:
                os.killpg(child.pid, signal.SIGKILL)
                out, err = child.communicate()
            for end in ends:
                os.close(end)
            answers.append((child.returncode, *(s.decode(errors="replace").replace(tmp, "@DIR@") for s in (out, err))))
        return before, answers, open(f"{tmp}/cib.xml", encoding="utf-8").read()


def judge(case, suite, before, answers, after):
    """Nothing, or what is wrong (status, stdout or cib) and the details."""
    for call, (status, out, err) in zip(case["calls"], answers, strict=False):
        if status != call["status"]:
            return "status", [f"{status}, not {call['status']}", *(err + out).strip().splitlines()[:6]]
    old = objects(before)
    # An emptied CIB is to become what the named one was.
    base = (
        {k: v for k, v in objects(start({"cib": case["cib"]}, suite)).items() if not k.startswith("status/")}
        if case.get("emptied")
        else old
    )
    want = {k: v for k, v in {**base, **case["after"]}.items() if v is not None}
    try:
        wrong = differences(
            old,
            want,
            objects(after),
            " ".join(
                [c.get("stdin", "") + " ".join(c["args"]) for c in case["calls"]] + [*case.get("files", {}).values()]
            ),
        )
    except (ET.ParseError, TypeError) as error:
        wrong = [f"no CIB: {error}"]
    if wrong:
        return "cib", wrong
    for call, (_, out, _) in zip(case["calls"], answers, strict=False):
        text = "\n".join(said(out))
        wrong = [f"lacks {x!r}" for x in call.get("has", []) if x not in text] + [
            f"has {x!r}" for x in call.get("has_not", []) if x in text
        ]
        if "stdout" in call:
            wrong += [
                line
                for line in difflib.unified_diff(said(call["stdout"]), said(out), lineterm="", n=0)
                if not line.startswith(("---", "+++", "@@"))
            ]
        if wrong:
            return "stdout", wrong
    return None


def isolate():
    if os.environ.get("CRMSUITE_INSIDE") != "1":
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvpe(
            "unshare",
            ["unshare", *user, "--net", "--uts", "--ipc", sys.executable, *sys.argv],
            dict(os.environ, CRMSUITE_INSIDE="1"),
        )
    socket.sethostname("ash")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin")
    parser.add_argument("suite")
    parser.add_argument("-j", type=int, default=2)
    parser.add_argument("--only", action="append")
    parser.add_argument("-v", action="store_true")
    parser.add_argument("--json")
    options = parser.parse_args()
    folders = [os.path.abspath(d) for d in options.bin.split(":")]
    if not any(os.access(f"{d}/crm", os.X_OK) for d in folders):
        sys.exit(f"no crm in {options.bin}")
    isolate()
    cases = [
        json.loads(line)
        for name in sorted(glob.glob(f"{options.suite}/*.jsonl"))
        for line in open(name, encoding="utf-8")
    ]
    cases = [c for c in cases if not options.only or any(x in c["name"] for x in options.only)]
    total, passed, failures = collections.Counter(), collections.Counter(), {}
    with cf.ThreadPoolExecutor(options.j) as pool:
        for case, wrong in zip(
            cases,
            pool.map(lambda c: judge(c, options.suite, *play(c, ":".join(folders), options.suite)), cases),
            strict=False,
        ):
            area = case["name"].split("/")[0]
            total[area] += 1
            passed[area] += not wrong
            if not wrong:
                continue
            failures[case["name"]] = wrong
            print(
                f"FAIL {case['name']}: {wrong[0]}",
                *(["    " + line for line in wrong[1][:30]] if options.v else []),
                sep="\n",
                flush=True,
            )
    if options.json:
        json.dump(failures, open(options.json, "w"), indent=1)
    print(", ".join(f"{area} {passed[area]}/{count}" for area, count in total.items()))
    print(f"{len(cases) - len(failures)}/{len(cases)}")
    return 1 if failures or not cases else 0


if __name__ == "__main__":
    sys.exit(main())
