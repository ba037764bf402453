"""A headless Chromium that a test drives, over the pipe of its debugging protocol. Needs Python's own library only."""
import base64
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

from waiting import PATIENCE_SECONDS

#: It asks no other computer for anything.
FLAGS = ["--headless=new", "--remote-debugging-pipe", "--no-first-run", "--disable-gpu", "--disable-extensions",
         "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-default-apps",
         "--disable-domain-reliability", "--no-pings", "--hide-scrollbars",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
KEYS = {"Enter": (13, "\r"), "Escape": (27, ""), "Tab": (9, ""), "ArrowUp": (38, ""), "ArrowDown": (40, ""),
        "ArrowLeft": (37, ""), "ArrowRight": (39, ""), "End": (35, ""), "Home": (36, "")}


def program():
    """Chromium, or None."""
    return shutil.which("chromium") or shutil.which("chromium-browser")


def high(file):
    """The same open file with a number from 10 on."""
    number = fcntl.fcntl(file, fcntl.F_DUPFD_CLOEXEC, 10)
    os.close(file)
    return number


class Browser:
    """One page of a browser of its own."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="martlet-browser-", ignore_cleanup_errors=True)
        there, self.output = os.pipe()
        self.input, back = os.pipe()
        # Chromium reads from file 3 and writes to file 4, which may be in use here.
        there, back = (high(file) for file in (there, back))
        command = ["bash", "-c", f'exec "$@" 3<&{there} 4>&{back}', "sh", program(), *FLAGS,
                   f"--user-data-dir={self.folder.name}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        self.process = subprocess.Popen(command, pass_fds=(there, back), stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL, env={**os.environ, "HOME": self.folder.name})
        os.close(there)
        os.close(back)
        self.waiting, self.count, self.session = b"", 0, None
        #: Errors and warnings of the page, such as what its policy forbids.
        self.messages = []
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        self.resize(1280, 800)

    def close(self):
        self.process.terminate()
        self.process.wait(PATIENCE_SECONDS)
        os.close(self.output)
        os.close(self.input)
        self.folder.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    # The protocol

    def call(self, method, **parameters):
        self.count += 1
        message = {"id": self.count, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.output, json.dumps(message).encode() + b"\0")
        while True:
            answer = self.receive(PATIENCE_SECONDS)
            if answer.get("id") == self.count:
                assert "error" not in answer, answer["error"]
                return answer["result"]

    def receive(self, seconds):
        while b"\0" not in self.waiting:
            assert select.select([self.input], [], [], seconds)[0], "the browser says nothing"
            more = os.read(self.input, 1 << 20)
            assert more, "the browser has ended"
            self.waiting += more
        text, self.waiting = self.waiting.split(b"\0", 1)
        message = json.loads(text)
        if message.get("method") == "Runtime.exceptionThrown":
            details = message["params"]["exceptionDetails"]
            self.messages.append(details.get("exception", {}).get("description", details["text"]))
        entry = message["params"]["entry"] if message.get("method") == "Log.entryAdded" else {}
        # The page itself shows requests that failed.
        if entry.get("level") == "error" and entry["source"] != "network":
            self.messages.append(entry["text"])
        return message

    # The page

    def open(self, address):
        self.call("Page.navigate", url=address)

    def resize(self, width, height, scale=1):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale,
                  mobile=False)

    def scheme(self, name):
        """Shows the page as on a light or dark desktop."""
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": name}])

    def run(self, script):
        """The value of an expression, which may be a promise."""
        result = self.call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in result, result["exceptionDetails"]
        return result["result"].get("value")

    def clocks(self):
        """The CPU time of the page's thread and the wall time, in seconds."""
        self.call("Performance.enable")
        metrics = {one["name"]: one["value"] for one in self.call("Performance.getMetrics")["metrics"]}
        return metrics["ThreadTime"], metrics["Timestamp"]

    def text(self, selector="body"):
        """The text that people see."""
        return self.run(f"document.querySelector({json.dumps(selector)})?.innerText ?? ''")

    def wait(self, condition, seconds=PATIENCE_SECONDS):
        """Waits until an expression is true, and returns its value."""
        end = time.monotonic() + seconds
        while True:
            value = self.run("(() => { try { const value = (" + condition + ");"
                             " return value instanceof Node ? true : value } catch { return null } })()")
            if value:
                return value
            assert time.monotonic() < end, f"never true: {condition}\n{self.text()[:2000]}\n{self.messages}"
            time.sleep(0.05)

    def wait_text(self, text, selector="body", seconds=PATIENCE_SECONDS):
        return self.wait(f"document.querySelector({json.dumps(selector)}).innerText.includes({json.dumps(text)})", seconds)

    def click(self, text, selector="button, a, [role=option], summary, label, th"):
        """Clicks the element with this text or label, where a user would.

        The page may move or replace it meanwhile. Such a click is kept from the page, and aimed again.
        """
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            self.click_at(*self.wait(f"""(() => {{
              const wanted = {json.dumps(text)};
              const all = [...document.querySelectorAll({json.dumps(selector)})].filter((one) => one.checkVisibility());
              const found =
                all.find((one) => one.innerText.trim() === wanted || one.getAttribute("aria-label") === wanted)
                ?? all.find((one) => one.innerText.includes(wanted));
              if (!found || found.disabled) return null;
              found.scrollIntoView({{block: "nearest", inline: "nearest"}});
              window.aiming?.abort();
              window.aiming = new AbortController();
              addEventListener("click", (event) => {{
                if (found.contains(event.target)) return window.aiming.abort();
                event.preventDefault();
                event.stopImmediatePropagation();
              }}, {{capture: true, signal: window.aiming.signal}});
              const frame = found.getBoundingClientRect();
              return [frame.x + frame.width / 2, frame.y + frame.height / 2];
            }})()"""))
            if self.run("window.aiming?.signal.aborted ?? true"):
                return
            assert time.monotonic() < end, f"no click reached {text!r}\n{self.text()[:2000]}"

    def click_at(self, x, y):
        for kind in ("mouseMoved", "mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left" if kind != "mouseMoved" else "none",
                      clickCount=1)

    def press(self, key):
        code, text = KEYS[key] if key in KEYS else (ord(key.upper()), key)
        parts = {"key": key, "windowsVirtualKeyCode": code, "code": key if len(key) > 1 else ""}
        self.call("Input.dispatchKeyEvent", type="keyDown", text=text, **parts)
        self.call("Input.dispatchKeyEvent", type="keyUp", **parts)

    def type(self, text):
        self.call("Input.insertText", text=text)

    def picture(self, path):
        """Saves what is visible, as PNG or, in a fraction of the size, WebP."""
        format = {"format": "webp", "quality": 85} if str(path).endswith(".webp") else {"format": "png"}
        data = self.call("Page.captureScreenshot", **format)["data"]
        with open(path, "wb") as file:
            file.write(base64.b64decode(data))
