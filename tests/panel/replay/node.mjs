// Replays a recording as a node. It has no behaviour, so a test states each change and each fault.

import { isDeepStrictEqual } from "node:util";

import { readRecording } from "./recording.mjs";

const NO_CALLS = { edges: [], agents: [], computers: [], unlisted_calls: 0 };

export class ReplayNode {
  /** These functions are called after each change of a topic. */
  listeners = new Set();
  /** These commands had neither a recorded reply nor a stub. */
  unanswered = new Set();
  #topics;
  #replies;
  #stubs = new Map();
  #calls = [];

  /** Loads `recordings/NAME.json`, with its times moved to the present. */
  constructor(name) {
    const { topics, replies } = readRecording(name);
    this.#topics = topics;
    this.#replies = replies;
  }

  /** Returns the rows of a topic. */
  rows(topic) {
    return this.#topics[topic] ?? [];
  }

  /** Returns one row. The topics `status` and `pairing` have only one, whose id is the topic. */
  row(topic, id = topic) {
    return this.rows(topic).find((row) => row.id === id);
  }

  /** Replaces the rows of a topic. */
  setRows(topic, rows) {
    this.#topics[topic] = rows;
    for (const listener of this.listeners) listener();
  }

  /** Changes fields of one row. */
  patch(topic, id, fields) {
    const applyPatch = (row) => (row.id === id ? { ...row, ...fields } : row);
    this.setRows(topic, this.rows(topic).map(applyPatch));
  }

  /**
   * Returns the recorded reply whose arguments agree best with `args`. Changes to the result apply
   * to later requests.
   */
  replyTo(command, args = {}) {
    const score = (entry) =>
      Object.entries(entry.args).filter(([name, value]) =>
        isDeepStrictEqual(args[name], value),
      ).length;
    const entries = this.#replies.filter((entry) => entry.command === command);
    return entries.toSorted((a, b) => score(b) - score(a))[0]?.reply;
  }

  /** Answers `command` with `reply`, which may be a function of the arguments. */
  stub(command, reply = null) {
    this.#stubs.set(command, (args) => ({
      reply: (typeof reply === "function" ? reply(args) : reply) ?? null,
    }));
  }

  /** Rejects `command` with `error`, unless its arguments pass `isAllowed`. */
  reject(command, error, isAllowed = () => false) {
    const texts = { what: "Nothing was done.", why: "", next: "" };
    this.#stubs.set(command, (args) =>
      isAllowed(args) ? { reply: null } : { error: { ...texts, ...error } },
    );
  }

  /** Returns the arguments of each request of `command` so far. */
  requestsOf(command) {
    return this.#calls
      .filter((call) => call.command === command)
      .map(({ args }) => args);
  }

  /** Returns `{ reply }` or `{ error }` for a request of the panel. */
  call(command, args) {
    this.#calls.push({ command, args });
    if (this.#stubs.has(command)) return this.#stubs.get(command)(args);
    if (command === "agent.list") return { reply: this.rows("agents") };
    const reply =
      command === "event.query"
        ? queryEvents(this.rows("events"), args)
        : this.replyTo(command, args);
    if (reply !== undefined) return { reply };
    if (command === "agent.unsent_edits") return { reply: null };
    if (command === "agent.icon") return { reply: null };
    if (command === "node.autostart") {
      const toView = ({ id }) => ({ node: id, state: "boot" });
      return { reply: this.rows("nodes").map(toView) };
    }
    if (command === "leftover.list") return { reply: [] };
    if (command === "stack.list")
      return { reply: { stacks: [], error: null, engines: [] } };
    if (command === "metrics.containers") return { reply: [] };
    if (command === "stack.progress") return { reply: [] };
    if (command === "agent.locks") return { reply: [] };
    if (command === "agent.calls") return { reply: NO_CALLS };
    this.unanswered.add(command);
    const what = `No reply to ${command} was recorded.`;
    return { error: { code: "unknown_command", what, why: "", next: "" } };
  }
}

/** Returns one page of `events`, newest first, as `event.query` does. */
export function queryEvents(events, query) {
  const { kinds, name, text = "", since = 0, until = Infinity } = query;
  const { limit = 100, before } = query;
  const end = events.findIndex(({ id }) => id === before);
  const matches = events
    .slice(0, end < 0 ? undefined : end)
    .filter(({ payload }) => kinds?.includes(payload.kind) ?? true)
    .filter(({ payload }) => name === undefined || payload.name === name)
    .filter(({ stamp }) => stamp.wall >= since && stamp.wall < until)
    .filter((event) => JSON.stringify(event).includes(text));
  const page = matches.slice(-limit).toReversed();
  return { events: page, next: matches.length > limit ? page.at(-1).id : null };
}
