import { expect, test } from "vitest";

import type { ReservationView } from "$lib/ipc/bindings";

import { calendarWeek, describeBooking } from "./reservation";

const at = (day: number, hour: number) => new Date(2027, 0, day, hour).getTime();
const slot = (reservation: number, start: number, end: number): ReservationView => ({
  reservation,
  terms: { target: { model: "llama" }, start, end },
  phase: "ended",
  holder: "owner/1",
  price: 40,
  refund: 20,
});

test("reservation stands on each day that it touches", () => {
  const slots = [slot(1, at(4, 22), at(5, 6)), slot(2, at(5, 20), at(6, 0))];
  const numbers = (weeks: number) =>
    calendarWeek(slots, at(4, 12), weeks).map((day) =>
      day.reservations.map(({ reservation }) => reservation),
    );

  expect(numbers(0)).toEqual([[1], [1, 2], [], [], [], [], []]);
  expect(numbers(1).flat()).toEqual([]);
});

test("booking names its refund", () => {
  expect(describeBooking(slot(1, 0, 1), () => "attic")).toBe(
    "attic for 40 credits, 20 credits refunded",
  );
});
