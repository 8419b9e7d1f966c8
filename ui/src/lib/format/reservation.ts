// Labels of reservations, and their places in a calendar.

import type {
  ReservationPhase,
  ReservationTarget,
  ReservationTerms,
  ReservationView,
} from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { formatAccount, formatCredits } from "./market";
import { dayOfYear, minuteOfDay } from "./time";

type NodeName = (id: string) => string;

export const RESERVATION_PHASES = {
  offered: { label: "Open for bids", tone: "moving" },
  booked: { label: "Booked", tone: "ok" },
  active: { label: "Reserved now", tone: "active" },
  ended: { label: "Ended", tone: "idle" },
  released: { label: "Given up", tone: "idle" },
  cancelled: { label: "Cancelled", tone: "idle" },
} as const satisfies Record<ReservationPhase, { label: string; tone: Tone }>;

const WEEK_DAYS = 7;

export function targetName(target: ReservationTarget, nodeName: NodeName): string {
  return "computer" in target ? nodeName(target.computer) : target.model;
}

/** Formats a time slot: `18:00 to 19:00`, with the days if the slot spans more than one. */
export function slotTimes({ start, end }: ReservationTerms): string {
  const isOneDay = dayOfYear(start) === dayOfYear(end - 1);
  const format = (at: number) => (isOneDay ? "" : `${dayOfYear(at)} `) + minuteOfDay(at);
  return `${format(start)} to ${format(end)}`;
}

/** Formats a time slot with its day. */
export function slotDate({ start, end }: ReservationTerms): string {
  const endDay = dayOfYear(start) === dayOfYear(end - 1) ? "" : `${dayOfYear(end)} `;
  return `${dayOfYear(start)} ${minuteOfDay(start)} to ${endDay}${minuteOfDay(end)}`;
}

/** Names the holder, the price and the refund; empty before the sale. */
export function describeBooking(view: ReservationView, nodeName: NodeName): string {
  const { holder, price, refund } = view;
  if (holder === null || price === null) return "";
  const sale = `${formatAccount(holder, nodeName)} for ${formatCredits(price)}`;
  return refund === null || refund === 0 ? sale : `${sale}, ${formatCredits(refund)} refunded`;
}

/**
 * Returns seven local days, each with the reservations that touch that day. The first day is
 * `weeks` weeks after that of `now`.
 */
export function calendarWeek(
  reservations: readonly ReservationView[],
  now: number,
  weeks: number,
): { start: number; reservations: ReservationView[] }[] {
  const today = new Date(now);
  const midnight = (day: number) =>
    new Date(
      today.getFullYear(),
      today.getMonth(),
      today.getDate() + weeks * WEEK_DAYS + day,
    ).getTime();
  return Array.from({ length: WEEK_DAYS }, (_, day) => {
    const [start, end] = [midnight(day), midnight(day + 1)];
    const touches = ({ terms }: ReservationView) => terms.start < end && terms.end > start;
    return { start, reservations: reservations.filter(touches) };
  });
}
