// Formatting of times and durations.

import { count, LANGUAGE, formatMicros } from "./number";

const secondsFormat = new Intl.DateTimeFormat(LANGUAGE, {
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
});
const dateTimeFormat = new Intl.DateTimeFormat(LANGUAGE, {
  dateStyle: "medium",
  timeStyle: "long",
  hourCycle: "h23",
});

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/**
 * Formats a duration with its largest unit (`45 s`, `5 h`), or with two units between one and ten
 * minutes (`3 min 20 s`).
 */
export function span(ms: number): string {
  const clampedMs = Math.max(0, ms);
  if (clampedMs >= 60_000 && clampedMs < 600_000) {
    const seconds = Math.floor((clampedMs % 60_000) / 1_000);
    return seconds === 0
      ? `${Math.floor(clampedMs / 60_000)} min`
      : `${Math.floor(clampedMs / 60_000)} min ${seconds} s`;
  }
  return coarseSpan(clampedMs);
}

/** Formats a duration with its largest unit only: `45 s`, `3 min`, `5 h`. */
export function coarseSpan(ms: number): string {
  const clampedMs = Math.max(0, ms);
  const [unit, size] = UNITS.find(([, size]) => clampedMs >= size) ?? ["s", 1_000];
  return `${Math.floor(clampedMs / size)} ${unit}`;
}

/** Formats a configured duration, which may be short: `500 ms`, `2.5 s`, `45 s`, `3 min 20 s`. */
export function period(ms: number): string {
  if (ms >= 1_000 && (ms >= 10_000 || ms % 1_000 === 0)) return span(ms);
  return ms < 1_000 ? `${count(ms)} ms` : formatMicros(ms * 1_000);
}

/**
 * Formats an age: `just now`, `12 s ago`, `3 min ago`. A future time, caused by clock skew, is
 * `just now`.
 */
export function ago(at: number, now: number): string {
  return now - at < 1_500 ? "just now" : `${coarseSpan(now - at)} ago`;
}

/** Formats the remaining time as a countdown: `1:05`. */
export function countdown(until: number, now: number): string {
  const seconds = Math.max(0, Math.ceil((until - now) / 1_000));
  const secondsText = String(seconds % 60).padStart(2, "0");
  const minutes = Math.floor(seconds / 60);
  return minutes < 60
    ? `${minutes}:${secondsText}`
    : `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, "0")}:${secondsText}`;
}

export function timeOfDay(at: number): string {
  return secondsFormat.format(at);
}

const minutesFormat = new Intl.DateTimeFormat(LANGUAGE, {
  hour: "2-digit",
  minute: "2-digit",
  hourCycle: "h23",
});

/** The time of day to the minute, for an axis. */
export function minuteOfDay(at: number): string {
  return minutesFormat.format(at);
}

const dayFormat = new Intl.DateTimeFormat(LANGUAGE, { day: "numeric", month: "short" });

/** The day and the month, for an axis. */
export function dayOfYear(at: number): string {
  return dayFormat.format(at);
}

/** The time of day, with its day if that is not today. */
export function formatTime(at: number, now: number): string {
  const isToday = new Date(at).toDateString() === new Date(now).toDateString();
  return isToday ? timeOfDay(at) : `${dayOfYear(at)} ${minuteOfDay(at)}`;
}

/** The time of day to the minute, with its day if that is not today. */
export function formatMinute(at: number, now: number): string {
  const isToday = new Date(at).toDateString() === new Date(now).toDateString();
  return isToday ? minuteOfDay(at) : `${dayOfYear(at)} ${minuteOfDay(at)}`;
}

const dateMinuteFormat = new Intl.DateTimeFormat(LANGUAGE, {
  dateStyle: "medium",
  timeStyle: "short",
  hourCycle: "h23",
});

/** Formats the date with its year, and the time of day to the minute. */
export function formatDateMinute(at: number): string {
  return dateMinuteFormat.format(at);
}

/** Formats the full date with its time zone, for a tooltip. */
export function formatDateTime(at: number): string {
  return dateTimeFormat.format(at);
}
