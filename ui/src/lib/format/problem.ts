// Layout of the node's list of problems. The node supplies the sentences.

import type { ProblemKind, ProblemView, Remedy } from "$lib/ipc/bindings";

import { formatTime } from "./time";
import { groupBy } from "./text";

/** Number of problems of one kind that are shown before the rest is folded. */
const MAX_PER_KIND = 3;

export const isNotice = ({ severity }: Pick<ProblemView, "severity">): boolean =>
  severity === "notice";

export const remedyLabel = ({ label, snapshot_taken }: Remedy, now: number): string =>
  snapshot_taken === null
    ? label
    : `${label} from the snapshot of ${formatTime(snapshot_taken, now)}`;

/**
 * Groups problems by severity and kind. A large group is truncated unless its kind is in
 * `unfoldedKinds`; `more` counts the hidden problems.
 */
export function foldProblems<P extends Pick<ProblemView, "kind" | "severity">>(
  problems: readonly P[],
  unfoldedKinds: readonly ProblemKind[],
): { key: string; kind: ProblemKind; shown: readonly P[]; more: number }[] {
  const groups = groupBy(problems, ({ kind, severity }) => `${severity} ${kind}`);
  return [...groups].map(([key, group]) => {
    const [{ kind }] = group;
    // A single extra problem is shown, because a "show more" row would take the same space.
    const showsAll = unfoldedKinds.includes(kind) || group.length <= MAX_PER_KIND + 1;
    const shown = showsAll ? group : group.slice(0, MAX_PER_KIND);
    return { key, kind, shown, more: group.length - shown.length };
  });
}
