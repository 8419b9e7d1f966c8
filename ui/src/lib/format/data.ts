// Formatting of the snapshots of data folders.

import type { PathChange, SnapshotStanding, SnapshotView } from "$lib/ipc/bindings";

import { bytes, pluralize } from "./number";
import { dayOfYear, minuteOfDay } from "./time";

export const SNAPSHOT_STATUSES = {
  newest: "Newest",
  earlier: "",
  conflict: "Conflict",
  last_seconds: "Last seconds",
  unreplicated: "Unreplicated changes",
  failed_update: "Failed update",
  removed: "Removed agent",
  superseded: "Other history",
} as const satisfies Record<SnapshotStanding, string>;

/**
 * Labels for the differences between an earlier snapshot and the newest, worded for the view of the
 * earlier snapshot.
 */
export const CHANGES = {
  removed: "Only in this snapshot",
  added: "Only in the newest",
  changed: "Differs",
} as const satisfies Record<PathChange["kind"], string>;

/** Labels for the changes that followed a snapshot of the same history. */
export const LATER_CHANGES = {
  removed: "Deleted since",
  added: "Added since",
  changed: "Changed since",
} as const satisfies Record<PathChange["kind"], string>;

/** Formats the time of a snapshot as `21:58`, with the day if that is not today. */
export function snapshotTime(at: number, now: number): string {
  const isToday = new Date(at).toDateString() === new Date(now).toDateString();
  return isToday ? minuteOfDay(at) : `${dayOfYear(at)} ${minuteOfDay(at)}`;
}

/** Describes the size of a snapshot: `12 files, 3.0 MiB`. */
export const describeSize = ({ files, size }: SnapshotView): string =>
  `${pluralize(files, "file")}, ${bytes(size)}`;

/** First digits of an id, as the command line prints them. */
export const shortSnapshot = (id: string): string => id.slice(0, 8);

export const isConflict = ({ standing }: SnapshotView): boolean =>
  standing === "conflict" || standing === "last_seconds" || standing === "unreplicated";
