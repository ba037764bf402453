"""Martlet adds kubeadm's permissions only to clusters that it has set up."""

from etcd import serve
from kubectl import Kubectl
from plane import API_ONLY, ControlPlane, make_key_and_certificate
from waiting import eventually

APPROVAL = "clusterrolebinding/kubeadm:node-autoapprove-bootstrap"


def test_martlets_own_cluster_on_etcd_gets_them(tmp_path, etcd):
    assert Kubectl(serve(tmp_path / "a", etcd(), *API_ONLY))("get", APPROVAL)


def test_another_tools_cluster_on_etcd_gets_none(tmp_path, etcd):
    _, authority = make_key_and_certificate(tmp_path, "ca")
    flags = ("--advertise-address", "192.0.2.1", "--client-ca-file", str(authority), *API_ONLY)
    kubectl = Kubectl(serve(tmp_path / "a", etcd(), *flags))
    eventually(lambda: kubectl("get", "endpointslices", "-o", "name"))  # The built-in objects were checked once more.
    assert "kubeadm:" not in kubectl("get", "clusterroles,clusterrolebindings,roles,rolebindings", "-A", "-o", "name")


def test_a_cluster_of_kubeadm_keeps_a_removal(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    kubectl = Kubectl(plane)

    def comes_back():
        kubectl("delete", APPROVAL)
        assert plane.stop() == 0
        plane.start()
        return bool(kubectl("get", APPROVAL, "--ignore-not-found"))

    eventually(lambda: kubectl("get", "-n", "kube-system", "cm/kubeadm-config"))
    assert comes_back()
    kubectl("annotate", "-n", "kube-system", "cm/kubeadm-config", "a=b", "--field-manager", "kubeadm")
    assert not comes_back()
