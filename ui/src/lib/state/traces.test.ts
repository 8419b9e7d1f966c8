import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { traces } from "./traces.svelte";

test("steps of one trace are never shown under another", async () => {
  const fake = new FakeBackend();
  fake.answer = (_, args) => ({ spans: [args], silent: [] });
  useBackend(fake);
  await traces.choose("a");

  const selection = traces.choose("b");
  expect(traces.spans).toEqual([]);
  await selection;

  expect(traces.spans).toEqual([{ trace: "b" }]);
});
