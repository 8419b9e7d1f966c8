// Formatting of schedules and their runs.

import cronstrue from "cronstrue";

import type { RunState, ScheduledRun } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count } from "./number";
import { formatTime } from "./time";

const RUNS = {
  waiting: { tone: "idle", label: "Waiting for the previous run" },
  queued: { tone: "idle", label: "Waiting for a free computer" },
  running: { tone: "active", label: "Running" },
  done: { tone: "ok", label: "Done" },
  failed: { tone: "bad", label: "Failed" },
  missed: { tone: "warn", label: "Missed" },
  skipped: { tone: "idle", label: "Skipped" },
} as const satisfies Record<RunState, { tone: Tone; label: string }>;

/** Returns the tone and label of a run, with the number of planned times that it covers. */
export function runMark({ state, reason, count: times }: ScheduledRun): {
  tone: Tone;
  label: string;
} {
  if (state === "failed" && reason === "cancelled") return { tone: "idle", label: "Cancelled" };

  const { tone, label } = RUNS[state];
  return { tone, label: times === 1 ? label : `${label} (${count(times)})` };
}

/** Planned time and reason of a run. */
export function describeRun(run: ScheduledRun, now: number): string {
  const reason = run.reason === null ? "" : `: ${run.reason}`;
  return `${formatTime(run.planned, now)}, ${runMark(run).label.toLowerCase()}${reason}`;
}

/** Formats the name of a time zone: `America/New York`, `UTC`. */
export const formatZone = (zone: string): string =>
  zone.replace("Etc/UTC", "UTC").replaceAll("_", " ");

/** Days of the week by their number in a cron line. */
export const WEEKDAYS = [
  "Sunday",
  "Monday",
  "Tuesday",
  "Wednesday",
  "Thursday",
  "Friday",
  "Saturday",
] as const;

/** Planned times in one of the common forms, or as any other cron line. */
export type Timing =
  | { kind: "day"; hour: number; minute: number }
  | { kind: "week"; hour: number; minute: number; weekday: number }
  | { kind: "minutes"; minutes: number }
  | { kind: "custom" };

/** Recognises the common forms of a cron line. */
export function timingOf(cron: string): Timing {
  const line = cron.trim().split(/\s+/u).join(" ");
  const clock = /^(\d+) (\d+) \* \* ([0-6*])$/u.exec(line);
  if (clock !== null) {
    const time = { hour: Number(clock[2]), minute: Number(clock[1]) };
    return clock[3] === "*"
      ? { kind: "day", ...time }
      : { kind: "week", ...time, weekday: Number(clock[3]) };
  }
  if (line === "0 * * * *") return { kind: "minutes", minutes: 60 };
  const step = /^\*(?:\/(\d+))? \* \* \* \*$/u.exec(line);
  const minutes = Number(step?.[1] ?? 1);
  // Other steps begin again at the full hour, so their intervals are uneven.
  return step !== null && 60 % minutes === 0 ? { kind: "minutes", minutes } : { kind: "custom" };
}

/** Formats an interval: `every minute`, `every 5 minutes`, `every hour`. */
export function everyMinutes(minutes: number): string {
  if (minutes === 60) return "every hour";
  return minutes === 1 ? "every minute" : `every ${minutes} minutes`;
}

/** Describes a cron line in words, for use within a sentence: `every day at 02:00`. */
export function describeCron(cron: string): string {
  const timing = timingOf(cron);
  if (timing.kind === "minutes") return everyMinutes(timing.minutes);
  if (timing.kind !== "custom") {
    const day = timing.kind === "week" ? WEEKDAYS[timing.weekday] : undefined;
    const time = [timing.hour, timing.minute].map((part) => String(part).padStart(2, "0"));
    return `every ${day ?? "day"} at ${time.join(":")}`;
  }
  try {
    const text = cronstrue.toString(cron, { use24HourTimeFormat: true });
    return text.charAt(0).toLowerCase() + text.slice(1);
  } catch {
    return cron;
  }
}
