// Layout of the node's list of problems. The node supplies the sentences.

import type { ProblemView, Remedy } from "$lib/ipc/bindings";

import { formatTime } from "./time";
import { groupBy } from "./text";

/** Number of problems that are shown before the rest is folded. */
const MAX_SHOWN = 4;

export const isNotice = ({ severity }: Pick<ProblemView, "severity">): boolean =>
  severity === "notice";

export const remedyLabel = ({ label, snapshot_taken }: Remedy, now: number): string =>
  snapshot_taken === null
    ? label
    : `${label} from the snapshot of ${formatTime(snapshot_taken, now)}`;

/**
 * Returns the problems of a folded list, in their order. The first problem of each kind takes
 * precedence, so that many crashes do not hide a full disk.
 */
export function firstProblems<P extends Pick<ProblemView, "kind">>(
  problems: readonly P[],
): readonly P[] {
  // A single extra problem is shown, because the button that unfolds it would take the same space.
  if (problems.length <= MAX_SHOWN + 1) return problems;
  const firstOfKinds = [...groupBy(problems, ({ kind }) => kind).values()].map(([first]) => first);
  const shown = new Set([...new Set([...firstOfKinds, ...problems])].slice(0, MAX_SHOWN));
  return problems.filter((problem) => shown.has(problem));
}
