#!/usr/bin/env python3
"""A fence agent that fences nothing, with the options that upstream's fencing tests use."""

import os
import random
import sys
import time

name = os.path.basename(sys.argv[0])
o = {}
if len(sys.argv) > 1:  # -o ACTION is all that the suite uses
    if sys.argv[1] in ("-o", "--action"):
        o["action"] = sys.argv[2]
else:
    for line in sys.stdin:
        k, _, v = line.strip().partition("=")
        if k and not k.startswith("#"):
            o["action" if k == "option" else k] = v
action = o.get("action", "reboot")
if action == "metadata":
    print("metadata asked", file=sys.stderr)
    on = (
        ""
        if name.endswith("_no_on")
        else '<action name="on" %s="1"/>' % ("automatic" if name.endswith("_auto_unfence") else "on_target")
    )
    reboot = "" if name.endswith("_no_reboot") else '<action name="reboot"/>'
    params = "".join(
        f'<parameter name="{p}" unique="0" required="0"><getopt mixed="--{p}"/><content type="string"/><shortdesc lang="en">{p}</shortdesc></parameter>'
        for p in [
            "action",
            "nodename",
            "mode",
            "monitor_mode",
            "random_sleep_range",
            "mock_dynamic_hosts",
            "delay",
            "monitor_delay",
            "off_delay",
            "plug",
            "port",
            "switch",
            "uuid",
        ]
    )
    print(
        f'<?xml version="1.0"?>\n<resource-agent name="{name}" shortdesc="Dummy" version="1"><version>1.0</version><longdesc>Dummy</longdesc><parameters>{params}</parameters>'
        f'<actions>{on}<action name="off"/>{reboot}<action name="status"/><action name="monitor"/><action name="metadata"/><action name="list"/></actions></resource-agent>'
    )
    sys.exit(0)
if action == "validate-all":
    sys.exit(0 if 0 <= int(o.get("delay", 99)) <= 10 else 1)
time.sleep(int(o.get("delay", 0)))
if "random_sleep_range" in o:
    time.sleep(random.randint(1, int(o["random_sleep_range"])))
if action == "list":
    if "mock_dynamic_hosts" in o:
        print(o["mock_dynamic_hosts"])
        sys.exit(0)
    print("no hosts known", file=sys.stderr)
    sys.exit(1)
if action == "monitor":
    time.sleep(int(o.get("monitor_delay", 0)))
    mode = o.get("monitor_mode", "pass")
else:
    time.sleep(int(o.get("off_delay", 0)) if action == "off" else 0)
    mode = o.get("mode", "random")
code = {"pass": 0, "fail": 1}.get(mode, random.randint(0, 1))
if code:
    print(f"simulated {action} failure", file=sys.stderr)
sys.exit(code)
