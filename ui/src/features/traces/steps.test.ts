import { expect, test } from "vitest";

import type { TraceSpan } from "$lib/ipc/bindings";

import { stepsOf } from "./steps";

const span = (id: string, parent: string | null, start_us: number, duration_us: number) =>
  ({ id, parent, start_us, duration_us }) as TraceSpan;

test("step is indented below its parent, and positioned by its start and duration", () => {
  const steps = stepsOf([
    span("a", "client", 1_000, 400),
    span("b", "a", 1_100, 100),
    span("c", "b", 1_100, 50),
    span("d", "a", 1_300, 200),
  ]);

  expect(steps.map(({ depth, left, width }) => [depth, left, width])).toEqual([
    [0, 0, 80],
    [1, 20, 20],
    [2, 20, 10],
    [1, 60, 40],
  ]);
});
