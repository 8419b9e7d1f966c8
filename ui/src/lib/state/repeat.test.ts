import { afterEach, expect, test, vi } from "vitest";

import { repeat } from "./repeat";

afterEach(() => {
  vi.useRealTimers();
});

test("polling awaits a slow response, and drops one that arrives after the stop", async () => {
  vi.useFakeTimers();
  const resolvers: ((response: number) => void)[] = [];
  const responses: number[] = [];
  const read = () =>
    new Promise<number>((resolve) => {
      resolvers.push(resolve);
    });
  const stop = repeat(1_000, read, (response) => responses.push(response));

  await vi.advanceTimersByTimeAsync(3_000);
  expect(resolvers).toHaveLength(1);

  resolvers[0]!(7);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(responses).toEqual([7]);
  expect(resolvers).toHaveLength(2);

  stop();
  resolvers[1]!(8);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(responses).toEqual([7]);
  expect(resolvers).toHaveLength(2);
});
