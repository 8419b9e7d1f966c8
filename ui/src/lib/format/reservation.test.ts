import { expect, test } from "vitest";

import type { ReservationView } from "$lib/ipc/bindings";

import { findObstacle, reservedTime } from "./reservation";

const at = (hour: number) => new Date(2027, 0, 4, hour).getTime();
const slot = (start: number, end: number, price: number | null = null): ReservationView => ({
  reservation: start,
  terms: { target: { model: "llama" }, start: at(start), end: at(end) },
  phase: "booked",
  holder: "attic",
  price,
  refund: null,
  contests: [],
});

test("time names its start until it has begun", () => {
  expect(reservedTime(slot(17, 18), at(12))).toBe("from 17:00 to 18:00");
  expect(reservedTime({ ...slot(17, 18), phase: "active" }, at(17))).toBe("until 18:00");
});

test("only overlapping time of others is in the way, and won time first", () => {
  const views = [slot(10, 12), slot(12, 14, 5)];

  expect(findObstacle(views, slot(9, 12).terms, "desk")).toBe(views[0]);
  expect(findObstacle(views, slot(9, 13).terms, "desk")).toBe(views[1]);
  expect(findObstacle(views, slot(9, 13).terms, "attic")).toBeUndefined();
});
