// Descriptions of an instance, for tooltips and screen readers.

import { pluralize } from "$lib/format/number";
import { formatTime } from "$lib/format/time";

import type { End, Instance } from "./instances";

const ENDS = {
  runs: "running",
  ended: "stopped",
  failed: "failed",
  lost: "lost with its computer",
  moved: "moved",
} as const satisfies Record<End, string>;

/** Describes an instance. Times of `today` have no date. */
export function describeInstance(
  instance: Instance,
  today: number,
  nodeName: (id: string) => string,
): string {
  const startText = instance.isStartKnown
    ? `from ${formatTime(instance.from, today)}`
    : "from earlier";
  const endText =
    instance.until === null
      ? "until now"
      : `until ${formatTime(instance.until, today)}: ${instance.endDescription}`;
  const restartsText =
    instance.restarts.length === 0
      ? ""
      : `, restarted ${pluralize(instance.restarts.length, "time")}`;
  return `${instance.agent} on ${nodeName(instance.node)} ${startText} ${endText}${restartsText}.${describeArrival(instance, nodeName)}`;
}

/** Returns the accessible name of a bar: the description and the outcome. */
export const instanceLabel = (
  instance: Instance,
  today: number,
  nodeName: (id: string) => string,
): string => `${describeInstance(instance, today, nodeName)} ${ENDS[instance.end]}`;

function describeArrival({ cameFrom }: Instance, nodeName: (id: string) => string): string {
  if (cameFrom === null) return "";
  const why = cameFrom.why === "" ? "" : `: ${cameFrom.why}`;
  return ` Moved from ${nodeName(cameFrom.node)}${why}.`;
}
