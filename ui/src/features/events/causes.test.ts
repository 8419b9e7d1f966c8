import { expect, test } from "vitest";

import type { EventRecord } from "$lib/ipc/bindings";

import { sequenceOf } from "./causes";

test("event follows its cause across sources", () => {
  const event = (seq: number, source: string, parent?: string): EventRecord => ({
    ...{ origin: "a", seq, actor: null, stamp: { wall: seq, counter: 0, node: "a" } },
    payload: {
      kind: "reported",
      type: "order.paid",
      body: {},
      source,
      ...(parent === undefined ? {} : { parent }),
    },
  });
  const events = [event(1, "shop"), event(2, "bank", "a/1"), event(3, "shop", "b/9")];
  const { lanes, steps } = sequenceOf(events, (id) => id);
  expect(lanes).toEqual(["shop", "bank"]);
  expect(steps.map(({ lane, cause }) => [lane, cause])).toEqual([
    [0, undefined],
    [1, 0],
    [0, undefined],
  ]);
});
