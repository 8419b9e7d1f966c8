// A node that replays a recording. It has no behaviour: a test states each change and each fault.

import { isDeepStrictEqual } from "node:util";

import { readRecording } from "./recording.mjs";

export class ReplayNode {
  /** Functions that are called after each change of a topic. */
  listeners = new Set();
  /** Commands that had neither a recorded reply nor a stub. */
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
    const patched = (row) => (row.id === id ? { ...row, ...fields } : row);
    this.setRows(topic, this.rows(topic).map(patched));
  }

  /**
   * Returns the recorded reply whose arguments agree best with `args`. Changes to the result apply
   * to later requests.
   */
  recorded(command, args = {}) {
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

  /** Rejects `command` with `error`, unless its arguments pass `unless`. */
  reject(command, error, unless = () => false) {
    const texts = { what: "Nothing was done.", why: "", next: "" };
    this.#stubs.set(command, (args) =>
      unless(args) ? { reply: null } : { error: { ...texts, ...error } },
    );
  }

  /** Returns the arguments of each request of `command` so far. */
  sent(command) {
    return this.#calls
      .filter((call) => call.command === command)
      .map(({ args }) => args);
  }

  /** Returns `{ reply }` or `{ error }` for a request of the panel. */
  call(command, args) {
    this.#calls.push({ command, args });
    if (this.#stubs.has(command)) return this.#stubs.get(command)(args);
    const reply =
      command === "event.query"
        ? queryEvents(this.rows("events"), args)
        : this.recorded(command, args);
    if (reply !== undefined) return { reply };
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
  const found = events
    .slice(0, end < 0 ? undefined : end)
    .filter(({ fact }) => kinds?.includes(fact.kind) ?? true)
    .filter(({ fact }) => name === undefined || fact.name === name)
    .filter(({ stamp }) => stamp.wall >= since && stamp.wall < until)
    .filter((event) => JSON.stringify(event).includes(text));
  const page = found.slice(-limit).toReversed();
  return { events: page, next: found.length > limit ? page.at(-1).id : null };
}
