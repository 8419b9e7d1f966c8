// Gives a demo its own temporary folder, and finds what the demo leaves there.

import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { expect } from "./expect.mjs";

/** Timeout for the start of a demo or a round of bidding, with room for a busy machine. */
export const SLOW = { timeout: 180_000 };

/** Returns an empty folder for `TMPDIR`, which is deleted after the test `t`. */
export function temporaryFolder(t) {
  const folder = mkdtempSync(join(tmpdir(), "covey-panel-"));
  t.after(() =>
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 }),
  );
  return folder;
}

/** Returns `read()`, or "" if its process has ended or belongs to another user. */
function tryRead(read) {
  try {
    return read();
  } catch {
    return "";
  }
}

/** Returns the ids of the processes of the demo in `folder`. */
export function processesOf(folder) {
  const has = (pid, file, text) =>
    tryRead(() => readFileSync(`/proc/${pid}/${file}`, "utf8")).includes(text);
  return readdirSync("/proc").filter(
    (pid) => has(pid, "cmdline", "\0demo\0") && has(pid, "environ", folder),
  );
}

/** Returns the local addresses, as in `/proc/net`, of the demo's sockets that are not on loopback. */
export function exposedSocketsOf(folder) {
  const descriptors = processesOf(folder).flatMap((pid) =>
    [...tryRead(() => readdirSync(`/proc/${pid}/fd`))].map((fd) =>
      tryRead(() => readlinkSync(`/proc/${pid}/fd/${fd}`)),
    ),
  );
  return ["tcp", "tcp6", "udp", "udp6"]
    .flatMap((table) =>
      tryRead(() => readFileSync(`/proc/net/${table}`, "utf8")).split("\n"),
    )
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => descriptors.includes(`socket:[${fields[9]}]`))
    .map((fields) => fields[1])
    .filter((address) => !/^(0100007F|0{24}01000000):/.test(address));
}

/** Waits until `folder` is empty, and no process of its demo runs. */
export function expectNothingLeft(folder) {
  return expect
    .poll(() => [...readdirSync(folder), ...processesOf(folder)])
    .toEqual([]);
}
