// Texts of a computer's card.

import { osLabel } from "$lib/format/node";
import { count, LANGUAGE, pluralize } from "$lib/format/number";
import { dayOfYear, minuteOfDay } from "$lib/format/time";
import type { NodeView } from "$lib/ipc/bindings";

const UNITS = [
  ["TiB", 1_048_576],
  ["GiB", 1_024],
] as const;

const amountFormat = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 1 });
const amount = (value: number): string => (value < 10 ? amountFormat.format(value) : count(value));

/** Formats a used amount with its total, in the unit of the total: `19 / 64 GiB`. */
export function formatUsage(usedMib: number, totalMib: number): string {
  const [unit, size] = UNITS.find(([, size]) => totalMib >= size) ?? ["MiB", 1];
  return `${amount(usedMib / size)} / ${amount(totalMib / size)} ${unit}`;
}

/** Formats a data rate with at most three digits: `793 KiB/s`. */
export function formatRate(bytesPerS: number): string {
  const kib = bytesPerS / 1_024;
  return kib < 1_000 ? `${amount(kib)} KiB/s` : `${amount(kib / 1_024)} MiB/s`;
}

/** Returns the load of all CPUs together in percent; null if it is not measured. */
export const cpuLoad = ({ cpus, cpu_percent }: NodeView): number | null =>
  cpus > 0 ? Math.min(100, cpu_percent / cpus) : null;

export const isArm = ({ arch }: NodeView): boolean => /^(arm|aarch)/.test(arch);

/** Returns the line below the name: `This computer · Linux`. */
export function describeComputer(node: NodeView): string {
  const system = node.os === "linux" && isArm(node) ? "Linux on ARM" : osLabel(node.os);
  const parts = node.this
    ? ["This computer", system]
    : [system, node.portable ? "portable" : node.cpus > 0 ? pluralize(node.cpus, "core") : ""];
  return parts.filter((part) => part !== "").join(" · ");
}

/** Describes a computer that is not reachable: `Asleep since 14:02`. */
export function describeAbsence({ state, since, away }: NodeView, now: number): string {
  if (state === "unseen") return "Not seen yet";
  const isToday = new Date(since).toDateString() === new Date(now).toDateString();
  const time = isToday ? minuteOfDay(since) : dayOfYear(since);
  if (state === "sleeping") return `Asleep since ${time}`;
  if (state === "left") return `Shut down since ${time}`;
  return `${away ? "Away from home" : "Unreachable"} since ${time}`;
}

/** Explains an unusual state of a reachable computer; undefined in the usual state. */
export function describeCondition({ state, away, scheduling }: NodeView): string | undefined {
  if (state === "suspect") return "Slow to respond; figures may be old";
  if (state === "resuming") return "Waking up";
  if (away) return "Away from home";
  if (scheduling === undefined) return undefined;
  const remaining = scheduling.drain?.remaining ?? 0;
  if (remaining > 0) return `Handing over ${pluralize(remaining, "agent")}`;
  return scheduling.leaving ? "Shutting down" : "Takes no new agents";
}
