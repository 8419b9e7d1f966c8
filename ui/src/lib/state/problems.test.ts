// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { limits } from "./problems.svelte";

test("adding a rule keeps the existing rules, and sends the expected settings version", async () => {
  const fake = new FakeBackend();
  fake.answer = (name) => {
    if (name === "problem.rules") return [{ definition: null }, { definition: "late: of another" }];
    if (name === "setting.list") return { version: 7 };
    return name === "setting.history" ? [] : { outcome: "committed", version: 8 };
  };
  useBackend(fake);

  await limits.change((rules) => [...rules, "hot: of mine"]);

  const value = "late: of another; hot: of mine";
  expect(fake.calls).toContainEqual({
    name: "setting.change",
    args: {
      changes: [{ key: "alerts.rules", target: "cluster", value }],
      queue: false,
      expected: 7,
    },
  });
});
