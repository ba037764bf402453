"""`martlet setup` on a machine that is in use. The machine's earlier state is the judge.

A seed makes an untidy machine, runs setup's steps, repeats and kills them, and removes the node. test_setup.py has the
steps that need systemd and containers.
"""

import json
import os
import random
import subprocess
from collections.abc import Iterator

import pytest

from booted import check_kernel
from namespaces import Unavailable
from seeds import seeds
from skips import skip_on_this_machine
from upstream import KUBERNETES, needs_kubernetes
from used_machine import SHARE, UsedMachine
from waiting import eventually

pytestmark = pytest.mark.clients("iproute2", "iptables", "nftables")

ALLOWED = "203.0.113.100"
STEPS = f"""
set -uo pipefail; shopt -s inherit_errexit nullglob; share={SHARE}
for file in $share/common.sh $share/*.sh; do . $file; done
node=one pods=10.244.0.0/16 from=/opt/martlet/offline node_ip='' join=''
"""
#: Those of a first machine, without the ones that need its server.
INSTALL = STEPS + "record_start; put $kept/cluster-cidr <<<$pods; install_binaries; start_containerd\n"
INSTALL += "mkdir -p /etc/cni/net.d; prepare_kubelet"
TIMER = f"bash {SHARE}/prepare-node 10.244.0.0/16"
REMOVE = "martlet setup --remove --yes"
UID = "0c1d2e3f-0000-4000-8000-123456789abc"
VOLUME = f"/var/lib/martlet-volumes/pvc-{UID}"
#: What the server, the kubelet, containerd and kube-proxy leave on a node.
WORK = f"""
mounted=/var/lib/kubelet/pods/{UID}/volumes/kubernetes.io~local-volume/data
mkdir -p $mounted /var/log/pods/shop_db_{UID} /var/log/containers /var/lib/martlet/log
mkdir -p /var/lib/kubelet/checkpoints /var/lib/martlet-node/containerd/io.containerd.content.v1.content
touch /var/lib/kubelet/config.yaml /var/lib/kubelet/cpu_manager_state /var/lib/martlet/log/segment
ln -s /var/log/pods/shop_db_{UID}/0.log /var/log/containers/db.log
ln -s /srv/nas $mounted/../link
mount --rbind {VOLUME} $mounted
echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
for program in iptables ip6tables; do $program -t nat -N KUBE-SERVICES; $program -t nat -I OUTPUT -j KUBE-SERVICES; done
iptables -t nat -N KUBE-SVC-NPX46M4PTMTKRN6Y
printf '%s\\n' 'one 203.0.113.7 10.244.0.0/24' 'two 203.0.113.8 10.244.1.0/24' >/var/lib/martlet-node/changes/nodes
"""
HOSTS = [b"203.0.113.9 nas", b"# caf\xe9", b"", b"::1\tip6-localhost\r", b"#192.0.2.1 martlet.internal # martlet setup"]
HOSTS_FORMS = [
    "mv /srv/hosts /etc/hosts",
    "ln -s ../srv/hosts /etc/hosts",
    "ln /srv/hosts /etc/hosts",
    "touch /etc/hosts; mount --bind /srv/hosts /etc/hosts",
]
DIRECTORIES = [
    *("/var/lib/kubelet", "/var/lib/martlet-volumes", "/var/lib/martlet-node", "/var/lib/martlet", "/var/log/pods"),
    *("/var/log/containers", "/etc/kubernetes", "/etc/cni", "/etc/martlet-node"),
]
HABITS = [
    "echo 1 >/proc/sys/net/ipv4/ip_forward",
    "echo 0 >/proc/sys/net/ipv4/conf/all/accept_redirects",
    "echo 1 >/proc/sys/net/ipv4/conf/eth1/forwarding",
    "ip route add 192.0.2.0/24 via 203.0.113.100",
    "ip route add 10.244.1.0/24 via 203.0.113.100",
    "iptables -A FORWARD",
    "iptables -A FORWARD -p icmp -j DROP",
    "iptables -t nat -A POSTROUTING -o eth0 -j MASQUERADE",
    "nft 'add table ip6 mangle; add chain ip6 mangle own; add rule ip6 mangle own ct state new log'",
    "ln -s containerd /opt/martlet/bin/dockerd",
]
DENIALS = [
    "iptables -A FORWARD -d $host -j DROP",
    "iptables -A FORWARD -d $host -p tcp -m comment --comment 'no -j pods' -j REJECT --reject-with host-prohib",
    "iptables -A own -d $host -j DROP",
    "nft add rule inet own forward ip daddr $host drop",
    "iptables -A lan -d $host -j DROP",
    "iptables -A lan -d $host -p tcp -m pkttype --pkt-type unicast -j DROP",
]
DEFAULTS = [":", "iptables -P FORWARD DROP", "iptables -A FORWARD -j DROP", "iptables -A own -j DROP"]
#: iptables-save prints only a comment, fails halfway, or omits the match.
NATIVE_RULES = ["ct state invalid drop", "meta length 1 drop", "ip daddr { 192.0.2.1, 192.0.2.9 } drop"]


@pytest.fixture
def machine(tmp_path) -> Iterator[UsedMachine]:
    if os.geteuid() != 0:
        skip_on_this_machine("runs the tests without root, which namespaces need")
    try:
        check_kernel()
    except Unavailable as reason:
        skip_on_this_machine(f"lacks a kernel feature that a node needs: {reason}")
    with UsedMachine(tmp_path) as made:
        made("mkdir -p /srv/nas /var/lib/martlet; echo photo >/srv/nas/1; echo 127.0.0.1 localhost >/etc/hosts")
        yield made


def add_native_rule(machine: UsedMachine, rule: str) -> str:
    """Returns the command that deletes it."""
    added = machine(f"nft -ea 'insert rule ip filter FORWARD {rule}'")
    return "nft delete rule ip filter FORWARD handle " + added.split("# handle ")[-1].split()[0]


def make_untidy(machine: UsedMachine, chance: random.Random) -> list[str]:
    """Returns the hosts that the firewall denies."""
    lines = [b"127.0.0.1 localhost", *chance.sample(HOSTS, chance.randint(1, len(HOSTS)))]
    (machine.root / "srv/hosts").write_bytes(b"\n".join(lines) + chance.choice([b"", b"", b"\n", b"\n\n"]))
    script = [
        "rm -d /etc/hosts /var/lib/martlet; chown 7:8 /srv/hosts; chmod 664 /srv/hosts",
        chance.choice(HOSTS_FORMS),
    ]
    for number, path in enumerate(DIRECTORIES):
        disk = f"'/srv/disk {number}'"
        if form := chance.choice(["", f"mkdir {path}", f"ln -s {disk} {path}", f"mount --mkdir --bind {disk} {path}"]):
            script += [f"mkdir {disk}", form, f"echo own >{path}/notes.log"]
            script += chance.choice([[], [f"mount --mkdir --bind /srv/nas {path}/nas"]])
    script += ["mkdir -p /var/lib/martlet/", *(habit for habit in HABITS if chance.random() < 0.4)]
    script += [
        "iptables -N own; nft 'add table inet own; add chain inet own forward {type filter hook forward priority 0;}'",
        "iptables -N lan; iptables -A own -o eth1 -j lan; iptables -N KUBE-API; iptables -A INPUT -j KUBE-API",
        "mkdir -p /var/lib/kubelet/checkpoints; echo own >/var/lib/kubelet/checkpoints/model.pt" * chance.randint(0, 1),
    ]
    denied = [f"203.0.113.{number}" for number in (101, 102, 103)]
    rules = [f"host={host}; {chance.choice(DENIALS)}" for host in denied] + ["iptables -A FORWARD -j own"]
    machine("\n".join([*script, *chance.sample(rules, len(rules)), chance.choice(DEFAULTS)]))
    return denied


@pytest.mark.parametrize("seed", seeds([0, 1, 2, 3, 9, 16]))
def test_the_machine_is_as_before(machine, seed):
    chance = random.Random(seed)
    denied = make_untidy(machine, chance)
    before, files = machine.state(), machine.files()
    hosts = (machine.root / "etc/hosts").read_bytes()

    def step(script: str, killed_after: int = 0, status: int = 0) -> str:
        done = machine.run(script, killed_after)
        assert done.returncode == status or (killed_after and done.returncode == -9), done
        assert machine.reached_by_pod(*denied) == []
        lines = (machine.root / "etc/hosts").read_bytes().split(b"\n")
        own = (b"127.0.0.1 martlet.internal ", b"203.0.113.8 martlet.internal ")
        assert [line for line in lines if not line.startswith(own)] == hosts.split(b"\n")
        now = machine.files()
        for name, facts in files.items():
            assert not isinstance(facts[-1], (bytes, str)) or name.endswith("/hosts") or now.get(name) == facts, name
        return done.stderr

    step(INSTALL, chance.randint(1, 400))
    if chance.random() < 0.3:
        step(f"{REMOVE} --delete-data")
    step(INSTALL)
    has_inner_mount = chance.random() < 0.5
    machine(f"mkdir -p {VOLUME}/nas; echo orders >{VOLUME}/database; echo shop/db >{VOLUME}.claim")
    machine(f"mount --bind /srv/nas {VOLUME}/nas" * has_inner_mount + WORK)
    for members in chance.sample(["", "127.0.0.1\\n203.0.113.8\\n"], 2):
        machine(f"printf '{members}' >/var/lib/martlet-node/changes/members")
        step(chance.choice([INSTALL, TIMER]), chance.choice([0, chance.randint(1, 300)]))
        step(TIMER)
    eventually(lambda: machine.reached_by_pod(ALLOWED))
    assert machine("getent ahostsv4 martlet.internal")
    assert step(TIMER) == "", "a second run has nothing to do"

    if chance.random() < 0.5:
        undo = add_native_rule(machine, chance.choice(NATIVE_RULES))
        table = machine.rules("table ip filter")
        for script, status in [(TIMER, 0), (TIMER, 0), (REMOVE, 1)][: chance.randint(2, 3)]:
            said = step(script, status=status)
            assert machine.rules("table ip filter") == table
            assert "cannot list all rules of the table filter" in said
        machine(undo)

    step(REMOVE, chance.randint(1, 600))
    step(REMOVE)
    assert machine(f"cat {VOLUME}/database /var/lib/martlet/log/segment") == "orders\n"
    if has_inner_mount:
        assert "nas is mounted" in step(f"{REMOVE} --delete-data", status=1)
        machine(f"test -s {VOLUME}/database; umount {VOLUME}/nas")
    step(f"{REMOVE} --delete-data", chance.randint(1, 200))
    step(f"{REMOVE} --delete-data")
    assert machine.state() == before


@pytest.mark.parametrize(
    ("rules", "is_exact"),
    [
        ("lan -d $host -j DROP; lan -j ACCEPT; own -o eth1 -j lan; own -j DROP", True),
        ("lan -d $host -j DROP; FORWARD -p udp -j DROP; FORWARD -o eth1 -j lan", True),
        ("own -d $host -m pkttype --pkt-type unicast -j DROP; own -j DROP", True),
        ("lan -d $host -p tcp --dport 9 -j DROP; own ! -i eth0 -m state --state NEW -j lan; own -j DROP", True),
        ("own -d $host -j DROP; own -j DROP; INPUT -j DROP; INPUT -p tcp --dport 22 -m limit -j DROP", True),
        ("FORWARD -j ufw-after-forward; ufw-after-forward -d $host -j DROP", True),
        ("own -d $host -j DROP; lan -p udp -j DROP; lan -j DROP; own -p tcp --dport 25 -j lan; own -j DROP", True),
        ("own -d $host -m limit --limit 1000/s -j DROP; own -j DROP", False),
        ("lan -d $host -j DROP; own -d 203.0.113.0/24 -j lan; own -j DROP", False),
        ("lan -i eth0 -j RETURN; lan -d $host -j DROP; own -j lan; own -j DROP", False),
    ],
)
def test_nested_denials_apply_to_pods(machine, rules, is_exact):
    host = "203.0.113.101"
    chains = [f"iptables -N {name}" for name in ("own", "lan", "ufw-after-forward")]
    commands = [f"iptables -A {rule}" for rule in ["FORWARD -j own", *rules.split(";")]]
    machine(";".join([f"host={host}", *chains, *commands, INSTALL]))
    eventually(lambda: machine.reached_by_pod(ALLOWED))
    assert machine.reached_by_pod(host) == []
    said = machine.run(TIMER).stderr.splitlines()
    assert ["cannot copy the denial" in line for line in said] == ([] if is_exact else [True]), said


def test_interfaces_that_forward_keep_doing_so(machine):
    machine("echo 1 | tee /proc/sys/net/ipv4/conf/eth{0,1}/forwarding; ln -s containerd /opt/martlet/bin/dockerd")
    machine(INSTALL)
    eventually(lambda: machine.reached_from("uplink", ALLOWED))


@pytest.mark.parametrize(
    "consent",
    [
        "iptables -A FORWARD -i eth0 -j ACCEPT",
        "iptables -N own; iptables -A own ! -i lo -j ACCEPT; iptables -A own -j DROP; iptables -A FORWARD -j own",
        "echo net.ipv4.ip_forward=1 >/etc/sysctl.d/router.conf",
        "echo net.ipv4.conf.eth0.forwarding=1 >/etc/sysctl.d/router.conf",
        # A node of 0.3.0 after a reboot.
        "rm /var/lib/martlet-node/changes/{separation,with-forwarding}; echo 0 >/proc/sys/net/ipv4/ip_forward",
    ],
)
def test_the_machine_becomes_a_router_only_on_request(machine, consent):
    machine(INSTALL)
    eventually(lambda: machine.reached_by_pod(ALLOWED, "198.51.100.2") == [ALLOWED, "198.51.100.2"])
    assert machine.reached_from("uplink", ALLOWED) == []
    machine(f"{consent}; {TIMER}")
    eventually(lambda: machine.reached_from("uplink", ALLOWED))


def test_rules_that_deny_only_some_packets_keep_the_networks_apart(machine):
    machine("iptables -N ufw-after-forward; iptables -A FORWARD -j ufw-after-forward")
    machine("iptables -A FORWARD -p udp -j DROP" + INSTALL)
    eventually(lambda: machine.reached_by_pod(ALLOWED, "198.51.100.2") == [ALLOWED, "198.51.100.2"])
    assert machine.reached_from("uplink", ALLOWED) == []


@pytest.mark.parametrize("change", ["iptables -A FORWARD -i eth0 -j ACCEPT", "ip link add vpn type veth peer name far"])
def test_later_routing_outlasts_the_removal(machine, change):
    machine(f"{INSTALL}; {change}")
    assert "keeping IP forwarding on" in machine.run(REMOVE).stderr
    eventually(lambda: machine.reached_from("uplink", ALLOWED))


def test_a_stopped_docker_does_not_cut_off_a_bridge(machine):
    machine("ip link add guests type bridge; ln -s containerd /opt/martlet/bin/dockerd" + INSTALL)
    assert "-P FORWARD ACCEPT" in machine("iptables -S FORWARD")


def test_native_forwarding_rules_are_reported(machine):
    machine("nft 'add table ip own; add chain ip own inward {type nat hook prerouting priority -100;}'" + INSTALL)
    assert "of the nftables table own are not checked" in machine.run(TIMER).stderr


def test_the_kubelet_and_the_server_may_share_a_directory(machine):
    own = "/var/lib/martlet/volumes/photos /var/lib/martlet-node/downloads/films"
    machine(f"ln -s martlet /var/lib/kubelet; mkdir -p {own}; ip link add earlier type bridge")
    machine(INSTALL + "; cd /var/lib/martlet; mkdir -p pki; touch pki/{ca,kubelet}.key")
    machine(REMOVE)
    assert machine("ls /var/lib/martlet/pki; cat /proc/sys/net/ipv4/ip_forward") == "ca.key\n0\n"
    machine(f"{REMOVE} --delete-data; ls {own}")


def test_the_kubelet_keeps_a_tenth_of_a_small_disk_free(machine):
    machine("mount -t tmpfs -o size=6000M tmpfs /var/lib" + INSTALL)
    assert "nodefs.available: 600Mi" in machine("cat /etc/martlet-node/kubelet.conf.d/10-setup.conf")


@pytest.mark.parametrize("images", ["/var/lib/martlet-node", "/srv/images"])
def test_each_disk_has_its_own_threshold(machine, images):
    for path, size in (("/var/lib", "100G"), ("/var/lib/kubelet", "3000M"), (images, "8000M")):
        machine(f"mount --mkdir -t tmpfs -o size={size} tmpfs {path}")
    machine(INSTALL)
    machine(f"""sed -i 's|^root = .*|root = "{images}/containerd"|' /etc/martlet-node/containerd.toml""" + INSTALL)
    settings = machine("cat /etc/martlet-node/kubelet.conf.d/10-setup.conf")
    for line in ("nodefs.available: 300Mi", "imagefs.available: 800Mi", "imageGCHighThresholdPercent: 85"):
        assert line in settings


def test_a_full_disk_of_the_kubelet_is_reported(machine):
    machine("mount --mkdir -t tmpfs -o size=20M tmpfs /var/lib/kubelet; fallocate -l 19M /var/lib/kubelet/own")
    said = machine(STEPS + 'check_other_clusters; echo "${problems[@]}"')
    assert "the disk at /var/lib/kubelet has under 2 MiB free" in said


def test_a_removal_finishes_the_last_step_of_another(machine):
    machine(f"mkdir /var/lib/martlet-node; {REMOVE} --delete-data; test ! -e /var/lib/martlet-node")


def test_later_settings_outlast_a_second_run_and_the_removal(machine):
    machine(INSTALL)
    machine(
        "printf 'net.ipv4.ip_forward = 1' >/etc/sysctl.d/vpn.conf; echo [debug] >>/etc/martlet-node/containerd.toml"
    )
    for script in (INSTALL, REMOVE):
        machine(script)
        assert machine("tail -qn 1 /proc/sys/net/ipv4/ip_forward /etc/martlet-node/containerd.toml") == "1\n[debug]\n"


def test_a_removed_node_takes_a_new_name_unless_it_has_volumes(machine):
    name = STEPS + "choose_name; echo $node"
    machine(INSTALL + "; hostname two")
    assert machine(name) == "one\n"
    machine(REMOVE)
    assert machine(name) == "two\n"
    assert machine(f"mkdir -p {VOLUME}" + name) == "one\n"


def test_the_address_is_the_one_that_reaches_the_server(machine):
    def address(change: str) -> str:
        script = f"cd /var/lib/martlet-node/changes; {change}; {TIMER}; cat kubelet.env"
        return machine(script).strip().rpartition("=")[2]

    machine(INSTALL)
    assert address(f"echo {ALLOWED} >server; touch follows-route") == "203.0.113.7"
    assert address("echo 203.0.113.7 >follows-route; ip link set eth1 down") == "203.0.113.7"
    assert address("ip link set eth1 up; ip address flush dev eth1") == "198.51.100.15"
    assert address("ip address add 203.0.113.7/24 dev eth1") == "203.0.113.7"
    assert address("ip address flush dev eth1; ip address add 203.0.113.9/24 dev eth1") == "203.0.113.9"
    assert address(f"ip route add unreachable {ALLOWED}") == "203.0.113.9"
    assert address("echo 198.51.100.15 >node-ip") == "198.51.100.15"
    assert "does not have the address 192.0.2.1" in machine.run("martlet setup --dry-run --node-ip 192.0.2.1").stderr


@needs_kubernetes
def test_the_node_reports_its_ports_and_what_cannot_be_read(machine):
    def kubectl(*words: str, stdin: str = "") -> str:
        files = [f"--kubeconfig={machine.root}/run/data/admin.kubeconfig", f"--cache-dir={machine.root}/run/cache"]
        command = [*machine.on_network, KUBERNETES / "kubectl", *files, *words]
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout

    def report() -> dict[str, str]:
        machine(TIMER)
        return json.loads(kubectl("get", "node/one", "-o=jsonpath={.metadata.annotations}"))

    machine(INSTALL)
    machine.serve()
    node = "{apiVersion: v1, kind: Node, metadata: {name: one}, spec: {podCIDR: 10.244.0.0/24}, "
    node += "status: {addresses: [{type: InternalIP, address: 203.0.113.7}]}}"
    kubectl("create", "--validate=false", "-f", "-", stdin="---\n" + node)
    machine("cp /run/data/admin.kubeconfig /etc/kubernetes/kubelet.conf; rm -rf /etc/ssh")
    for port in ("80/TCP", "1194/UDP", "51820/UDP"):
        machine.listen(port)
    assert report()["martlet.dev/host-ports"] == "80/TCP,1194/UDP"
    for match in ("-d 203.0.113.7 --dport 8443", "-d 198.51.100.15 --dport 8444", "-m multiport --dports 81,82"):
        machine(f"iptables -t nat -A PREROUTING -p tcp {match} -j DNAT --to 198.51.100.2")
    machine("iptables -t nat -N KUBE-SERVICES; iptables -t nat -A PREROUTING -j KUBE-SERVICES")
    machine("iptables -t nat -A KUBE-SERVICES -p tcp --dport 83 -j DNAT --to 10.244.0.2")

    undo = add_native_rule(machine, NATIVE_RULES[0])
    cni = "/etc/cni/net.d/50-martlet.conflist"
    machine(f"printf '\\0' >>/etc/hosts; echo , >>{cni}")
    before = machine.state()
    reported = report()
    assert reported["martlet.dev/host-ports"] == "80/TCP,81/TCP,82/TCP,1194/UDP,8443/TCP,51820/UDP"
    doctor = machine.run("martlet doctor --json --kubeconfig /run/data/admin.kubeconfig").stdout
    checks = machine.run("martlet setup --dry-run").stderr
    for said in (reported["martlet.dev/setup-problems"], doctor, checks):
        assert "cannot list all rules of the table filter" in said and "/etc/hosts has null bytes" in said
    assert f"{cni} is not JSON" in doctor
    assert machine.state() == before
    machine(f"{undo}; truncate --size=-1 /etc/hosts; rm {cni}")
    machine.listen("32400/TCP")
    assert "martlet.dev/setup-problems" not in report()

    def accepts(spec: str) -> bool:
        service = f"---\n{{apiVersion: v1, kind: Service, metadata: {{generateName: a}}, spec: {{{spec}}}}}"
        try:
            return bool(kubectl("create", "--validate=false", "-f", "-", stdin=service))
        except subprocess.CalledProcessError:
            return False

    for port, is_free in [(80, False), (8444, False), (8443, True)]:
        assert accepts(f"externalIPs: [198.51.100.15], ports: [{{port: {port}}}]") == is_free
    for protocol, is_free in [("TCP", False), ("UDP", True)]:
        assert accepts(f"type: NodePort, ports: [{{port: 1, nodePort: 32400, protocol: {protocol}}}]") == is_free
    used = ",".join(f"{port}/UDP" for port in range(30000, 32768) if port != 31234)
    kubectl("annotate", "--overwrite", "node/one", f"martlet.dev/host-ports={used}")
    assert kubectl("create", "service", "nodeport", "last", "--tcp=1", "-o=jsonpath={..nodePort}") == "31234"
    kubectl("annotate", "--overwrite", "node/one", "martlet.dev/pod-ports=30080/UDP")
    assert not accepts("type: NodePort, ports: [{port: 1}]")
    assert accepts("type: NodePort, ports: [{port: 1, nodePort: 30080, protocol: UDP}]")
