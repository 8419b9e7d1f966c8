// The settings of the made-up cluster: enough to change one, be refused, wait and go back.

const span = (min, max) => ({ kind: "duration", min, max });
const SCHEMA = [
  [
    "calls.timeout",
    "node",
    span("100ms", "10m"),
    "30s",
    "Default timeout for calls of agents by users.",
  ],
  [
    "drains.deadline",
    "node",
    span("1s", "1d"),
    "10m",
    "Default deadline of a drain; remaining agents are then stopped.",
  ],
  [
    "events.age",
    "node",
    span("1h", "36500d"),
    "30d",
    "Retention time of events; events without a copy on another member are kept longer.",
  ],
  [
    "events.size",
    "node",
    { kind: "count", min: 1, max: 4_294_967_295, unit: "MiB" },
    "1024",
    "Maximum size of all events on the node's disk; the oldest are deleted first.",
  ],
  [
    "invites.age",
    "node",
    span("1m", "1d"),
    "10m",
    "Default lifetime of an invite.",
  ],
  [
    "invites.max_age",
    "cluster",
    span("1m", "1d"),
    "1d",
    "Maximum lifetime of an invite.",
  ],
  [
    "loads.per_second",
    "cluster",
    { kind: "count", min: 1, max: 1_000, unit: "per second" },
    "50",
    "Maximum rate of load reports of all nodes together; each reaches every node.",
  ],
  [
    "locks.lease",
    "node",
    span("1s", "12h"),
    "30s",
    "Default duration of a lease without renewal.",
  ],
  [
    "log.level",
    "node",
    { kind: "choice", choices: ["error", "warn", "info", "debug", "trace"] },
    "info",
    "Log level of the node.",
  ],
  [
    "logs.lines",
    "node",
    { kind: "count", min: 10, max: 1_000, unit: "lines" },
    "1000",
    "Log lines of each agent that the node keeps in memory.",
  ],
  [
    "market.ask",
    "node",
    { kind: "count", min: 0, max: 1_000_000_000, unit: "thousandths" },
    "1000",
    "Price of the idle node for a second of work, in thousandths of a credit; 0: none.",
  ],
  [
    "monitor.exclude",
    "node",
    { kind: "names" },
    "",
    "Agents without metrics and alerts: `ticker, shop/*`.",
  ],
  [
    "placement.max_agents",
    "node",
    { kind: "count", min: 0, max: 100_000, unit: "agents" },
    "100000",
    "Maximum number of agents on the node.",
  ],
  [
    "placement.weight",
    "node",
    { kind: "count", min: 1, max: 255, unit: "" },
    "10",
    "Share of agents relative to the weights of other nodes; 10 is the default.",
  ],
  [
    "rebalance.interval",
    "node",
    span("50ms", "10m"),
    "500ms",
    "Default time between two moves of a rebalance.",
  ],
  [
    "tasks.cpu",
    "cluster",
    { kind: "count", min: 1, max: 100, unit: "%" },
    "100",
    "Agents get no tasks above this CPU usage of their node; 100: no limit.",
  ],
  [
    "tasks.in_flight",
    "cluster",
    { kind: "count", min: 1, max: 10_000, unit: "tasks" },
    "10",
    "Maximum concurrent tasks of one agent, over all queues.",
  ],
  [
    "tasks.memory",
    "cluster",
    { kind: "count", min: 1, max: 100, unit: "%" },
    "95",
    "Agents get no tasks above this memory usage of their node.",
  ],
  [
    "voters.absence",
    "cluster",
    span("10s", "1d"),
    "1m",
    "Time that a voter must be offline before another member replaces it.",
  ],
  [
    "voters.probation",
    "cluster",
    span("1s", "1h"),
    "30s",
    "Time that a node must be online and synced before it becomes a voter.",
  ],
];
const UNITS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

function milliseconds(text) {
  const found = /^(\d+)(ms|s|m|h|d)$/u.exec(text);
  return found === null ? Number.NaN : Number(found[1]) * UNITS[found[2]];
}

/** What is wrong with a value, if anything is. */
function problem(kind, value) {
  const within = (number, least, most) => number >= least && number <= most;
  if (kind.kind === "boolean")
    return ["true", "false"].includes(value) ? null : "expected true or false";
  if (kind.kind === "choice")
    return kind.choices.includes(value)
      ? null
      : `expected ${kind.choices.join(", ")}`;
  if (kind.kind === "count") {
    return within(Number(value), kind.min, kind.max)
      ? null
      : `expected ${kind.min} to ${kind.max}`;
  }
  return within(
    milliseconds(value),
    milliseconds(kind.min),
    milliseconds(kind.max),
  )
    ? null
    : `expected ${kind.min} to ${kind.max}`;
}

const placed = (key, target) =>
  `${key} ${typeof target === "string" ? target : target.node}`;

export class Settings {
  constructor(me, now, refuse) {
    Object.assign(this, { me, now, refuse });
    /** Values by key and target, each with its mark. */
    this.values = new Map();
    this.runtime = new Map();
    this.versions = [];
    this.pending = [];
  }

  get version() {
    return this.versions.at(-1)?.version ?? 0;
  }

  list() {
    return {
      version: this.version,
      settings: SCHEMA.map((row) => this.view(row)),
      unknown: [],
      pending: this.pending,
    };
  }

  view([key, scope, kind, fallback, description]) {
    const layer = (layer, node, held) =>
      held === undefined ? [] : [{ layer, node, ...held }];
    const layers = [
      ...layer("cluster", null, this.values.get(placed(key, "cluster"))),
      ...layer(
        "node",
        this.me,
        this.values.get(placed(key, { node: this.me })),
      ),
      ...layer("runtime", null, this.runtime.get(key)),
    ];
    const nodes = [...this.values].flatMap(([at, held]) => {
      const [name, node] = at.split(" ");
      return name === key && node !== "cluster"
        ? layer("node", node, held)
        : [];
    });
    const last = layers.at(-1);
    return {
      key,
      description,
      scope,
      kind,
      default: fallback,
      value: last?.value ?? fallback,
      layer: last?.layer ?? "default",
      layers,
      nodes,
    };
  }

  check(changes) {
    for (const { key, value } of changes) {
      const row = SCHEMA.find(([name]) => name === key);
      const wrong =
        row === undefined
          ? "there is no such setting"
          : value === null
            ? null
            : problem(row[2], value);
      if (wrong !== null)
        this.refuse(`The value "${value}" of ${key} is invalid: ${wrong}`);
    }
  }

  change(changes, by = this.me, at = this.now()) {
    this.check(changes);
    const edits = changes.map(({ key, target = "cluster", value }) => ({
      key,
      target,
      old: this.values.get(placed(key, target))?.value ?? null,
      new: value,
    }));
    return this.make("changed", edits, by, at);
  }

  make(how, edits, by = this.me, at = this.now()) {
    const version = this.version + 3;
    for (const { key, target, new: value } of edits) {
      if (value === null) this.values.delete(placed(key, target));
      else this.values.set(placed(key, target), { value, by, at, version });
    }
    this.versions.push({ version, by, at, how, edits });
    return { outcome: "committed", version, changed: edits.length };
  }

  here(changes) {
    this.check(changes);
    for (const { key, value } of changes) {
      if (value === null) this.runtime.delete(key);
      else
        this.runtime.set(key, {
          value,
          by: this.me,
          at: this.now(),
          version: null,
        });
    }
    return null;
  }

  rollBack(to) {
    const later = this.versions
      .filter(({ version }) => version > to)
      .toReversed();
    const edits = later.flatMap(({ edits }) =>
      edits.map(({ key, target, old, new: fresh }) => ({
        key,
        target,
        old: fresh,
        new: old,
      })),
    );
    return this.make({ rolled_back: { to } }, edits);
  }

  queue(changes) {
    this.check(changes);
    const asked = this.now();
    const change = changes.map(({ key, value }) =>
      value === null ? `${key} unset` : `${key}=${value}`,
    );
    const pending = {
      id: `p${this.pending.length + 1}`,
      change: change.join(", "),
      requested: asked,
      expires: asked + 600_000,
    };
    this.pending = [...this.pending, pending];
    return { outcome: "queued", pending };
  }
}
