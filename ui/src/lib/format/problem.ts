// Layout of the node's list of problems. The node supplies the sentences.

import type { AgentView, NextStep, ProblemView, Remedy } from "$lib/ipc/bindings";

import { formatTime, span } from "./time";
import { groupBy } from "./text";

/** Number of problems that are shown before the rest is folded. */
const MAX_SHOWN = 4;

/** Problems after which a snapshot may not bring the data back. */
export const DATA_DOUBTS: readonly ProblemView["kind"][] = [
  "snapshot_failing",
  "data_damaged",
  "data_unconfirmed",
];

export const isNotice = ({ severity }: Pick<ProblemView, "severity">): boolean =>
  severity === "notice";

export const nextSentence = ({ text, at }: NextStep, now: number): string =>
  at === null ? `${text}.` : `${text} ${at - now < 1_000 ? "now" : `in ${span(at - now)}`}.`;

/** Lists the consequences beside their causes. */
export const unfolded = (problems: readonly ProblemView[]): ProblemView[] =>
  problems.flatMap((problem) => [problem, ...(problem.consequences ?? [])]);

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

/** Notices that other parts of an agent's page state, with more to do about them. */
const STATED_ON_PAGE: readonly ProblemView["kind"][] = [
  "data_unconfirmed",
  "data_unprotected",
  "no_failover",
  "no_snapshots",
  "update_pending",
];

/** Returns the problems for the top of the page of these agents. */
export function problemsOnPage(
  problems: readonly ProblemView[],
  agents: readonly Pick<AgentView, "id" | "replica_of">[],
): ProblemView[] {
  const names = new Set(agents.flatMap(({ id, replica_of }) => [id, replica_of]));
  const isAboutAgents = ({ subject, affects }: ProblemView) =>
    ("agent" in subject ? [subject.agent] : affects).some((name) => names.has(name));

  const isShown = (problem: ProblemView) =>
    isAboutAgents(problem) && !(isNotice(problem) && STATED_ON_PAGE.includes(problem.kind));

  // The remedies for these agents are not folded away, and those for other agents are left out.
  return unfolded(problems)
    .filter(isShown)
    .map((problem) => ({ ...problem, consequences: [] }));
}
