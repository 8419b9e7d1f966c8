// Client that sends all requests over one HTTP/2 connection. Arguments: address of the gateway, check.
//
// The agent `echo` is `grpc.mjs`, and `photos` is `site.py`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const [address, check] = process.argv.slice(2);
const session = connect(`http://${address}`, { maxSessionMemory: 100 });
const GRPC = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

async function request(host, headers = {}, body = undefined) {
  const stream = session.request({ ":authority": host, ...headers }, { endStream: !body });
  if (body) stream.end(body);
  const [head] = await once(stream, "response");
  return { status: head[":status"], head, body: await text(stream) };
}

/** Begins a call, and returns it with the node of the server. */
async function call(signal = undefined) {
  const headers = { ":authority": "echo.localhost", ":path": "/echo", ...GRPC };
  const stream = session.request(headers, { signal }).on("error", () => {});
  const [node] = await once(stream.setEncoding("utf8"), "data");
  return { stream, node };
}

async function calls() {
  const { stream } = await call();
  for (const message of ["one", "two"]) {
    stream.write(message);
    assert.deepEqual(await once(stream, "data"), [message], "both directions stream");
  }
  const [trailers] = await once(stream.end(), "trailers");
  assert.equal(trailers["grpc-status"], "0");

  const cancelled = async () => {
    const { head } = await request("echo.localhost", { ":path": "/cancelled", ...GRPC });
    return Number(head["grpc-message"]);
  };
  const before = await cancelled();
  const leaving = new AbortController();
  await call(leaving.signal);
  leaving.abort();
  while ((await cancelled()) === before) await sleep(10);

  const file = Buffer.alloc(1 << 20);
  for (let stalled = 0; stalled < 8; stalled++) {
    const headers = { ":authority": "echo.localhost", ":path": "/unread", ...GRPC };
    session.request(headers).end(file);
  }
  const beside = await request("echo.localhost", { ":path": "/echo", ...GRPC }, file);
  assert.ok(beside.body.length > file.length, "calls without a reader stop no other");
}

async function pages() {
  assert.equal((await request("photos.localhost")).status, 200);
  const file = Buffer.alloc(4 << 20);
  const post = { ":method": "POST", "content-length": file.length };
  assert.equal((await request("photos.localhost", post, file)).body, String(file.length));
  assert.equal((await request("photos.localhost", { ":method": "POST" })).body, "0");
  assert.equal((await request("videos.localhost")).status, 404);
  const head = await request("videos.localhost", { ":method": "HEAD" });
  assert.deepEqual([head.status, head.body], [404, ""]);
  assert.equal((await request("photos.localhost", { origin: "http://example.org" })).status, 403);
  assert.equal((await request("example.org", { host: "localhost" })).status, 403);
}

/** An upload without a length that the client resets must not reach the agent as a whole file. */
async function uploads() {
  const state = async () => (await request("photos.localhost", { ":path": "/upload" })).body;
  for (const outcome of ["complete", "aborted"]) {
    const leaving = new AbortController();
    const headers = { ":authority": "photos.localhost", ":method": "PUT" };
    const stream = session.request(headers, { signal: leaving.signal }).on("error", () => {});
    stream.resume().write("half");
    while ((await state()) !== "open") await sleep(10);

    if (outcome === "complete") stream.end();
    else leaving.abort();

    while ((await state()) === "open") await sleep(10);
    assert.equal(await state(), outcome);
  }
}

/** Prints a line once a call is open; the test then cuts the cable of the server. */
async function loss() {
  const { stream, node } = await call();
  console.log("open");
  await new Promise((closed) => stream.on("close", closed));
  assert.notEqual(stream.rstCode, constants.NGHTTP2_NO_ERROR);
  assert.notEqual((await call()).node, node);
}

async function stranger() {
  assert.equal((await request("photos.local")).status, 200);
  assert.equal((await request("echo.localhost")).status, 404);
  assert.equal(session.remoteSettings.maxConcurrentStreams, 1);
}

setTimeout(() => assert.fail(`${check} did not end`), 60_000);
await { calls, pages, uploads, loss, stranger }[check]();
process.exit();
