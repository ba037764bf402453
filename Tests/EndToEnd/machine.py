"""A control plane node with the files and flags that kubeadm gives it."""

import subprocess

from authorities import KUBEADM, Authority, certificates_pem, key_pem, private_key, public_key_pem, write_pem
from etcd import Etcd
from evidence import open_log
from kubectl import Kubectl
from members import free_ports
from plane import BIN
from waiting import PATIENCE_SECONDS

HOSTS = ("localhost", "127.0.0.1")


class Machine:
    """What kubeadm init has left in /etc/kubernetes, and the programs that its manifests name."""

    def __init__(self, folder, profile=KUBEADM):
        self.folder, self.processes = folder, {}
        self.port, self.controllers, self.scheduler = free_ports(3)
        for part in ("pki", "pki/etcd", "programs"):
            (folder / part).mkdir()
        pki = folder / "pki"
        self.authority, self.front_proxy_authority, etcd = (
            Authority(profile, name, days=7) for name in ("ca", "front-proxy-ca", "etcd-ca")
        )
        self.authority.write(pki / "ca")
        self.authority.issue(pki / "apiserver", "CN=kube-apiserver", *HOSTS)
        self.authority.issue(pki / "apiserver-kubelet-client", "CN=client,O=kubeadm:cluster-admins")
        self.front_proxy_authority.write(pki / "front-proxy-ca")
        self.front_proxy_authority.issue(pki / "front-proxy-client", "CN=front-proxy-client")
        token_key = private_key(profile.token_key_type, "sa")
        write_pem(pki / "sa.key", key_pem(token_key, profile.form), profile.form)
        write_pem(pki / "sa.pub", public_key_pem(token_key), profile.form)
        # etcd rejects a CA file that also has a key.
        write_pem(pki / "etcd/ca.crt", certificates_pem(etcd.trusted, profile.form), profile.form)
        etcd.issue(pki / "etcd/server", "CN=etcd", *HOSTS)
        etcd.issue(pki / "etcd/client", "CN=kube-apiserver-etcd-client")
        for name, subject in (
            ("admin", "CN=admin,O=system:masters"),
            ("controller-manager", "CN=system:kube-controller-manager"),
            ("scheduler", "CN=system:kube-scheduler"),
        ):
            self.authority.issue(pki / name, subject)
            (folder / f"{name}.conf").write_text(f"""
apiVersion: v1
kind: Config
current-context: it
contexts: [{{name: it, context: {{cluster: it, user: it}}}}]
clusters: [{{name: it, cluster: {{server: "https://127.0.0.1:{self.port}", certificate-authority: {pki}/ca.crt}}}}]
users: [{{name: it, user: {{client-certificate: {pki}/{name}.crt, client-key: {pki}/{name}.key}}}}]
""")
        self.etcd = Etcd(folder, pki=pki / "etcd")

    def start(self, name, *flags):
        program = self.folder / "programs" / name
        if not program.exists():
            program.symlink_to((BIN / "martlet").resolve())
        with open_log(self.folder / f"{name}.txt") as output:
            self.processes[name] = subprocess.Popen([program, *flags], stdout=output, stderr=output)

    def server_flags(self):
        pki = self.folder / "pki"
        return [
            "--advertise-address=192.0.2.7",
            "--allow-privileged=true",
            "--authorization-mode=Node,RBAC",
            f"--client-ca-file={pki}/ca.crt",
            "--enable-admission-plugins=NodeRestriction",
            "--enable-bootstrap-token-auth=true",
            f"--etcd-cafile={pki}/etcd/ca.crt",
            f"--etcd-certfile={pki}/etcd/client.crt",
            f"--etcd-keyfile={pki}/etcd/client.key",
            f"--etcd-servers={self.etcd.urls}",
            f"--kubelet-client-certificate={pki}/apiserver-kubelet-client.crt",
            f"--kubelet-client-key={pki}/apiserver-kubelet-client.key",
            "--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname",
            f"--proxy-client-cert-file={pki}/front-proxy-client.crt",
            f"--proxy-client-key-file={pki}/front-proxy-client.key",
            "--requestheader-allowed-names=front-proxy-client",
            f"--requestheader-client-ca-file={pki}/front-proxy-ca.crt",
            "--requestheader-extra-headers-prefix=X-Remote-Extra-",
            "--requestheader-group-headers=X-Remote-Group",
            "--requestheader-username-headers=X-Remote-User",
            f"--secure-port={self.port}",
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
            f"--service-account-key-file={pki}/sa.pub",
            f"--service-account-signing-key-file={pki}/sa.key",
            "--service-cluster-ip-range=10.96.0.0/12",
            "--bind-address=127.0.0.1",
            f"--tls-cert-file={pki}/apiserver.crt",
            f"--tls-private-key-file={pki}/apiserver.key",
            f"--cert-dir={self.folder}/run",
        ]

    def controller_flags(self):
        (pki, conf) = (self.folder / "pki", self.folder / "controller-manager.conf")
        return [
            "--allocate-node-cidrs=true",
            f"--authentication-kubeconfig={conf}",
            f"--authorization-kubeconfig={conf}",
            "--bind-address=127.0.0.1",
            f"--client-ca-file={pki}/ca.crt",
            "--cluster-cidr=10.244.0.0/16",
            "--cluster-name=kubernetes",
            f"--cluster-signing-cert-file={pki}/ca.crt",
            f"--cluster-signing-key-file={pki}/ca.key",
            "--controllers=*,bootstrapsigner,tokencleaner",
            f"--kubeconfig={conf}",
            "--leader-elect=true",
            f"--requestheader-client-ca-file={pki}/front-proxy-ca.crt",
            f"--root-ca-file={pki}/ca.crt",
            f"--service-account-private-key-file={pki}/sa.key",
            "--service-cluster-ip-range=10.96.0.0/12",
            "--use-service-account-credentials=true",
        ]

    def scheduler_flags(self):
        conf = self.folder / "scheduler.conf"
        return [
            f"--authentication-kubeconfig={conf}",
            f"--authorization-kubeconfig={conf}",
            "--bind-address=127.0.0.1",
            f"--kubeconfig={conf}",
            "--leader-elect=true",
        ]

    def start_server(self):
        self.start("kube-apiserver", *self.server_flags())

    def start_controllers(self):
        self.start("kube-controller-manager", *self.controller_flags(), f"--secure-port={self.controllers}")

    def start_scheduler(self):
        self.start("kube-scheduler", *self.scheduler_flags(), f"--secure-port={self.scheduler}")

    @property
    def kubectl(self):
        return Kubectl(self.folder / "admin.conf")

    def healthy(self, port, path="/livez"):
        return subprocess.run(["curl", "-skf", f"https://127.0.0.1:{port}{path}"], capture_output=True).stdout == b"ok"

    def stop(self):
        for process in self.processes.values():
            process.terminate()
        statuses = [process.wait(PATIENCE_SECONDS) for process in self.processes.values()]
        self.etcd.stop()
        return statuses
