"""Martlet adds kubeadm's permissions only to clusters that it has set up."""

from conftest import KUBECTLS, Kubectl, eventually
from plane import ControlPlane
from test_etcd import serve
from test_etcd_copy import API_ONLY
from test_settings import make_key_and_certificate

APPROVAL = "clusterrolebinding/kubeadm:node-autoapprove-bootstrap"


def test_martlets_own_cluster_on_etcd_gets_them(tmp_path, etcd):
    assert Kubectl(KUBECTLS["new"], serve(tmp_path / "a", etcd(), *API_ONLY))("get", APPROVAL)


def test_another_tools_cluster_on_etcd_gets_none(tmp_path, etcd):
    _, authority = make_key_and_certificate(tmp_path, "ca")
    flags = ("--advertise-address", "192.0.2.1", "--client-ca-file", str(authority), *API_ONLY)
    kubectl = Kubectl(KUBECTLS["new"], serve(tmp_path / "a", etcd(), *flags))
    eventually(lambda: kubectl("get", "endpointslices", "-o", "name"))  # The built-in objects were checked once more.
    assert "kubeadm:" not in kubectl("get", "clusterroles,clusterrolebindings,roles,rolebindings", "-A", "-o", "name")


def test_a_cluster_of_kubeadm_keeps_a_removal(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()

    def kubectl(*words):
        return Kubectl(KUBECTLS["new"], plane)(*words)

    def comes_back():
        kubectl("delete", APPROVAL)
        assert plane.stop() == 0
        plane.start()
        return bool(kubectl("get", APPROVAL, "--ignore-not-found"))

    eventually(lambda: kubectl("get", "-n", "kube-system", "cm/kubeadm-config"))
    assert comes_back()
    kubectl("annotate", "-n", "kube-system", "cm/kubeadm-config", "a=b", "--field-manager", "kubeadm")
    assert not comes_back()
