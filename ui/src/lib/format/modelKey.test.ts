import { expect, test } from "vitest";

import { budgetOf, describeUsage } from "./modelKey";

test("budget may have separators of thousands, and no fraction", () => {
  const tokens = (text: string) => budgetOf({ period: "day", tokens: text })?.tokens;

  expect(["1,000,000", "1.000.000", " 1000000"].map(tokens)).toEqual([1e6, 1e6, 1e6]);
  expect(["", "1.5", "-1", "1e6"].map(tokens)).toEqual(Array.from({ length: 4 }));
  expect(budgetOf({ period: "none", tokens: "" })).toBeNull();
});

test("usage is that of the period of the budget", () => {
  const usage = { status: "active", day_tokens: 5, month_tokens: 70 } as const;

  expect(describeUsage({ ...usage, budget: null })).toBe("5 tokens today, 70 this month");
  expect(describeUsage({ ...usage, budget: { tokens: 90, period: "day" } })).toBe(
    "5 of 90 tokens today",
  );
  expect(
    describeUsage({ ...usage, status: "used_up", budget: { tokens: 60, period: "month" } }),
  ).toBe("Budget used up: 70 of 60 tokens this month");
});
