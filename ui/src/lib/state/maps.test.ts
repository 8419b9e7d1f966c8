// @vitest-environment happy-dom
import { afterEach, expect, test, vi } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { maps } from "./maps.svelte";

afterEach(() => {
  vi.useRealTimers();
});

test("rows stay until the last reader has left", async () => {
  const fake = new FakeBackend();
  fake.answer = () => [{ name: "film", queued: 0, running: {} }];
  useBackend(fake);
  const [stopRail, stopPage] = [maps.start(), maps.start()];
  await expect.poll(() => maps.loaded).toBe(true);

  stopPage();
  expect(maps.rows).toHaveLength(1);

  stopRail();
  expect(maps.rows).toEqual([]);
});

test("polling is slow until a map is under way", async () => {
  vi.useFakeTimers();
  const fake = new FakeBackend();
  const answer = vi.fn(() => [{ queued: 0, running: {} }]);
  fake.answer = answer;
  useBackend(fake);
  const stop = maps.start("underWay");
  await vi.advanceTimersByTimeAsync(3_000);
  expect(answer).toHaveBeenCalledTimes(1);

  answer.mockReturnValue([{ queued: 1, running: {} }]);
  await vi.advanceTimersByTimeAsync(1_000);
  answer.mockClear();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(answer).toHaveBeenCalledTimes(3);

  stop();
});
