"""`martlet console` in a headless Chromium, as people use it."""
import http.client
import json
import os
import pathlib
import subprocess

import pytest

from console import Console, Page, install_strategies
from kubelet import Kubelet
from plane import BIN, ControlPlane, make_key_and_certificate
from ports import free_ports
from production import is_populated
from waiting import PATIENCE_SECONDS, eventually

pytestmark = pytest.mark.clients("chromium")
MARKUP = "<img src=x onerror=alert(1)><b>bold</b>"


def deployment(name, replicas, cpu="100m"):
    container = {"name": "main", "image": f"registry.example/{name}:1", "resources": {"requests": {"cpu": cpu}}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "annotations": {"note": MARKUP}},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}},
                     "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}}}


def create(plane, path, body):
    status, text = plane.curl(path, "-X", "POST", "-H", "content-type: application/json", "-d", json.dumps(body))
    assert status == 201, text
    return json.loads(text)


@pytest.fixture(scope="module")
def page():
    with Page() as page:
        yield page
        assert page.messages == [], "nothing failed, and the page's policy forbade nothing"


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    """The console of a control plane of four nodes with a deployment."""
    folder = tmp_path_factory.mktemp("console")
    plane = ControlPlane(folder, "--simulated-nodes", "4", "--plugin-dir", install_strategies(folder / "plugins")).start()
    eventually(lambda: sum(not node["spec"].get("taints") for node in plane.get("/api/v1/nodes")["items"]) == 4)
    create(plane, "/apis/apps/v1/namespaces/default/deployments", deployment("web", 4))
    with Console(plane.kubeconfig) as console:
        console.plane = plane
        yield console
    plane.stop()


@pytest.fixture
def shown(page, console):
    """The page with this console."""
    return page.show(console)


def answer(console, path, method="GET", body=None, **changes):
    """The status and headers of a request with the page's own fields, but for some changes."""
    host = console.origin.removeprefix("http://")
    fields = {"host": host, "origin": console.origin, "x-martlet-key": console.key, **{k.replace("_", "-"): v for k, v in changes.items()}}
    connection = http.client.HTTPConnection(host)
    connection.request(method, path, body, {name: value for name, value in fields.items() if value is not None})
    response = connection.getresponse()
    response.read()
    connection.close()
    return response.status, response.headers


def test_only_the_page_can_use_the_credentials(shown):
    console = shown.console
    assert answer(console, "/cluster/api")[0] == 200
    assert answer(console, "/cluster/api", x_martlet_key=None)[0] == 401
    assert answer(console, "/cluster/api", x_martlet_key="x" * 32)[0] == 401
    assert answer(console, "/cluster/api", host="rebound.example")[0] == 403
    assert answer(console, "/cluster/api", origin="http://127.0.0.1:1")[0] == 403
    assert answer(console, "/local/podplacements?namespace=default&name=web", x_martlet_key=None)[0] == 401
    assert answer(console, "/local/schedulingsimulations", "POST", "{")[0] == 400
    assert answer(console, "/", host="rebound.example")[0] == 403
    status, headers = answer(console, "/", x_martlet_key=None, origin=None)
    assert status == 200 and "script-src 'self'" in headers["content-security-policy"]
    assert "sandbox" in answer(console, "/cluster/api")[1]["content-security-policy"]
    assert shown.run("location.search") == "", "the key is not left in the address"


def test_the_browser_gets_the_key_in_a_file_for_this_user_only(console, tmp_path):
    opener = tmp_path / "xdg-open"
    opener.write_text(f'#!/bin/sh\nstat -c %a "$1" > {tmp_path}/mode\ncp "$1" {tmp_path}/page\necho "$1" > {tmp_path}/name\n')
    opener.chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "DISPLAY": ":9"}
    process = subprocess.Popen([BIN / "martlet", "console", "--kubeconfig", console.plane.kubeconfig],
                               stdout=subprocess.PIPE, text=True, env=environment)
    address = process.stdout.readline().strip()
    name = pathlib.Path(eventually(lambda: (tmp_path / "name").exists() and (tmp_path / "name").read_text().strip()))
    assert f"url={address}\"" in (tmp_path / "page").read_text()
    assert (tmp_path / "mode").read_text().strip() == "600"
    process.terminate()
    assert process.wait(PATIENCE_SECONDS) == 0
    assert not name.parent.exists()


@pytest.mark.parametrize("flags, message", [
    (["--listen", "0.0.0.0:0"], "--listen takes a loopback address such as 127.0.0.1:8001, not 0.0.0.0:0"),
    (["--plugin-dir", "/nowhere"], "--plugin-dir /nowhere: there is no such directory"),
    (["--kubeconfig", "/nowhere"], "--kubeconfig /nowhere: kubeconfig: cannot read /nowhere")])
def test_bad_settings_are_refused(console, flags, message):
    done = subprocess.run([BIN / "martlet", "console", "--kubeconfig", console.plane.kubeconfig, *flags], capture_output=True, text=True)
    assert (done.returncode, done.stderr.strip()) == (64, message)


def test_changes_show_within_a_second(shown):
    shown.go("nodes?table=yes")
    shown.wait_text("node-4", ".picture-table")
    create(shown.console.plane, "/apis/apps/v1/namespaces/default/deployments", deployment("fresh", 1))
    eventually(lambda: shown.console.plane.get("/apis/apps/v1/namespaces/default/deployments/fresh")["status"].get("readyReplicas"))
    shown.go("workloads")
    shown.wait_text("fresh")
    shown.console.plane.curl("/apis/apps/v1/namespaces/default/deployments/fresh", "-X", "DELETE")
    shown.wait("!document.querySelector('#main').innerText.includes('fresh')")


def test_keys_lead_from_a_node_to_the_reasons_for_its_pod(shown):
    shown.go("nodes")
    shown.wait("document.querySelector('.picture').clientHeight > 0")
    shown.run("document.querySelector('.picture').focus()")
    shown.press("ArrowRight")
    shown.wait_text("requested", "#announcer")
    shown.press("Enter")
    shown.wait("document.querySelector('.side h2').innerText.startsWith('node-')")
    shown.wait("document.querySelector('.side .pods a')")
    shown.run("document.querySelector('.side .pods a').focus()")
    shown.press("Enter")
    shown.wait_text("It runs on node-", ".side")
    shown.wait_text("Scores of the best nodes", ".side")
    shown.press("Escape")
    shown.wait("document.querySelector('.side').hidden")
    shown.press("/")
    shown.wait("document.activeElement.getAttribute('aria-label') === 'Find'")
    shown.type("node-3")
    shown.wait_text("node-3", ".finder")
    shown.press("Enter")
    shown.wait_text("node-3", ".side h2")


def strategy(plane):
    return plane.get("/apis/scheduling.martlet.dev/v1/schedulingpolicies/default")["spec"].get("strategy")


def test_a_strategy_is_tried_chosen_and_given_up(shown):
    before = strategy(shown.console.plane)
    shown.go("strategies?try=bin-packing")
    # The forecasts and the permitted buttons move "Settings" when they arrive.
    shown.wait("document.querySelectorAll('.strategy .numbers').length === 6")
    shown.wait_text("Use bin-packing for new pods")
    shown.click("Settings")
    shown.wait("document.querySelector('.weights').open")
    shown.run("document.querySelector('.weights [type=range]').focus()")
    shown.press("ArrowRight")
    shown.press("ArrowLeft")
    assert shown.run("document.querySelector('.weights').open"), "the sliders stay while they are used"
    assert strategy(shown.console.plane) == before, "a trial changes nothing"
    shown.click("Use bin-packing for new pods")
    eventually(lambda: strategy(shown.console.plane) == "bin-packing")
    shown.wait_text("Active strategy: bin-packing")
    shown.click("Undo: back to spread")
    shown.wait_text("Active strategy: spread")
    assert strategy(shown.console.plane) in (before, None, "spread")


def test_the_strategies_accept_the_weights_of_the_sliders(shown):
    differing = shown.run("""(async () => {
      const [{ builtIn }, { simulate }] = await Promise.all([import("/model/strategies.js"), import("/model/simulation.js")]);
      const nodes = async (spec) => (await simulate(spec)).pods.map(({ node }) => node).join();
      const differing = [];
      for (const [strategy, { weights }] of Object.entries(builtIn)) {
        if (await nodes({ strategy }) !== await nodes({ strategy, config: weights })) differing.push(strategy);
      }
      return differing;
    })()""")
    assert differing == []


def replicas(shown):
    return shown.console.plane.get("/apis/apps/v1/namespaces/default/deployments/web")["spec"]["replicas"]


def test_a_deployment_is_scaled(shown):
    shown.go("workloads?open=default%2FDeployment%2Fweb")
    shown.click("Scale…")
    shown.wait("document.activeElement.name === 'replicas'")
    shown.run("document.activeElement.select()")
    shown.type("2")
    shown.press("Enter")
    shown.wait_text("2 of 2 ready")
    assert replicas(shown) == 2
    shown.click("Undo")
    eventually(lambda: replicas(shown) == 4)
    shown.wait_text("4 of 4 ready")


def edit(page, old, new):
    """Types over a part of the YAML."""
    page.run(f"""(() => {{ const area = document.querySelector("textarea"), start = area.value.indexOf({json.dumps(old)});
                 area.focus(); area.setSelectionRange(start, start + {len(old)}) }})()""")
    page.type(new)


def test_only_reviewed_edits_are_applied_and_none_is_dropped_unasked(shown):
    shown.go("object/apps/v1/deployments/default/web")
    # The summary and the events are above the editor, and move its buttons when they arrive.
    shown.wait_text("ScalingReplicaSet")
    shown.wait_text("Up-to-date", ".summary")
    shown.wait("document.querySelector('textarea').value.includes('replicas: 4')")
    edit(shown, "replicas: 4", "replicas: 2")
    shown.click("Review changes")
    shown.wait_text("+   replicas: 2", ".diff")
    edit(shown, "replicas: 2", "replicas: 3")
    shown.wait_text("Review it again", ".result")
    assert "Apply" not in shown.text(".editor")
    shown.click("Workloads")
    shown.wait_text("Discard your changes?", "dialog")
    shown.click("Cancel")
    shown.click("Review changes")
    shown.wait_text("+   replicas: 3", ".diff")
    assert replicas(shown) == 4
    shown.click("Apply")
    shown.wait_text("Applied.")
    assert replicas(shown) == 3


def test_the_reason_for_a_pending_pod_and_the_drain_that_ignores_it(shown):
    plane = shown.console.plane
    cases = {
        "gated": ({"schedulingGates": [{"name": "example.com/quota"}]}, "scheduling gates are removed: example.com/quota"),
        "foreign": ({"schedulerName": "volcano"}, "Its schedulerName is volcano"),
        "claiming": ({"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "gone"}}]}, '"gone" not found'),
    }
    for name, (spec, reason) in cases.items():
        create(plane, "/api/v1/namespaces/default/pods", {
            "metadata": {"name": name}, "spec": {"containers": [{"name": "main", "image": "web"}], **spec}})
        shown.go(f"nodes?pod=default%2F{name}")
        shown.wait_text(reason, ".side .answer")
    node = plane.get("/api/v1/namespaces/default/pods?labelSelector=app%3Dweb")["items"][0]["spec"]["nodeName"]
    shown.go(f"nodes?node={node}")
    shown.click("Drain…")
    shown.wait_text("would be rescheduled", "dialog")
    assert "no other node" not in shown.text("dialog")
    shown.click("Drain", "dialog button")
    shown.wait_text(f"from {node}.", ".note")
    shown.click("Uncordon")
    shown.wait_text("Uncordoned", ".note")
    for name in cases:
        plane.curl(f"/api/v1/namespaces/default/pods/{name}", "-X", "DELETE")


def test_an_empty_namespace_is_found_and_its_secret_is_revealed_on_request(shown):
    plane = shown.console.plane
    create(plane, "/api/v1/namespaces", {"metadata": {"name": "vault"}})
    create(plane, "/api/v1/namespaces/vault/secrets", {"metadata": {"name": "key"}, "data": {"password": "c2VjcmV0"}})
    shown.go("resources")
    shown.wait("document.querySelector('option[value=vault]')")
    shown.click("Find")
    shown.type("vault")
    shown.wait_text("namespace", ".finder li")
    shown.go("object/core/v1/secrets/vault/key")
    shown.wait_text("Opaque", ".summary")
    shown.wait_text("No events")
    assert not shown.run("document.querySelector('textarea') || document.body.innerText.includes('c2VjcmV0')")
    shown.click("Reveal")
    shown.wait("document.querySelector('textarea').value.includes('c2VjcmV0')")


def test_texts_stay_texts(shown):
    plane = shown.console.plane
    pods = eventually(lambda: plane.get("/api/v1/namespaces/default/pods?labelSelector=app%3Dweb")["items"])
    name = next(pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"])
    create(plane, "/api/v1/namespaces/default/events", {
        "metadata": {"name": "markup"}, "type": "Warning", "reason": "Markup", "message": MARKUP,
        "involvedObject": {"kind": "Pod", "namespace": "default", "name": name}})
    create(plane, "/api/v1/namespaces/default/pods", {
        "metadata": {"name": "markup"}, "spec": {"containers": [{"name": "main", "image": MARKUP}]}})
    shown.go(f"pod/default/{name}")
    shown.wait_text(MARKUP)
    shown.go("pod/default/markup?tab=logs")
    shown.wait_text(MARKUP, ".log")
    shown.go("object/apps/v1/deployments/default/web")
    shown.wait(f"document.querySelector('textarea').value.includes({json.dumps(MARKUP)})")
    shown.go("cluster")
    shown.wait_text(MARKUP, ".events")
    assert not shown.run("document.querySelector('main img, main b')")
    plane.curl("/api/v1/namespaces/default/pods/markup", "-X", "DELETE")


def test_tables_and_custom_columns_of_any_resource(shown):
    shown.go("resources/core/v1/nodes")
    shown.wait_text("node-2", "tbody")
    shown.click("Name", "thead button")
    shown.wait("document.querySelector('[aria-sort]')")
    shown.go("resources/apps/v1/deployments?labels=app%3Dnothing")
    shown.wait_text("No deployments found")


def test_log_and_terminal_on_a_real_node(shown, tmp_path):
    plane = shown.console.plane
    key, certificate = make_key_and_certificate(tmp_path, "kubelet")
    kubelet = Kubelet(key, certificate, plane.data / "pki/ca.crt")
    create(plane, "/api/v1/nodes", {"metadata": {"name": "real"}, "status": {
        "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}], "declaredFeatures": ["ExtendWebSocketsToKubelet"],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet.server_port}}}})
    create(plane, "/api/v1/namespaces/default/pods", {
        "metadata": {"name": "real"}, "spec": {"nodeName": "real", "containers": [{"name": "main", "image": "example.com/web"}]}})
    shown.go("pod/default/real?tab=logs")
    shown.wait_text("first", ".log")
    assert "second" not in shown.text(".log")
    kubelet.going_on.set()
    shown.wait_text("second", ".log")
    shown.click("Terminal")
    shown.wait("document.querySelector('.terminal').innerText.trim() === ''")
    shown.run("document.querySelector('.terminal').focus()")
    for letter in "hello":
        shown.press(letter)
    shown.wait_text("hello", ".terminal")
    shown.go("cluster")
    plane.curl("/api/v1/namespaces/default/pods/real?gracePeriodSeconds=0", "-X", "DELETE")
    plane.curl("/api/v1/nodes/real", "-X", "DELETE")
    kubelet.shutdown()


def test_a_lost_connection_is_shown_and_comes_back(page, tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1", "--listen", f"127.0.0.1:{free_ports(1)[0]}").start()
    with Console(plane.kubeconfig) as console:
        page.show(console)
        page.wait("document.querySelector('.gauge')")
        plane.kill()
        page.wait_text("may be out of date", "#banner")
        plane.start()
        page.wait("!document.querySelector('#banner').innerText.includes('out of date')")


def test_without_rights_without_nodes_and_without_changes(page, tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "0").start()
    eventually(lambda: is_populated(plane, "kube-system"))
    with Console(plane.kubeconfig, "--read-only") as console:
        assert answer(console, "/cluster/api/v1/namespaces/default", "DELETE")[0] == 403
        page.show(console)
        page.wait_text("This cluster has no nodes yet")
        page.go("workloads")
        page.wait_text("No workloads yet")
    text = plane.curl("/api/v1/namespaces/kube-system/configmaps/kube-root-ca.crt")[1]
    config = {"apiVersion": "v1", "kind": "Config", "current-context": "nobody",
              "clusters": [{"name": "here", "cluster": {"server": plane.url, "certificate-authority": "ca.crt"}}],
              "users": [{"name": "nobody", "user": {"token": "nobody-token"}}],
              "contexts": [{"name": "nobody", "context": {"cluster": "here", "user": "nobody"}}]}
    (tmp_path / "ca.crt").write_text(json.loads(text)["data"]["ca.crt"])
    (tmp_path / "nobody.kubeconfig").write_text(json.dumps(config))
    with Console(str(tmp_path / "nobody.kubeconfig")) as console:
        page.show(console)
        page.wait_text('cannot list resource "pods"', "#main")
        assert page.text("#header nav").split() == ["Workloads", "Resources", "Cluster"]
        create(plane, "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        create(plane, "/apis/apps/v1/namespaces/shop/deployments", deployment("web", 2))
        create(plane, "/apis/rbac.authorization.k8s.io/v1/namespaces/shop/rolebindings", {
            "metadata": {"name": "visitors"}, "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
            "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "visitors"}]})
        page.run("document.querySelector('#banner input').select()")
        page.type("shop")
        page.click("Switch")
        page.wait_text("1 of 1 workload needs attention")
        page.click("web", ".row")
        page.wait_text("YAML and events")
        page.click("web-", ".tree a")
        page.wait_text("no nodes", ".answer")
        page.wait_text("Logs", ".tabs")
        assert not {"Terminal", "Delete…"} & set(page.text("#main").split()), "the role view permits neither"
        page.go("strategies")
        page.wait_text("is forbidden", "#main")
    plane.stop()


def test_five_thousand_nodes_move_smoothly(shown):
    """The model and the picture alone: to fill a cluster of this size takes minutes."""
    shown.go("cluster")
    before = shown.clocks()
    result = shown.run("""(async () => {
      const [{ Cluster }, { Picture }, { grouped }] = await Promise.all(
        ["/model/cluster.js", "/picture/picture.js", "/picture/grid.js"].map((file) => import(file)));
      const { podOf } = await import("/model/pod.js");
      const start = performance.now();
      const cluster = new Cluster();
      for (let node = 0; node < 5000; node += 1) {
        cluster.putNode({ metadata: { name: `node-${node}`, labels: { "topology.kubernetes.io/zone": `zone-${node % 3}` } },
          spec: {}, status: { allocatable: { cpu: "16", memory: "64Gi" }, conditions: [{ type: "Ready", status: "True" }] } });
        for (let pod = 0; pod < 10; pod += 1) cluster.putPod(podOf({ metadata: { namespace: `team-${pod}`, name: `pod-${node}-${pod}` },
          spec: { nodeName: `node-${node}`, containers: [{ resources: { requests: { cpu: `${100 * (pod + 1)}m`, memory: "1Gi" } } }] },
          status: { phase: "Running" } }));
      }
      const picture = new Picture("test", { onNode() {}, onPod() {}, tip: () => [] });
      picture.element.style.height = "600px";
      document.querySelector("#main").prepend(picture.element);
      picture.show(grouped(cluster.knownNodes, "topology.kubernetes.io/zone"), { resource: "cpu", colorOf: () => "#4a7bd0" });
      picture.arrange();
      const first = performance.now() - start;
      const times = [];
      for (const zoom of [1, 3]) {
        if (zoom > 1) picture.zoom(zoom);
        for (let step = 0; step < 10; step += 1) {
          picture.element.scrollTop = step * 30;
          const before = performance.now();
          picture.paint();
          times.push(performance.now() - before);
        }
      }
      picture.close();
      picture.element.remove();
      return { first, frame: times.sort((a, b) => a - b)[10], boxes: picture.grid.boxes.length };
    })()""")
    cpu, wall = (end - start for start, end in zip(before, shown.clocks()))
    print(result, cpu, wall)
    assert result["boxes"] == 5000
    # Waiting for a core does not count. A slow machine takes several times as long as the goals, 3 s and 33 ms.
    assert 0 < result["first"] * cpu / wall < 15_000 and result["frame"] * cpu / wall < 300
