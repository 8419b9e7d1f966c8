// Compares the fields in the recordings with those of a real node, to notice stale recordings.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { readRecording } from "./replay/recording.mjs";
import { Cluster } from "./support/cluster.mjs";
import {
  issueCredits,
  NAMES,
  openAuction,
  seedCoordination,
  startAgents,
  startVote,
  waitForLeader,
} from "./support/seed.mjs";

const BINDINGS = new URL("../../ui/src/lib/ipc/bindings.ts", import.meta.url);

test("recordings have the fields of a real node, or need `npm run record`", async (t) => {
  const cluster = new Cluster();
  t.after(() => cluster.end());
  const node = await cluster.start(NAMES[0]);
  await waitForLeader(node);
  await startAgents(node, ["planner-3", "clerk-1", "clerk-2", "scout"]);
  await seedCoordination(node);
  await issueCredits(node, node);
  await openAuction(node, "english", "a vase");
  await startVote(node, "deploy 2.4", 60_000);
  await node.call("agent.call", { name: "planner-3", method: "greet" });

  const { topics, replies } = readRecording("three");
  const recordedFields = new Map();
  const realFields = new Map();
  for (const [topic, rows] of Object.entries(topics)) {
    collectFields(rows, topic, recordedFields);
    collectFields(await node.snapshot(topic), topic, realFields);
  }
  for (const { command, args, reply } of replies) {
    // Other arguments name things that only the recorded cluster had.
    if (Object.values(args).some((value) => value !== "planner-3")) continue;
    collectFields(reply, command, recordedFields);
    collectFields(await node.call(command, args), command, realFields);
  }

  const optionalFields = readOptionalFields();
  const differences = [...realFields].flatMap(([path, realNames]) => {
    const recordedNames = recordedFields.get(path) ?? realNames;
    return [...new Set([...realNames, ...recordedNames])]
      .filter((field) => realNames.has(field) !== recordedNames.has(field))
      .filter((field) => !optionalFields.has(field))
      .map((field) => `${path}.${field}`);
  });
  assert.deepEqual(differences, []);
});

/** Adds the field names of each object in `value` to `fields`, by the path of the object. */
function collectFields(value, parentPath, fields) {
  if (typeof value !== "object" || value === null) return;
  if (Array.isArray(value)) {
    for (const item of value) collectFields(item, parentPath, fields);
    return;
  }
  // Variants of an enum differ in their fields. A variant has a tag, or only one field.
  const names = Object.keys(value);
  const tag = [value.kind, value.phase].find((tag) => typeof tag === "string");
  const path = tag === undefined ? parentPath : `${parentPath}(${tag})`;
  if (names.length > 1)
    fields.set(path, new Set([...(fields.get(path) ?? []), ...names]));
  for (const name of names)
    collectFields(value[name], `${path}.${name}`, fields);
}

/** Returns the names of the fields that a node may omit from a reply. */
function readOptionalFields() {
  const bindings = readFileSync(BINDINGS, "utf8");
  const capture = (text, pattern) =>
    [...text.matchAll(pattern)].map(([, name]) => name);
  const argumentTypes = capture(bindings, /\bargs: (\w+)/g);
  const replyTypes = bindings
    .split("export type ")
    .filter((type) => !argumentTypes.includes(type.split(" ", 1)[0]));
  return new Set(capture(replyTypes.join(), /(\w+)\?:/g));
}
