// Labels and tones for maps and single jobs.

import type { MapView } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count } from "./number";
import { coarseSpan } from "./time";

export const runningCount = ({ running }: MapView): number =>
  Object.values(running).reduce((sum, jobs) => sum + jobs, 0);

export const isOpenMap = (map: MapView): boolean => map.queued + runningCount(map) > 0;

/** Returns the tone and label of a map. A map runs only while one of its jobs does. */
export function mapMark(map: MapView): { tone: Tone; label: string } {
  if (runningCount(map) > 0) return { tone: "active", label: "Running" };
  if (map.queued > 0) return { tone: "idle", label: "Waiting for a free computer" };
  // A map that stops at a failure cancels its other jobs.
  if (map.failed > 0) return { tone: "bad", label: "Failed" };
  return map.cancelled > 0 ? { tone: "idle", label: "Cancelled" } : { tone: "ok", label: "Done" };
}

/** Describes the progress of a map: `12 of 40 done · 1 failed · about 3 min left`. */
export function describeProgress(map: MapView): string {
  const { succeeded, total, failed, cancelled, remaining_ms } = map;
  return [
    `${count(succeeded)} of ${count(total)} done`,
    ...(failed > 0 ? [`${count(failed)} failed`] : []),
    ...(cancelled > 0 ? [`${count(cancelled)} cancelled`] : []),
    ...(remaining_ms === undefined
      ? []
      : [`about ${coarseSpan(Math.max(1_000, remaining_ms))} left`]),
  ].join(" · ");
}

/** Turns a reason that the node gives into a sentence. */
export function asSentence(reason: string): string {
  const text = reason.replaceAll("`", "");
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;
}
