import { expect, test } from "vitest";

import type { Archive, JoinPlan } from "$lib/ipc/bindings";

import {
  archiveLines,
  describeConflict,
  inviteAddresses,
  needsReview,
  planLines,
  describeReplay,
} from "./joining";

const NONE = { count: 0, names: [] };
const EMPTY: JoinPlan = {
  cluster_name: "attic",
  others: 0,
  agents: NONE,
  locals: NONE,
  events: 12,
  foreign_agents: NONE,
  addresses: NONE,
  settings: NONE,
  locks: NONE,
  barriers: NONE,
  counters: NONE,
  variables: NONE,
  decisions: NONE,
  secrets: NONE,
};

test("addresses are parsed from an invite link", () => {
  const link = "covey://join/Bw?at=10.0.0.1:4700&at=[fd77::1]:4700";
  expect(inviteAddresses(link)).toEqual(["10.0.0.1:4700", "[fd77::1]:4700"]);
  expect(inviteAddresses("covey://join/Bw")).toEqual([]);
});

test("join needs no review if the computer is alone and has no data", () => {
  expect(needsReview(EMPTY)).toBe(false);
  expect(needsReview({ ...EMPTY, others: 1 })).toBe(true);
  expect(needsReview({ ...EMPTY, secrets: { count: 1, names: ["API_TOKEN"] } })).toBe(true);
});

test("plan lists the count, names and fate of each kind", () => {
  const plan = { ...EMPTY, counters: { count: 3, names: ["hits", "jobs"] } };

  expect(planLines(plan)).toEqual([
    { what: "Counters (3)", names: "hits, jobs, …", fate: "are archived" },
  ]);
});

test("archive lists the replayable items of the Raft group and the CRDTs", () => {
  const counter = { name: "hits", scope: "cluster", value: "7", version: 3 } as const;
  const archive = {
    left: 1,
    state: { counters: [{ ...counter, name: "visits", scope: "global" }], variables: [] },
    group: {
      settings: [{ key: "agents.log_lines", target: "cluster", value: "200" }],
      counters: [counter],
      variables: [],
      decisions: [{ question: "colour", value: "red", version: 1, by: "n" }],
      locks: [{}],
    },
  } as unknown as Archive;

  expect(archiveLines(archive)).toEqual([
    { kind: "Setting", name: "agents.log_lines", value: "200" },
    { kind: "Counter", name: "hits", value: "7" },
    { kind: "Counter", name: "visits", value: "7" },
    { kind: "Decision", name: "colour", value: "red" },
  ]);
  expect(archiveLines({ ...archive, group: null })).toHaveLength(1);
});

test("replay reports restored, existing and conflicting items", () => {
  const hits = { kind: "counter", name: "hits" } as const;
  const conflict = { ...hits, archived: "7", existing: "9", reason: "it counts otherwise" };

  expect(describeReplay({ restored: [hits], existing: [], conflicts: [conflict] })).toBe(
    "1 restored, 0 already present, 1 conflict",
  );
  expect(describeConflict(conflict)).toBe("was 7, 9 here: it counts otherwise");
  expect(describeConflict({ ...conflict, archived: null, existing: null })).toBe(
    "was several values: it counts otherwise",
  );
});
