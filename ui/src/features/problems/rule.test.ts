import { expect, test } from "vitest";

import { describeRule, metricOptions, type RuleDraft, ruleText, unitLabel } from "./rule";

const draft: RuleDraft = {
  ...{ kind: "agent", subject: "shop/*", metric: "queue" },
  ...{ comparison: "above", limit: 100, seconds: 30 },
};

test("rule uses the syntax of the setting, with a free name and sizes in bytes", () => {
  const full: RuleDraft = { ...draft, kind: "node", metric: "disk_free", comparison: "below" };
  const first = ruleText(draft, []);

  expect(first).toBe("high-queue: agent shop/* queue > 100 for 30s");
  expect(ruleText(draft, [first])).toMatch(/^high-queue-2: /u);
  expect(ruleText(full, [])).toBe("low-disk-free: node shop/* disk_free < 104857600 for 30s");
  expect([draft, full, { ...full, metric: "cpu" }].map(unitLabel)).toEqual(["", "MiB", "%"]);
});

test("rule reads as a sentence with names", () => {
  const nodes = [{ id: "00a300a300a3", name: "Old laptop" }];

  expect(describeRule("hot: agent * memory > 41943040 for 30s", nodes)).toBe(
    "Memory of any agent above 40 MiB for 30 s",
  );
  expect(describeRule("idle: node 00a300a3 cpu < 5 for 5m", nodes)).toBe(
    "CPU of Old laptop below 5 % for 5 min",
  );
});

test("form offers the metrics that the node lists, also those of agents", () => {
  const row = { subject_kind: "agent", unit: "count", description: "" } as const;
  const metrics = [
    { ...row, metric: "agent_memory" },
    { ...row, metric: { own: "queue" } },
    { ...row, metric: "cpu", subject_kind: "node" },
  ] as const;

  expect(Object.keys(metricOptions(metrics, "agent"))).toEqual(["memory", "queue"]);
});
