"""The power of a lab's hosts, for devices that tests play: each host of a lab has the agent fence_lab."""

import subprocess

HOSTS = ["nodo1", "nodo2"]


def lab(action, host):
    return subprocess.run(["fence_lab", "--action=" + action, "--plug=" + host], capture_output=True, text=True)


def is_on(host):
    return "ON" in lab("status", host).stdout


def switch(host, on):
    lab("on" if on else "off", host)
