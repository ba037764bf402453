"""Martlet adds kubeadm's permissions only to clusters that it has set up."""

from etcd import serve
from kubectl import Kubectl
from members import Members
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


def test_a_removal_outlasts_the_restart_of_each_member(tmp_path):
    members = Members(tmp_path, 3, *API_ONLY).start()
    Kubectl(members.planes[0])("delete", APPROVAL)
    for plane in members.planes:
        assert plane.stop() == 0
        assert not Kubectl(plane.start())("get", APPROVAL, "--ignore-not-found")
    assert members.stop() == [0, 0, 0]


def test_an_imported_cluster_gets_them_unless_kubeadm_has_set_it_up(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    kubectl = Kubectl(plane)

    def comes_back():
        kubectl("delete", APPROVAL, "clusterrole/martlet:simulated-nodes", "schedulingpolicy/default")
        assert plane.stop() == 0
        plane.start()
        return bool(kubectl("get", APPROVAL, "--ignore-not-found"))

    eventually(lambda: kubectl("get", "-n", "kube-system", "cm/kubeadm-config"))
    assert comes_back()
    kubectl("annotate", "-n", "kube-system", "cm/kubeadm-config", "a=b", "--field-manager", "kubeadm")
    assert not comes_back()
