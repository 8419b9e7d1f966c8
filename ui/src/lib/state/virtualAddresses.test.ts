// @vitest-environment happy-dom
import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { followRecord, virtualAddresses } from "./virtualAddresses.svelte";

const fake = new FakeBackend();
useBackend(fake);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("poll from before a change does not undo it", async () => {
  fake.answer = () => new Promise((resolve) => setTimeout(resolve, 100, { domain: "old" }));
  const stop = virtualAddresses.follow();
  fake.answer = () => ({ domain: null });

  await virtualAddresses.removeDomain();
  await vi.advanceTimersByTimeAsync(100);
  stop();

  expect(virtualAddresses.status).toEqual({ domain: null });
});

test("DNS record is looked up until it is correct", async () => {
  const states = ["missing", "filtered", "correct", "unread"];
  fake.answer = () => ({ state: states.shift() });

  followRecord(() => undefined);
  await vi.advanceTimersByTimeAsync(120_000);

  expect(states).toEqual(["unread"]);
});
