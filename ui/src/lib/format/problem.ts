// Layout of the node's list of problems; the node has written the sentences.

import type { ProblemKind, ProblemView, Remedy } from "$lib/ipc/bindings";

import { formatTime } from "./time";
import { grouped } from "./text";

/** Number of problems of one kind that are shown before the rest is folded. */
const SHOWN = 3;

export const isNotice = ({ severity }: Pick<ProblemView, "severity">): boolean =>
  severity === "notice";

export const remedyLabel = ({ label, snapshot_taken }: Remedy, now: number): string =>
  snapshot_taken === null
    ? label
    : `${label} from the snapshot of ${formatTime(snapshot_taken, now)}`;

/** Groups problems by kind. A large group is cut unless it is `unfolded`; `more` counts the rest. */
export function folded<P extends Pick<ProblemView, "kind" | "severity">>(
  problems: readonly P[],
  unfolded: readonly ProblemKind[],
): { key: string; kind: ProblemKind; shown: readonly P[]; more: number }[] {
  const kinds = grouped(problems, ({ kind, severity }) => `${severity} ${kind}`);
  return [...kinds].map(([key, alike]) => {
    const [{ kind }] = alike;
    const isWhole = unfolded.includes(kind) || alike.length <= SHOWN + 1;
    const shown = isWhole ? alike : alike.slice(0, SHOWN);
    return { key, kind, shown, more: alike.length - shown.length };
  });
}
