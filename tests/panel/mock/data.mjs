// Data folders of a made-up cluster: snapshots, conflicts, and an agent that waits.

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

export class DataFolders {
  /** Histories by the name of the agent. */
  histories = new Map();
  /** Commands that change something, in order. */
  done = [];

  /** Gives `name` a history on `nodes`, with the snapshots and fields of `more`. */
  add(name, nodes, { snapshots = [], ages, ...more } = {}) {
    const usual = [0.1, 4, 70, 190, 26 * 60, 9 * 24 * 60];
    const line = (ages ?? usual).map((minutes, at) =>
      snapshot(at + 1, nodes, {
        standing: at === 0 ? "newest" : "earlier",
        taken: Date.now() - minutes * MINUTE,
        cause: at === 3 ? "restored" : "",
      }),
    );
    this.histories.set(name, {
      ...{ name, has_agent: true, silent: [], wait: null, risk: null },
      ...more,
      snapshots: [...line, ...snapshots].sort((a, b) => b.taken - a.taken),
    });
  }

  call(command, args) {
    const history = this.histories.get(args.name);
    switch (command) {
      case "data.list":
        return [...this.histories.values()];
      case "data.history":
        return (
          history ?? {
            ...{ name: args.name, has_agent: false, snapshots: [] },
            ...{ silent: [], wait: null, risk: null },
          }
        );
      case "data.files":
        return listing(args.path);
      case "data.diff":
        return { changes: CHANGES, total: CHANGES.length };
      case "data.discard":
        history.snapshots = history.snapshots.filter(
          ({ id }) => id !== args.id,
        );
        break;
      case "data.accept_loss":
        history.wait = null;
        break;
    }
    this.done.push({ command, ...args });
    const left_out = { paths: [], total: 0 };
    return command === "data.import"
      ? [{ name: "notes", missing_secrets: [] }]
      : { folder: args.folder, files: 12, size: 40_000, left_out };
  }
}

/** Snapshot with an id that is made of `number`. */
export function snapshot(number, nodes, more) {
  return {
    id: (0x3f2a91c0 + number * 0x9d1e377).toString(16).slice(-8).repeat(8),
    ...{ standing: "earlier", taken: Date.now() - HOUR, since: null },
    ...{ size: 48_300_000 - number * 910_000, files: 1_240 - number * 7 },
    ...{ cause: "", node: nodes[0], nodes },
    ...more,
  };
}

const CHANGES = [
  { path: "calendars/ann/dentist.ics", kind: "removed" },
  { path: "calendars/family/holidays.ics", kind: "added" },
  { path: "index.db", kind: "changed" },
];

function listing(path) {
  const entry = (name, kind, size) => ({
    ...{ name, kind, size },
    modified: Date.now() - 30 * HOUR,
  });
  const entries =
    path === ""
      ? [
          entry("calendars", "folder", 2_400_000),
          entry("current", "link", 0),
          entry("index.db", "file", 45_000_000),
        ]
      : [entry("dentist.ics", "file", 912)];
  return { entries, total: entries.length };
}
