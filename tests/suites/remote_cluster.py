"""The cluster that remotesuite.py runs its scenarios on."""

import glob
import os
import shlex
import shutil
import subprocess
import tempfile
import xml.etree.ElementTree as ET

from live.checks import ScenarioError, check, wait_until
from live.configuration import value_set
from live.lab import Lab
from remote_files import BOX, CACHE, CONTAINERS, COROSYNC, FENCE, HOSTS, IMAGE, NODES, NOTE, PREPARE, SYSTEMCTL

# ---- pieces of a configuration


def pairs(tag, owner, values):
    return value_set(tag, f"{owner}-{tag[0]}", values) if values else ""


def primitive(name, agent, params=None, meta=None, ops=("monitor 2s 40s", "start 0s 60s", "stop 0s 60s")):
    kind = dict(
        zip(
            ("class", "type") if agent.count(":") == 1 else ("class", "provider", "type"),
            agent.split(":"),
            strict=False,
        )
    )
    lines = "".join(
        f'<op id="{name}-{n}-{i}" name="{n}" interval="{i}" timeout="{t}"'
        + "".join(f' role="{x}"' for x in role)
        + "/>"
        for n, i, t, *role in map(str.split, ops)
    )
    return (
        f'<primitive id="{name}" '
        + " ".join(f'{k}="{v}"' for k, v in kind.items())
        + ">"
        + pairs("instance_attributes", name, params)
        + pairs("meta_attributes", name, meta)
        + (f"<operations>{lines}</operations>" if lines else "")
        + "</primitive>"
    )


def note(name="R", **params):
    return primitive(name, "ocf:suite:Note", params)


def roles(best):
    return primitive(
        "P",
        "ocf:suite:Note",
        {"best": best},
        ops=(
            "monitor 3s 40s Promoted",
            "monitor 4s 40s Unpromoted",
            *(f"{x} 0s 60s" for x in ("start", "stop", "promote", "demote", "notify")),
        ),
    )


def remote(start="12s", **params):
    return primitive(
        "far", "ocf:pacemaker:remote", {"server": "172.31.0.13", **params}, ops=("monitor 3s 15s", f"start 0s {start}")
    )


def box():
    return primitive("Box", "ocf:suite:Box", meta={"remote-node": "guest", "remote-addr": "10.99.0.2"})


def prefer(resource, node, score=100):
    return f'<rsc_location id="{resource}-at-{node}" rsc="{resource}" node="{node}" score="{score}"/>'


def only(resource, node):
    return (
        f'<rsc_location id="{resource}-only" rsc="{resource}"><rule id="{resource}-only-r" score="-INFINITY">'
        f'<expression id="{resource}-only-e" attribute="#uname" operation="ne" value="{node}"/></rule></rsc_location>'
    )


class Status:
    """crm_mon's XML; a cluster that does not answer has no nodes and no resources."""

    def __init__(self, xml):
        self.xml = ET.Element("none") if xml is None else xml

    def node(self, name):
        return next((x.attrib for x in self.xml.findall("nodes/node") if x.get("name") == name), {})

    def online(self, name):
        return [self.node(name).get(x) for x in ("online", "unclean", "pending")] == ["true", "false", "false"]

    def offline(self, name):
        return self.node(name).get("online") == "false" and self.node(name).get("unclean") == "false"

    def where(self, resource, role=None):
        """The nodes on which it runs well."""
        return sorted(
            n.get("name")
            for r in self.xml.findall("resources//resource")
            for n in r.findall("node")
            if r.get("id").split(":")[0] == resource
            and r.get("failed") == "false"
            and r.get("role") in ([role] if role else ["Started", "Promoted", "Unpromoted"])
        )

    def attribute(self, node, name):
        return next(
            (
                x.get("value")
                for x in self.xml.findall(f"node_attributes/node[@name='{node}']/attribute[@name='{name}']")
            ),
            None,
        )

    def failures(self):
        return [f"{x.get('op_key')}@{x.get('node')}" for x in self.xml.findall("failures/failure")]

    def is_busy(self):
        return any(r.get("pending") for r in self.xml.iter("resource"))

    def __str__(self):
        nodes = " ".join(
            x.get("name")
            + ("(unclean)" if x.get("unclean") == "true" else "" if x.get("online") == "true" else "(offline)")
            for x in self.xml.findall("nodes/node")
        )
        resources = " ".join(
            f"{r.get('id')}={r.get('role')}" + "".join("@" + n.get("name") for n in r.findall("node"))
            for r in self.xml.findall("resources//resource")
            if r.get("id") != "power"
        )
        return f"nodes: {nodes or 'no answer'}; {resources}; failed: {' '.join(self.failures()) or 'nothing'}"


class Cluster:
    def __init__(self, o):
        self.o, self.seen, self.eye = o, 0, "nodo2"
        self.lab = Lab(o.relevo, os.environ.get("RELEVO_LAB_DIR"))
        self.w = self.lab.shared

    def up(self):
        files = {
            "ocf/suite/Note": NOTE,
            "ocf/suite/Box": BOX,
            "fence_suite": FENCE,
            "systemctl": SYSTEMCTL,
            "prepare": PREPARE,
            "far": '#!/bin/sh\nPATH=@SHARED@/bin:/usr/sbin:/usr/bin:/sbin:/bin; export PATH; exec "$@"\n',
            "corosync.conf": COROSYNC,
            "libqb/force-filesystem-sockets": "",  # abstract ones would meet those of the host under network="host"
            **{f"containers/{k}": v for k, v in CONTAINERS.items()},
        }
        for name, text in files.items():
            self.lab.share(name, text)
        os.mkdir(f"{self.w}/bin")
        if self.o.remoted == "ours":
            shutil.copy(self.o.relevo, f"{self.w}/bin/relevo")
            for name in set(subprocess.check_output([self.o.relevo, "--names"], text=True).split()) - {"relevo"}:
                os.symlink("relevo", f"{self.w}/bin/{name}")
        else:
            shutil.copy(upstream_remoted(), f"{self.w}/bin/")
        self.lab.up("--nodes", "3", "--stack", "relevo" if self.o.stack == "ours" else "upstream")
        for host in HOSTS:
            self.on(host, "systemctl disable pcsd")

    def on(self, host, line):
        """Runs a line in a host. "far" is nodo3 with the programs that --remoted names."""
        limit = self.o.within * (3 if line.startswith("pcs ") else 1)  # upstream's pcsd is slow
        if host == "far":
            return self.lab.shell("nodo3", f"exec {self.w}/far sh -c {shlex.quote(line)}", limit)
        return self.lab.shell(host, line, limit)

    def must(self, host, line):
        return self.on(host, line).checked(f"{host}# {line[:100]}")

    def says(self, host, line, text):
        out = self.must(host, line)
        check(text in out.replace('"', " ").split(), f"{host}# {line[:100]}: no '{text}' in: {out[-300:]}")

    def begin(
        self, resources="", constraints="", properties=None, root="", key=256, far_key=None, settings="", remoted=True
    ):
        """A new cluster with this configuration."""
        check(
            os.path.exists(f"{self.w}/bin/pacemaker-remoted") or not remoted, "RELEVO --names has no pacemaker-remoted"
        )
        for host in HOSTS:
            self.lab.command("kill", host)
        # The delay exposes a recovery that does not wait for the fencing.
        self.lab.command("strip", "strip-a", "works", "delay=1500", "pause=200")
        power = primitive(
            "power", "stonith:fence_suite", {"pcmk_host_map": "nodo1:nodo1;nodo2:nodo2;far:nodo3"}, ops=()
        )
        options = pairs(
            "cluster_property_set", "options", {"dc-deadtime": "3s", "stonith-enabled": "true", **(properties or {})}
        )
        self.lab.share(
            "cib.xml",
            f'<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.1" admin_epoch="0" epoch="1" num_updates="0" {root}>'
            f'<configuration><crm_config>{options}</crm_config><nodes><node id="1" uname="nodo1"/><node id="2" uname="nodo2"/></nodes>'
            f"<resources>{power}{resources}</resources><constraints>{constraints}</constraints></configuration><status/></cib>",
        )
        secret = os.urandom(key)
        self.lab.share("key", secret, 0o600)
        self.lab.share("far-key", far_key or secret, 0o600)
        self.lab.share("journal", "", 0o666)
        self.seen, self.eye = 0, "nodo2"
        for host in HOSTS:
            self.lab.command("boot", host)
            self.lab.command("heal", host)
            self.must(
                host,
                f"sh {self.w}/prepare {host} && rm -rf /var/lib/pacemaker/cib/* /var/lib/pacemaker/pengine/* /etc/pacemaker/* "
                "/var/log/*.log /var/log/pacemaker/* /var/log/corosync/* && : > /etc/default/pacemaker",
            )
        self.must("nodo3", f"echo '{settings}' > /etc/default/pacemaker")
        if key:
            for host in HOSTS:
                self.give_key(host, "far-key" if host == "nodo3" else "key")
        if remoted is True:
            self.start_remoted()
        for host in NODES:
            self.must(
                host,
                f"cp {self.w}/corosync.conf /etc/corosync/ && install -o hacluster -g haclient -m 600 {self.w}/cib.xml /var/lib/pacemaker/cib/ "
                "&& systemctl start corosync",
            )
        for host in NODES:
            self.must(host, "systemctl start pacemaker")
        self.wait("both cluster nodes online", lambda s: all(map(s.online, NODES)))

    def give_key(self, host, name="key"):
        self.must(host, f"install -o hacluster -g haclient -m 400 {self.w}/{name} /etc/pacemaker/authkey")

    def start_remoted(self):
        self.must(
            "nodo3",
            "systemctl start pacemaker_remote && until ss -Hltn | grep -q ':312[0-9] '; do "
            "systemctl is-active pacemaker_remote > /dev/null || exit 1; sleep 0.2; done",
        )

    def revive(self):
        """nodo3 after its power cut."""
        self.lab.command("boot", "nodo3")
        self.lab.command("heal", "nodo3")
        self.must("nodo3", f"sh {self.w}/prepare nodo3")
        self.start_remoted()

    def with_remote(self, connection=None, resource=None, **more):
        """R runs on far, whose connection runs on nodo1."""
        self.begin((connection or remote()) + (resource or note()), prefer("far", "nodo1") + prefer("R", "far"), **more)
        self.settle(
            "R on far, connected from nodo1",
            lambda s: s.online("far") and s.where("R") == ["far"] and s.where("far") == ["nodo1"],
        )
        self.runs("R", "nodo3")

    def with_guest(self):
        """R runs in the guest, and that on nodo1."""
        self.begin(box() + note(), prefer("Box", "nodo1") + only("R", "guest"), remoted="elsewhere")
        self.settle(
            "R in the guest on nodo1",
            lambda s: s.online("guest") and s.where("R") == ["guest"] and s.where("Box") == ["nodo1"],
        )
        self.runs("R", "guest@nodo1")

    def with_bundle(self, inner, podman, network='<network control-port="3125"/>', constraints=""):
        make_image()
        mounts = {
            self.w: self.w,
            f"{self.w}/ocf/suite": "/usr/lib/ocf/resource.d/suite",
            f"{self.w}/bin": "/usr/local/sbin",
            f"{self.w}/libqb": "/etc/libqb",
            os.path.realpath(f"{self.w}/bin/pacemaker-remoted"): "/usr/sbin/pacemaker-remoted",
        }
        storage = "".join(
            f'<storage-mapping id="B-s{i}" source-dir="{a}" target-dir="{b}"/>'
            for i, (a, b) in enumerate(mounts.items())
        )
        self.begin(
            f'<bundle id="B"><podman image="{IMAGE}" {podman}/>{network}<storage>{storage}</storage>{inner}</bundle>',
            constraints,
            remoted="elsewhere",
        )

    def status(self, host=None):
        return Status(self.on(host or self.eye, "crm_mon -1 --inactive --output-as=xml").xml())

    def wait(self, what, holds):
        def probe():
            status = self.status()
            return status if holds(status) else None

        if status := wait_until(probe, self.o.within, 0.7):
            return status
        raise ScenarioError(f"not seen: {what}; {self.status()}; journal: {', '.join(self.journal()[-8:])}")

    def calm(self, what, holds):
        """It holds, and still does when the cluster has nothing more to do."""
        self.wait(what, lambda s: holds(s) and not s.is_busy())
        self.lab.settle(seconds=round(self.o.within))
        return self.wait(what, lambda s: holds(s) and not s.is_busy())

    def settle(self, what, holds):
        """The same, without any failure or fencing so far; the journal begins anew."""
        s = self.calm(what, holds)
        check(not s.failures(), f"{what}, but: {s}")
        self.fenced()
        self.mark()
        return s

    def journal(self, *resources):
        lines = open(f"{self.w}/journal").read().splitlines()[self.seen :]
        return [x.removesuffix(" -") for x in lines if not resources or x.split()[1] in resources]

    def mark(self):
        self.seen += len(self.journal())

    def happened(self, *lines):
        """Exactly this is in the journal; a line that ends with a blank stands for any node. A host may be fenced again:
        upstream does so after each attempt to connect that fails."""

        def journal():
            lines = self.journal()
            return [x for i, x in enumerate(lines) if not (x.startswith("fenced") and x in lines[:i])]

        def fits(got):
            return len(got) == len(lines) and all(
                g == x or x.endswith(" ") and g.startswith(x) for g, x in zip(got, lines, strict=False)
            )

        wait_until(lambda: len(journal()) >= len(lines), self.o.within, 0.2)
        got = journal()
        if not fits(got):
            raise ScenarioError(f"the journal has [{', '.join(got)}], not [{', '.join(lines)}]; {self.status()}")

    def fenced(self, *hosts):
        got = sorted({x.split()[1] for x in self.journal() if x.startswith("fenced")})
        check(got == sorted(hosts), f"fenced: {' '.join(got) or 'nobody'}, not: {' '.join(hosts) or 'nobody'}")

    def runs(self, resource, *places, role="started"):
        """State files with this role are in these places (HOST, guest@HOST) and in no other."""
        line = f"grep -lsx {role} /run/suite/{resource} /run/box/run/suite/{resource}"
        got = sorted(
            ("guest@" if "/box/" in x else "") + h
            for h in HOSTS
            for x in self.on(h, line).output.split()
            if x.startswith("/run/") and x.endswith(resource)
        )
        check(
            got == sorted(places),
            f"{resource} is {role} on: {' '.join(got) or 'nothing'}, not: {' '.join(places) or 'nothing'}",
        )

    def meta(self, resource, name, value, host=None):
        self.must(host or self.eye, f"crm_resource -r {resource} --meta -p {name} -v {value}")

    def still_watched(self):
        """The monitor of R on far works, and so do the tools there."""
        self.mark()
        self.must("nodo3", "rm /run/suite/R")
        self.happened("start R far")
        self.says("far", "crm_node -n", "far")

    def keep_logs(self, name):
        os.makedirs(self.o.logs, exist_ok=True)
        for host in HOSTS:
            self.lab.command("boot", host)
            with open(f"{self.o.logs}/{name}-{host}.log", "w") as f:
                f.write(
                    self.on(
                        host,
                        "tail -n 5000 /var/log/pacemaker/pacemaker.log /var/log/*.log /var/log/pacemaker/bundles/*/*",
                    ).text
                )


def run(line, directory):
    p = subprocess.run(
        ["sh", "-ec", line], cwd=directory, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=1200
    )
    check(p.returncode == 0, f"{line.split()[0]}: {p.stdout[-400:]}")


def upstream_remoted():
    path = os.environ.get("REMOTESUITE_REMOTED", f"{CACHE}/pacemaker-remoted")
    if not os.path.exists(path):
        os.makedirs(CACHE, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as d:
            run(f"apt-get download pacemaker-remote; dpkg-deb -x *.deb .; mv usr/sbin/pacemaker-remoted {path}", d)
    return path


def make_image():
    """Debian's tools, busybox for its web server, libpam for our program. pacemaker-remoted is mounted into it."""
    if glob.glob(f"{CACHE}/images/overlay-images/*/manifest"):
        return
    os.makedirs(CACHE, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as d:
        run(
            "mmdebstrap --variant=extract --include=pacemaker-remote,pacemaker-cli-utils,dash,bash,coreutils,sed,grep,mawk,base-files,"
            "libc-bin,libpam0g,busybox bookworm root\n"
            "grep -E '^(root|hacluster):' /etc/passwd > root/etc/passwd; grep -E '^(root|haclient):' /etc/group > root/etc/group\n"
            "rm -rf root/usr/share/doc root/usr/share/man root/usr/share/locale root/var/run; ln -s /run root/var/run; tar -C root -cf root.tar .\n"
            "unshare --mount --net sh -ec 'mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mount -t tmpfs none /dev/shm; "
            f"podman --root {CACHE}/images --runroot /run/images --storage-driver overlay --events-backend none --cgroup-manager cgroupfs "
            f"import --change ENV=PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin root.tar {IMAGE}'",
            d,
        )
