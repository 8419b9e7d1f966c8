// Writes and reads the files in `recordings/`.

import { readFileSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";

import { nodeId } from "./generate.mjs";

const YEAR_MS = 365 * 86_400_000;
/** Number of recorded events. They fill the page Activity. */
const MAX_EVENTS = 30;
/** Settings that tests look for. Of the others, one of each kind is recorded. */
const TESTED_SETTINGS = ["alerts.cpu", "locks.lease", "log.level"];

const urlOf = (name) => new URL(`../recordings/${name}.json`, import.meta.url);

/**
 * Records `topics` and `reads` of the first node. A read is the name of a command, or a command
 * with its arguments. The recording `base` supplies all other topics and commands.
 */
export async function writeRecording(name, cluster, contents) {
  const { base, topics, reads = [] } = contents;
  const [node] = cluster.nodes;
  const recording = { at: Date.now(), base, topics: {}, replies: [] };
  for (const entry of topics) {
    const [topic, params] = [entry].flat();
    const rows = await node.snapshot(topic, params);
    recording.topics[topic] = shorten(topic, rows);
  }
  for (const entry of reads) {
    const [command, args = {}] = [entry].flat();
    const reply = shorten(command, await node.call(command, args));
    recording.replies.push({ command, args, reply });
  }
  writeFileSync(urlOf(name), anonymize(serialize(recording), cluster));
}

/** Reads a recording and its bases, and moves their times to the present. */
export function readRecording(name) {
  const text = readFileSync(urlOf(name), "utf8");
  const { at, base } = JSON.parse(text);
  const shiftMs = Date.now() - at;
  const { topics, replies } = JSON.parse(text, (_, value) => {
    // Times are milliseconds since 1970, or microseconds in traces.
    const unit = [1, 1_000].find(
      (unit) =>
        typeof value === "number" && Math.abs(value / unit - at) < YEAR_MS,
    );
    return unit === undefined ? value : value + shiftMs * unit;
  });
  if (base === undefined) return { topics, replies };
  const baseRecording = readRecording(base);
  const commands = new Set(replies.map(({ command }) => command));
  return {
    topics: { ...baseRecording.topics, ...topics },
    replies: [
      ...replies,
      ...baseRecording.replies.filter(({ command }) => !commands.has(command)),
    ],
  };
}

/** Drops rows that add size and show nothing new, and sorts nodes by name. */
function shorten(source, value) {
  const byName = (a, b) => a.name.localeCompare(b.name);
  if (source === "events") return value.slice(-MAX_EVENTS);
  if (source === "nodes") return value.toSorted(byName);
  if (source !== "setting.list") return value;
  const settings = value.settings.filter(
    (setting, index, all) =>
      TESTED_SETTINGS.includes(setting.key) ||
      all.findIndex(({ kind }) => kind.kind === setting.kind.kind) === index,
  );
  return { ...value, settings };
}

/** Serializes a recording with one row or reply on each line. */
function serialize({ at, base, topics, replies }) {
  const toLines = (rows) =>
    rows.map((row) => `\n${JSON.stringify(row)}`).join();
  const head = JSON.stringify({ at, base }).slice(0, -1);
  const rows = Object.entries(topics).map(
    ([topic, rows]) => `\n"${topic}":[${toLines(rows)}]`,
  );
  return `${head},"topics":{${rows.join()}},\n"replies":[${toLines(replies)}]}\n`;
}

/** Replaces the ids of nodes, and the paths, name and addresses of this machine. */
function anonymize(text, { nodes, home }) {
  return nodes
    .reduce((text, { id }, index) => text.replaceAll(id, nodeId(index)), text)
    .replaceAll(home, "/home/ada/covey")
    .replaceAll(`"host":"${hostname()}"`, '"host":"ada-laptop"')
    .replaceAll(/\b(?!127\.|224\.)\d{1,3}(\.\d{1,3}){3}\b/g, "192.0.2.1")
    .replaceAll(/(?<= has )[0-9a-f]{4}:[0-9a-f:]+/g, "2001:db8::1")
    .replaceAll(/\b([0-9a-f]{2}:){5}[0-9a-f]{2}\b/g, "00:00:5e:00:53:01");
}
