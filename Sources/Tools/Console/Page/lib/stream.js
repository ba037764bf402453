// Streams of the cluster: watches and logs. Each is a WebSocket, because a browser opens only six other connections to a
// host, for all of its tabs.
import { failure } from "./api.js";
import { key } from "./key.js";

/** Opens a stream. Calls `onText` with "" when the cluster has accepted it, then with each piece of text, and `onEnd` once,
 * with an error or null.
 *
 * @returns a function that closes it, after which nothing is called. */
export function openStream(path, onText, onEnd) {
  const url = new URL("/cluster" + path, location.href);
  url.protocol = "ws:";
  const socket = new WebSocket(url, ["martlet", `martlet.key.${key}`]);
  const decoder = new TextDecoder();
  let error = null;
  socket.binaryType = "arraybuffer";
  socket.onmessage = ({ data }) => {
    // An error is the only message in text.
    if (typeof data === "string") error = failure(500, data);
    else onText(decoder.decode(data, { stream: true }));
  };
  socket.onclose = ({ code }) => onEnd(error ?? (code === 1000 ? null : failure(
    0,
    "The connection to martlet console was lost.",
  )));
  return () => {
    socket.onmessage = socket.onclose = null;
    socket.close();
  };
}

/** Like `openStream`, with whole lines; with none when the cluster has accepted the stream. */
export function openLines(path, onLines, onEnd) {
  let rest = "";
  return openStream(path, (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop();
    if (lines.length || !text) onLines(lines);
  }, onEnd);
}
