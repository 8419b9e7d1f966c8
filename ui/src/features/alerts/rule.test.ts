import { expect, test } from "vitest";

import { metricNames, type RuleDraft, ruleText, unitLabel } from "./rule";

const draft: RuleDraft = {
  ...{ name: "late", kind: "agent", subject: "shop/*", metric: "queue" },
  ...{ comparison: "above", limit: 100, seconds: 30 },
};

test("rule uses the syntax of the setting, with sizes in bytes", () => {
  const full: RuleDraft = { ...draft, kind: "node", metric: "disk_free", comparison: "below" };

  expect(ruleText(draft)).toBe("late: agent shop/* queue > 100 for 30s");
  expect(ruleText(full)).toBe("late: node shop/* disk_free < 104857600 for 30s");
  expect([draft, full].map(unitLabel)).toEqual(["", "MiB"]);
  expect(metricNames("agent").map(({ name }) => name)).toContain("mailbox");
});
