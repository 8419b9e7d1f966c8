// Each problem as a sentence, and what to do about it.

import type { ProblemView } from "$lib/ipc/bindings";

import { DISK_STATES } from "./node";
import { bytes, count, counted } from "./number";
import { span } from "./time";
import { grouped, several } from "./words";

/** Place of a remedy, and the label of the button that leads there. */
export type Remedy = { word: string } & (
  | { node: string }
  | { agent: string; tab?: "logs" }
  | { page: "agents" | "computers" | "load" | "settings"; query: Record<string, string> }
);

export type ProblemWords = {
  tone: "bad" | "warn";
  what: string;
  now: string;
  /** None: the remedy lies outside the panel, and `now` names it. */
  to: Remedy | null;
  /** Agent that a restart may cure. */
  restart?: string;
};

const CHECK = { word: "Check connection", page: "computers", query: { do: "check" } } as const;

type Saying<K extends ProblemView["kind"]> = (
  problem: Extract<ProblemView, { kind: K }>,
  now: number,
) => ProblemWords;

const SAYINGS = {
  no_quorum: ({ have, need }) => ({
    tone: "bad",
    what:
      have === 0
        ? "No majority: no voter is reachable"
        : `No majority: ${count(have)} of ${count(need)} needed voters reachable`,
    now: "Locks, settings and tasks are refused. Start the lost computers, or recover without them.",
    to: { word: "View consensus", page: "settings", query: { tab: "developer" } },
  }),
  read_only: ({ reason }) => ({
    tone: "bad",
    what: `This node cannot write to its disk: ${reason}`,
    now: "Free some space or repair the disk. Until then this node rejects changes.",
    to: null,
  }),
  disk_full: ({ path, free_bytes }) => ({
    tone: "bad",
    what: `Disk full: ${bytes(free_bytes)} free for ${path}`,
    now: "Free some space. Until then this node rejects changes.",
    to: null,
  }),
  disk_read_only: ({ path }) => ({
    tone: "bad",
    what: `Read-only disk: ${path}`,
    now: "Remount the disk as writable. Until then this node rejects changes.",
    to: null,
  }),
  disk_failing: ({ path, reason }) => ({
    tone: "bad",
    what: `Cannot write ${path}: ${reason}`,
    now: "Repair the disk. Until then this node rejects changes.",
    to: null,
  }),
  store_damaged: ({ path, reason }) => ({
    tone: "bad",
    what: `Damaged database ${path}: ${reason}`,
    now: 'Stop the node, run "covey node store set-aside", and start it. Other members, if any, restore the data.',
    to: null,
  }),
  node_disk: ({ node, name, disk }) => ({
    tone: disk === "filling" ? "warn" : "bad",
    what: `${name}: ${DISK_STATES[disk].what}`,
    now: DISK_STATES[disk].now,
    to: { word: `View ${name}`, node },
  }),
  group_filling: ({ path }) => ({
    tone: "warn",
    what: "Restoring damaged cluster data",
    now: `Other nodes send the data. The damaged files are in ${path}.`,
    to: null,
  }),
  group_damaged: ({ reason }) => ({
    tone: "bad",
    what: `Damaged cluster data without another copy: ${reason}`,
    now: 'Restore the data folder from a backup, or continue without it: "covey coordination set-aside --yes".',
    to: null,
  }),
  group_unusable: ({ reason }) => ({
    tone: "bad",
    what: `Consensus is unavailable on this node: ${reason}`,
    now: "Update Covey if another version wrote the data, or repair the disk.",
    to: null,
  }),
  duplicate_identity: ({ address }) => ({
    tone: "bad",
    what: `Duplicate identity at ${address}`,
    now: "Its data folder is a copy of this one. Start that node with a new data folder.",
    to: CHECK,
  }),
  cut_off: ({ since }, now) => ({
    tone: "bad",
    what: `This computer is cut off: no connection to any other for ${span(now - since)}`,
    now: "Check its cable or Wi-Fi. The data of other computers is outdated.",
    to: CHECK,
  }),
  node_down: ({ node, name, since }, now) => ({
    tone: "bad",
    what: `No connection to ${name} for ${span(now - since)}`,
    now: "Start Covey there, or check its power and network. Its agents move if another computer accepts them.",
    to: { word: `View ${name}`, node },
  }),
  clock_ahead: ({ node, name }) => ({
    tone: "warn",
    what: `Clock out of sync on ${name}`,
    now: "Enable network time there. Until then its events and schedules may have the wrong time.",
    to: { word: `View ${name}`, node },
  }),
  agent_failed: ({ name }) => ({
    tone: "bad",
    what: `${name} keeps crashing`,
    now: "View its logs, then restart it.",
    to: { word: "View logs", agent: name, tab: "logs" },
    restart: name,
  }),
  agent_unplaced: ({ name }) => ({
    tone: "warn",
    what: `No node can run ${name}`,
    now: "See why each node is excluded, or let other computers run its program.",
    to: { word: "View placement", agent: name },
  }),
  unknown_network: ({ network }) => ({
    tone: "warn",
    what: "Unknown network: agents are closed to its devices",
    now: `If ${network} is your home, for example with a new router, mark it as home.`,
    to: { word: "View network", page: "computers", query: { view: "membership", do: "portable" } },
  }),
  one_admin: () => ({
    tone: "warn",
    what: "Only one admin",
    now: "Without it, no computer can join. Give another member the role Admin.",
    to: { word: "Change roles", page: "computers", query: { view: "membership" } },
  }),
} satisfies { [K in ProblemView["kind"]]: Saying<K> };

export function problemWords(problem: ProblemView, now: number): ProblemWords {
  return (SAYINGS[problem.kind] as Saying<ProblemView["kind"]>)(problem, now);
}

function problemKey(problem: ProblemView): string {
  return [
    problem.kind,
    "node" in problem ? problem.node : "",
    "name" in problem ? problem.name : "",
    // Two stores on one disk have the same fault.
    "path" in problem ? problem.path : "",
  ].join(" ");
}

type Crowd = {
  /** Least number of problems that are one line. */
  from: number;
  say: (names: readonly string[]) => ProblemWords;
};

/** Several problems of a kind as one, by the names of their subjects; other kinds never come in
 * numbers. Each agent has a cause of its own, so a few keep their lines. */
const CROWDS: Partial<Record<ProblemView["kind"], Crowd>> = {
  agent_failed: {
    from: 4,
    say: (names) => ({
      tone: "bad",
      what: `${counted(names.length, "agent")} keep crashing`,
      now: "View the logs of one, then restart it.",
      to: { word: "View agents", page: "agents", query: { state: "failed" } },
    }),
  },
  agent_unplaced: {
    from: 4,
    say: (names) => ({
      tone: "warn",
      what: `No node can run ${counted(names.length, "agent")}`,
      now: "See why each node is excluded, or let other computers run their programs.",
      to: { word: "View agents", page: "agents", query: { state: "unplaced" } },
    }),
  },
  node_down: {
    from: 2,
    say: (names) => ({
      tone: "bad",
      what: `No connection to ${several(names, "computer").join("")}`,
      now: "Start Covey there, or check their power and network.",
      to: { word: "View computers", page: "computers", query: {} },
    }),
  },
};

/** Every problem in words; several of one kind may be one. */
export function problemLines(
  problems: readonly ProblemView[],
  now: number,
): (ProblemWords & { key: string })[] {
  const kinds = grouped(problems, ({ kind }) => kind);
  return [...kinds].flatMap(([kind, alike]) => {
    const crowd = CROWDS[kind];
    if (crowd !== undefined && alike.length >= crowd.from) {
      const names = alike.flatMap((problem) => ("name" in problem ? [problem.name] : []));
      return [{ key: kind, ...crowd.say(names) }];
    }
    return alike.map((problem) => ({ key: problemKey(problem), ...problemWords(problem, now) }));
  });
}
