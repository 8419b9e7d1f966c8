// Labels and tones for the doctor's report.

import type { SourceKind, SourceReport, SourceState, Verdict } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { pluralize } from "./number";
import { span } from "./time";

export const VERDICTS = {
  fail: { label: "Failed", tone: "bad" },
  warn: { label: "Warning", tone: "warn" },
  unknown: { label: "Skipped", tone: "idle" },
  ok: { label: "Passed", tone: "ok" },
} as const satisfies Record<Verdict, { label: string; tone: Tone }>;

/** Verdicts from the worst to the best. */
export const VERDICT_ORDER = Object.keys(VERDICTS) as Verdict[];

export const SOURCES = {
  mdns: { label: "Multicast", what: "Announcements on the local network" },
  same_machine: { label: "This computer", what: "Other copies of Covey on this computer" },
  address_book: { label: "Address book", what: "Known addresses of members" },
  address: { label: "Address", what: "Listed in covey.toml" },
  dns: { label: "DNS name", what: "Set under dns in covey.toml, resolved every 30 s" },
  routing: { label: "Members", what: "Addresses shared by members" },
  join_key: { label: "Join key", what: "Joins the cluster of a configured key" },
} as const satisfies Record<SourceKind, { label: string; what: string }>;

export const SOURCE_STATES = {
  failing: { label: "Failing", tone: "bad" },
  found: { label: "Found", tone: "ok" },
  searching: { label: "Searching", tone: "moving" },
  none_found: { label: "None found", tone: "idle" },
  only_self: { label: "Only itself", tone: "idle" },
  off: { label: "Off", tone: "idle" },
} as const satisfies Record<SourceState, { label: string; tone: Tone }>;

/** Returns `true` if a quoted text is a command without placeholders. */
export function isCommand(text: string): boolean {
  return /^(?:sudo|covey) [^A-Z]+$/.test(text);
}

/** Summarizes the result of a discovery method. */
export function sourceNote(source: SourceReport): string {
  const foundText = source.found > 0 ? pluralize(source.found, "computer") : "";
  const triedText = source.tried_ms_ago === null ? "" : `tried ${span(source.tried_ms_ago)} ago`;
  return [foundText, triedText].filter((part) => part !== "").join(" · ");
}
