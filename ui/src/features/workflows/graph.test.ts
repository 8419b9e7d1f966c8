import { expect, test } from "vitest";

import type { StepView } from "$lib/ipc/bindings";

import { BOX, graphOf } from "./graph";

test("step is placed to the right of its dependencies, with a line from each", () => {
  const step = (name: string, layer: number, needs: string[]): StepView => ({
    name,
    layer,
    needs,
    state: "waiting",
    reason: null,
    tasks: [],
    ended: 0,
    total: 0,
    job: null,
  });

  const graph = graphOf([step("a", 0, []), step("b", 0, []), step("c", 1, ["a", "b"])]);

  const [a, b, c] = graph.places;
  expect(a?.x).toBe(b?.x);
  expect(b?.y).toBeGreaterThan(BOX.height);
  expect(c?.x).toBeGreaterThan(BOX.width);
  expect(graph.lines).toHaveLength(2);
  expect(graph.width).toBe((c?.x ?? 0) + BOX.width);
  expect(graph.height).toBe((b?.y ?? 0) + BOX.height);
});
