// A command in a container, over Kubernetes' protocol v5.channel.k8s.io: the first byte of each message is its channel.
import { failure } from "../lib/api.js";
import { h, render } from "../lib/dom.js";
import { key } from "../lib/key.js";
import { Screen, textOfKey } from "../lib/terminal.js";
import { failed } from "./parts.js";

const channels = { input: 0, output: 1, error: 2, status: 3, size: 4 };
const protocols = ["v5.channel.k8s.io", "v4.channel.k8s.io"];
const shell = ["sh", "-c", "TERM=xterm-256color; export TERM; [ -x /bin/bash ] && exec bash || exec sh"];

export class Terminal {
  constructor(path, container) {
    this.screen = new Screen(80, 24);
    this.view = h(
      "pre.terminal",
      {
        tabindex: "0",
        role: "textbox",
        "aria-label": "Terminal. Control+Shift+E leaves it.",
        onkeydown: (event) => this.#key(event),
      },
    );
    this.view.addEventListener("paste", (event) => {
      event.preventDefault();
      this.#send(event.clipboardData.getData("text").replaceAll("\n", "\r"));
    });
    this.note = h("div");
    this.element = h("div.terminal-frame", { "data-own": "true" }, this.note, this.view);
    const url = new URL(`/cluster${path}/exec`, location.href);
    url.protocol = "ws:";
    url.search = new URLSearchParams([
      ["container", container],
      ["stdin", "true"],
      ["stdout", "true"],
      ["tty", "true"],
      ...shell.map((word) => ["command", word])
    ]);
    this.socket = new WebSocket(url, [...protocols, `martlet.key.${key}`]);
    this.socket.binaryType = "arraybuffer";
    /** What is typed before the shell is there. */
    this.early = [];
    this.socket.onopen = () => {
      this.#measure();
      for (const message of this.early.splice(0)) this.socket.send(message);
    };
    this.socket.onmessage = ({ data }) => this.#receive(data);
    this.socket.onclose = () => { if (!this.note.childNodes.length) render(
      this.note,
      h("p.hint", {}, "The shell has exited."),
    ); };
    this.decoder = new TextDecoder();
    this.observer = new ResizeObserver(() => this.#measure());
    this.observer.observe(this.view);
  }

  close() {
    this.observer.disconnect();
    this.socket.onclose = null;
    this.socket.close();
  }

  #receive(data) {
    if (typeof data === "string") return render(this.note, failed(failure(500, data)));
    const bytes = new Uint8Array(data);
    const text = this.decoder.decode(bytes.subarray(1), { stream: true });
    if (bytes[0] === channels.status) {
      const status = JSON.parse(text || "{}");
      if (status.status === "Failure") render(this.note, h("p.hint", {}, status.message));
      return undefined;
    }
    if (bytes[0] !== channels.output && bytes[0] !== channels.error) return undefined;
    this.screen.write(text);
    return this.#draw();
  }

  #draw() {
    this.due ??= requestAnimationFrame(() => {
      this.due = null;
      const isAtEnd = this.view.scrollTop + this.view.clientHeight > this.view.scrollHeight - 30;
      render(this.view, this.screen.runs().map((runs) => h("div", {}, runs.map(({ text, style, isCursor }) => h("span", {
        class: [isCursor && "cursor", style.bold && "bold", style.underline && "underline"].filter(Boolean).join(" "),
        style: style.inverse ? { color: style.background ?? "#14171c", background: style.color ?? "#e6e9ee" }
          : { ...(style.color && { color: style.color }), ...(style.background && { background: style.background }) },
      }, text)))));
      if (isAtEnd) this.view.scrollTop = this.view.scrollHeight;
    });
  }

  #send(text, channel = channels.input) {
    const bytes = new TextEncoder().encode(text);
    const message = new Uint8Array(bytes.length + 1);
    message[0] = channel;
    message.set(bytes, 1);
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(message);
    else if (this.socket.readyState === WebSocket.CONNECTING) this.early.push(message);
  }

  #key(event) {
    if (event.key === "E" && event.ctrlKey && event.shiftKey) {
      event.preventDefault();
      this.element.closest("main").querySelector("[role=tab][aria-selected=true]").focus();
      return;
    }
    const text = textOfKey(event);
    if (text === null) return;
    event.preventDefault();
    this.#send(text);
  }

  /** Tells the program how many letters fit. */
  #measure() {
    const letter = h("span", {}, "MMMMMMMMMM");
    this.view.append(letter);
    const { width, height } = letter.getBoundingClientRect();
    letter.remove();
    if (!width) return;
    const columns = Math.max(20, Math.floor((this.view.clientWidth - 24) / (width / 10)));
    const rows = Math.max(5, Math.floor((this.view.clientHeight - 20) / height));
    this.screen.resize(columns, rows);
    this.#send(JSON.stringify({ Width: columns, Height: rows }), channels.size);
    this.#draw();
  }
}
