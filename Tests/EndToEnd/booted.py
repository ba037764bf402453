"""A Debian 12 machine with a real systemd, in namespaces and a root directory of its own. Its disk is in memory."""

import contextlib
import hashlib
import io
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import tarfile

from namespaces import Unavailable, call
from waiting import eventually

ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C"}
CGROUPS = pathlib.Path("/sys/fs/cgroup")
PREFIX = "martlet-booted-"
#: The machine has no network, so apt finds these in its cache.
DOWNLOADS = [
    "containerd",
    "runc",
    "iptables",
    "containernetworking-plugins",
    "busybox-static",
    "curl",
    "ca-certificates",
    "systemd-resolved",
]


def child(pid):
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()[0])


def cgroup_parents():
    """With cgroup v1, this process' cgroups. With v2, those cannot have children with controllers."""
    if (CGROUPS / "cgroup.controllers").exists():
        return [CGROUPS]
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    found = [(CGROUPS / (names.removeprefix("name=") or "unified"), path) for _, names, path in lines]
    return [mount / path.lstrip("/") for mount, path in found if mount.exists()]


def remove_cgroup(directory):
    """Fails with OSError until all its processes have ended."""
    for name, _, _ in os.walk(directory, topdown=False):
        os.rmdir(name)
    return True


def check_kernel():
    features = (
        "grep -qw overlay /proc/filesystems && ip link add eth0 type veth peer name cable"
        " && mount -t tmpfs tmpfs /mnt"
        " && mknod /mnt/null c 1 3 && : >/mnt/null && nft add table ip nat"
    )
    call("unshare", "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--fork", "sh", "-c", features)
    for parent in cgroup_parents():
        if not os.access(parent, os.W_OK):
            raise Unavailable(f"{parent} is not writable")


class Subnet:
    """A bridge in a network namespace of its own, with a host that is no node."""

    def __init__(self, address):
        self.holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo && exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        assert self.holder.stdout.readline()
        self.enter = ["nsenter", "--target", str(self.holder.pid), "--net"]
        self("ip", "link", "add", "switch", "type", "bridge")
        self("ip", "address", "add", f"{address}/24", "dev", "switch")
        self("ip", "link", "set", "switch", "up")

    def __call__(self, *words):
        return call(*self.enter, *words)

    def connect(self, machine):
        port = f"port{machine.init}"
        machine.on_network("ip", "link", "set", "cable", "down")
        machine.on_network("ip", "link", "set", "cable", "netns", str(self.holder.pid), "name", port)
        self("ip", "link", "set", port, "master", "switch", "up")

    def close(self):
        self.holder.stdin.close()
        self.holder.wait()


class BootedMachine:
    def __init__(self, directory, name="one"):
        directory.mkdir(exist_ok=True)
        self.directory = directory
        self.name = name
        self.booter = None
        self.cgroups = []
        # Everything ends with the first process of this namespace, which ends with the test's process.
        self.holder = subprocess.Popen(
            [
                *("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c"),
                'mount -t tmpfs -o size=6G,mode=755 tmpfs "$0" && echo && exec cat',
                directory,
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self.holder.stdout.readline()
        first = child(self.holder.pid)
        self.outside = ["nsenter", "--target", str(first), "--mount", "--pid"]
        #: The machine's files, for this process.
        self.root = pathlib.Path(f"/proc/{first}/root{directory}")

    def install_debian(self):
        mirror = os.environ.get("MARTLET_DEBIAN_MIRROR", "").split()
        packages = "--include=systemd,dbus,iproute2"
        call(*self.outside, "debootstrap", "--variant=minbase", packages, "bookworm", str(self.directory), *mirror)
        download = ("apt-get", "install", "--yes", "--download-only", "--no-install-recommends", *DOWNLOADS)
        call(*self.outside, "chroot", str(self.directory), *download)
        (self.root / "etc/apt/apt.conf.d/offline").write_text('Acquire::Retries "0";\n')
        self.write_name()
        masked = ("timers.target", "getty.target", "systemd-pstore.service", "systemd-journald-audit.socket")
        for unit in (*masked, "sys-kernel-debug.mount", "sys-kernel-tracing.mount"):
            (self.root / "etc/systemd/system" / unit).symlink_to("/dev/null")

    def write_name(self):
        (self.root / "etc/hostname").write_text(f"{self.name}\n")
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")

    def clone(self, other):
        """Takes the files of a machine that has not booted yet."""
        call("cp", "--archive", f"{other.root}/.", str(self.root))
        (self.root / "etc/machine-id").write_text("")
        self.write_name()

    def boot(self, address):
        for parent in cgroup_parents():
            for left in parent.glob(f"{PREFIX}*"):
                if not pathlib.Path("/proc", left.name.removeprefix(PREFIX).split("-")[0]).exists():
                    with contextlib.suppress(OSError):
                        remove_cgroup(left)
            own = parent / f"{PREFIX}{os.getpid()}-{self.name}"
            own.mkdir()
            self.cgroups.append(own)
            for name in ("cpuset.cpus", "cpuset.mems"):
                if (parent / name).exists():
                    (own / name).write_text((parent / name).read_text())
        script = pathlib.Path(__file__).resolve().with_name("boot.sh")
        words = [*self.outside, "bash", script, self.directory, address, *self.cgroups]
        self.booter = subprocess.Popen(words, stdin=subprocess.DEVNULL, env=ENVIRONMENT)

        def find_init():
            if self.booter.poll() is not None:
                raise RuntimeError("the machine did not boot")
            self.init = child(child(self.booter.pid))
            # Before that, the namespace has the host's root directory.
            return pathlib.Path(f"/proc/{self.init}/comm").read_text() == "systemd\n"

        eventually(find_init)
        eventually(lambda: self.run("systemctl", "is-system-running").stdout.strip() in ("running", "degraded"))

    def cut_power(self):
        if self.booter and self.booter.poll() is None:
            with contextlib.suppress(OSError, IndexError):
                os.kill(child(child(self.booter.pid)), signal.SIGKILL)
            self.booter.wait()
        while self.cgroups:
            eventually(lambda: remove_cgroup(self.cgroups[-1]))
            self.cgroups.pop()

    def close(self):
        self.holder.stdin.close()
        self.holder.wait()
        if self.booter:
            self.booter.wait()
        self.cut_power()

    def run(self, *words, stdin=""):
        assert self.booter.poll() is None, "the machine is off"
        enter = ["nsenter", "--target", str(self.init), "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup"]
        return subprocess.run([*enter, *words], input=stdin, capture_output=True, text=True, env=ENVIRONMENT)

    def __call__(self, *words, stdin=""):
        done = self.run(*words, stdin=stdin)
        assert done.returncode == 0, f"{shlex.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def on_network(self, *words):
        """Runs a program of this host in the machine's network."""
        return call("nsenter", "--target", str(self.init), "--net", *words)

    def write_images(self, path, programs, commands):
        """Writes an archive of images with busybox, iptables and `programs`. `commands` has each image's entrypoint."""
        files = self.root / "tmp/image"
        for pattern in ("libc6", "busybox-static", "iptables", "libxtables12", "libmnl0", "libnftnl11"):
            (package,) = self.root.glob(f"var/cache/apt/archives/{pattern}_*.deb")
            call("dpkg-deb", "--extract", str(package), str(files))
        for directory in ("usr/share", "usr/lib/x86_64-linux-gnu/gconv"):
            shutil.rmtree(files / directory, ignore_errors=True)
        for directory in ("tmp", "usr/local/bin"):
            (files / directory).mkdir(parents=True)
        for applet in call(str(files / "bin/busybox"), "--list").split():
            if applet != "busybox":
                (files / "bin" / applet).symlink_to("busybox")
        for name in (f"{tool}{verb}" for tool in ("iptables", "ip6tables") for verb in ("", "-save", "-restore")):
            (files / "usr/sbin" / name).symlink_to("xtables-nft-multi")
        for program in programs:
            shutil.copy(program, files / "usr/local/bin")
        layer = subprocess.run(["tar", "-C", files, "-c", "."], capture_output=True, check=True).stdout
        shutil.rmtree(files)
        system = {"architecture": call("dpkg", "--print-architecture").strip(), "os": "linux"}
        system["rootfs"] = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
        members, manifest = {"layer.tar": layer}, []
        for number, (name, command) in enumerate(commands.items()):
            settings = {"Entrypoint": command, "Env": [f"PATH={ENVIRONMENT['PATH']}"]}
            members[f"{number}.json"] = json.dumps(system | {"config": settings}).encode()
            manifest.append({"Config": f"{number}.json", "RepoTags": [name], "Layers": ["layer.tar"]})
        members["manifest.json"] = json.dumps(manifest).encode()
        with tarfile.open(path, "w") as archive:
            for name, content in members.items():
                entry = tarfile.TarInfo(name)
                entry.size = len(content)
                archive.addfile(entry, io.BytesIO(content))
