// Words about reservations, and the search for one that is in the way.

import type { ReservationTarget, ReservationTerms, ReservationView } from "$lib/ipc/bindings";

import { dayOfYear, minuteOfDay } from "./time";

type NodeName = (id: string) => string;

export function targetName(target: ReservationTarget, nodeName: NodeName): string {
  return "computer" in target ? nodeName(target.computer) : target.model;
}

/** Formats a time slot with its day. */
export function slotDate({ start, end }: ReservationTerms): string {
  const endDay = dayOfYear(start) === dayOfYear(end - 1) ? "" : `${dayOfYear(end)} `;
  return `${dayOfYear(start)} ${minuteOfDay(start)} to ${endDay}${minuteOfDay(end)}`;
}

/** Formats the time of a reservation: `until 18:00` once it has begun, else `from 17:00 to 18:00`. */
export function reservedTime({ terms, phase }: ReservationView, now: number): string {
  const format = (at: number, knownDay: number) =>
    (dayOfYear(at) === dayOfYear(knownDay) ? "" : `${dayOfYear(at)} `) + minuteOfDay(at);

  if (phase === "active") return `until ${format(terms.end, now)}`;
  return `from ${format(terms.start, now)} to ${format(terms.end, terms.start)}`;
}

export function releaseEffect({ price, contests }: ReservationView): string {
  if (contests.length > 0) return "The auction ends, and the other bidder gets its time for free.";
  const refund = price === null ? "" : " Half of the price of the remaining time is refunded.";
  return `Everyone can use that time again.${refund}`;
}

/** Returns a reservation of another user than `me` in the wanted time; one that was won comes first. */
export function findObstacle(
  views: readonly ReservationView[],
  wanted: ReservationTerms,
  me: string,
): ReservationView | undefined {
  const key = ({ target }: ReservationTerms) => targetName(target, String).replace(/:latest$/, "");
  const obstacles = views.filter(
    ({ terms, holder }) =>
      holder !== me &&
      key(terms) === key(wanted) &&
      terms.start < wanted.end &&
      wanted.start < terms.end,
  );
  return obstacles.find(({ price }) => price !== null) ?? obstacles[0];
}
