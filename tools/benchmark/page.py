"""How the console's page copes with a large cluster, in a headless Chromium without a GPU. tools/bench calls this."""
import argparse
import json
import os
import sys
import time

import scale
from server import Server

#: Whether the middle of the picture has something painted.
IS_PAINTED = """(() => {
  const canvas = document.querySelector(".picture canvas");
  return canvas.getContext("2d").getImageData(0, canvas.height / 4, canvas.width, 20).data.some(Boolean);
})()"""
HAS_ALL_PODS = "document.querySelector('.legend .key') && !document.querySelector('.waiting').innerText.includes('read')"
#: Frames a second while `step` changes the view at each frame, for three seconds.
FRAMES = """new Promise((done) => {
  const picture = document.querySelector(".picture");
  const [began, step] = [performance.now(), (frame) => { %s }];
  const next = (frame) => requestAnimationFrame(() => {
    step(frame);
    if (performance.now() - began < 3000) next(frame + 1);
    else done(frame * 1000 / (performance.now() - began));
  });
  next(0);
})"""
SCROLL = "picture.scrollTop = frame * 20 % (picture.scrollHeight - picture.clientHeight)"
ZOOM = "picture.dispatchEvent(new WheelEvent('wheel', { ctrlKey: true, deltaY: frame % 20 < 10 ? -1 : 1 }))"
POINT = """const { x, y } = picture.getBoundingClientRect();
  picture.dispatchEvent(new PointerEvent("pointermove", { clientX: x + 20 + frame * 7 % 900, clientY: y + 100 }))"""


def main():
    asked = argparse.ArgumentParser()
    asked.add_argument("--martlet", required=True)
    asked.add_argument("--work", required=True)
    asked.add_argument("--nodes", type=int, default=5_000)
    asked.add_argument("--pods", type=int, default=50_000)
    asked.add_argument("--json", action="store_true")
    asked = asked.parse_args()
    os.environ["MARTLET_BIN"] = os.path.dirname(asked.martlet)
    sys.path.append(os.path.join(os.path.dirname(__file__), "../../Tests/EndToEnd"))
    from console import Console, Page

    with Server(asked.martlet, asked.work, False, ["--simulated-nodes", str(asked.nodes)]) as server:
        scale.wait_for_nodes(server, asked.nodes)
        scale.deploy(server, asked.pods)
        figures = {"server_memory_mb": server.memory_mb}
        with Console(os.path.join(asked.work, "data/admin.kubeconfig")) as console, Page() as page:
            figures |= opening(server, console, page) | moving(page) | changing(server, page, asked.pods // 100)
    figures = {name: round(figure, 2) for name, figure in figures.items()}
    if asked.json:
        print(json.dumps(figures))
    else:
        for name, figure in figures.items():
            print(f"{name.replace('_', ' '):32} {figure:>10,}")


def opening(server, console, page):
    before, began = server.cpu_s, time.monotonic()
    page.show(console).wait(IS_PAINTED)
    first = time.monotonic() - began
    page.wait(HAS_ALL_PODS, 120)
    return {"first_picture_seconds": first, "all_pods_seconds": time.monotonic() - began,
            "server_cpu_seconds": server.cpu_s - before}


def moving(page):
    figures = {"frames_per_s_pointing": page.run(FRAMES % POINT), "frames_per_s_zooming": page.run(FRAMES % ZOOM)}
    for _ in range(5):
        page.click("Larger")
    figures["frames_per_s_scrolling"] = page.run(FRAMES % SCROLL)
    page.click("Fit")
    return figures


def changing(server, page, replicas):
    """The page's memory before and after the pods of five Deployments were replaced by others, twice."""
    def pod_count():
        return server.expect("GET", "/api/v1/pods?limit=1")["metadata"].get("remainingItemCount", 0) + 1

    figures, expected = {"page_memory_mb": memory_mb(page)}, pod_count()
    for round_ in (1, 2):
        for count, step in ((0, -replicas), (replicas, replicas)):
            for number in range(5):
                server.expect("PATCH", f"{scale.DEPLOYMENTS}/load-{number}", {"spec": {"replicas": count}},
                              "application/merge-patch+json")
                expected += step
            scale.wait(lambda: pod_count() == expected)
        time.sleep(3)  # The last pods start, and the page learns of them.
        figures[f"page_memory_mb_after_{round_}"] = memory_mb(page)
    return figures


def memory_mb(page):
    page.call("HeapProfiler.collectGarbage")
    return page.call("Runtime.getHeapUsage")["usedSize"] / 1e6


if __name__ == "__main__":
    main()
