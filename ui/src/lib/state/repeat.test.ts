import { afterEach, expect, test, vi } from "vitest";

import { repeat } from "./repeat";

afterEach(() => {
  vi.useRealTimers();
});

test("polling awaits a slow response, and drops one that arrives after the stop", async () => {
  vi.useFakeTimers();
  const asked: ((answer: number) => void)[] = [];
  const taken: number[] = [];
  const read = () =>
    new Promise<number>((done) => {
      asked.push(done);
    });
  const end = repeat(1_000, read, (answer) => taken.push(answer));

  await vi.advanceTimersByTimeAsync(3_000);
  expect(asked).toHaveLength(1);

  asked[0]!(7);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(taken).toEqual([7]);
  expect(asked).toHaveLength(2);

  end();
  asked[1]!(8);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(taken).toEqual([7]);
  expect(asked).toHaveLength(2);
});
