import { expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { load } from "./load.svelte";

test("loaded series record their subject, and a failed request sets the error", async () => {
  const fake = new FakeBackend();
  fake.answer = () => ({ series: [] });
  useBackend(fake);
  const selection = {
    metric: "cpu",
    span: "15m",
    average: "now",
    subject: { agent: "web" },
  } as const;

  await load.read(selection);
  expect(load.series?.subject).toEqual({ agent: "web" });

  fake.answer = (name) => {
    if (name !== "metrics.get") return {};
    throw new CommandFault("busy", "", { what: "Nothing was read.", why: "Busy.", next: "" });
  };
  await load.read(selection);
  expect(load.series).toBeUndefined();
  expect(load.fault).toBe("Nothing was read. Busy.");
});
