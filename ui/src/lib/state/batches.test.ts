// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { batches } from "./batches.svelte";

test("rows stay until the last reader has left", async () => {
  const fake = new FakeBackend();
  fake.answer = () => [{ name: "film" }];
  useBackend(fake);
  const [stopRail, stopPage] = [batches.start(), batches.start()];
  await expect.poll(() => batches.loaded).toBe(true);

  stopPage();
  expect(batches.rows).toHaveLength(1);

  stopRail();
  expect(batches.rows).toEqual([]);
});
