import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

async function open(name) {
  const page = openPage();
  const received = [];
  const ends = [];
  const stream = await page.import("lib/stream.js");
  const close = stream[name]("/log?follow=true", (data) => received.push(data), (error) => ends.push(error));
  return { socket: page.takeSocket(), received, ends, close };
}

test("the key is sent as a subprotocol, not in the URL", async () => {
  const { socket } = await open("openStream");
  assert.equal(socket.url.href, "ws://console.test:8001/cluster/log?follow=true");
  assert.deepEqual(socket.protocols, ["martlet", "martlet.key.secret"]);
});

test("a character may be split between messages", async () => {
  const { socket, received } = await open("openStream");
  socket.deliver([0x61, 0xe2, 0x82]);
  socket.deliver([0xac]);
  assert.deepEqual(received, ["a", "€"]);
});

test("only a normal close ends without an error", async () => {
  const normal = await open("openStream");
  await normal.socket.end(1000);
  assert.deepEqual(normal.ends, [null]);
  const broken = await open("openStream");
  await broken.socket.end(1006);
  assert.deepEqual(broken.ends.map((error) => error.isLost), [true]);
});

test("a text message is the Status of a rejected stream", async () => {
  const { socket, received, ends } = await open("openStream");
  await socket.rejectWith(403, "forbidden");
  assert.deepEqual(received, []);
  assert.deepEqual(ends.map(({ code, message }) => [code, message]), [[403, "forbidden"]]);
});

test("no callback runs after the caller closes the stream", async () => {
  const { socket, received, ends, close } = await open("openStream");
  close();
  socket.deliver("late");
  await socket.end();
  assert.deepEqual([socket.isClosed, received, ends], [true, [], []]);
});

test("openLines reports the acceptance, then whole lines only", async () => {
  const { socket, received } = await open("openLines");
  for (const text of ["", "on", "e\ntwo\nthr", "ee\n"]) socket.deliver(text);
  assert.deepEqual(received, [[], ["one", "two"], ["three"]]);
});
