// The one mark of protection of an agent: does it survive its computer, and are its files backed up?

import { agentStanding } from "$lib/format/backup";
import { formatLength } from "$lib/format/availability";
import { pluralize } from "$lib/format/number";
import { DATA_DOUBTS } from "$lib/format/problem";
import { capitalized } from "$lib/format/text";
import type { AgentView, FailoverTargetView, ProblemView } from "$lib/ipc/bindings";

export type Protection = {
  level: "full" | "partial" | "none";
  /** Weakest point in a few words, or "Protected". */
  label: string;
  /** Explanation, as sentences. */
  reasons: string[];
};

/** One of the two safeguards. `gap` names what it lacks. */
type Safeguard = { exists: boolean; gap?: string; reasons: string[] };

type Context = { problems: readonly ProblemView[]; nodeName: (id: string) => string; now: number };

/** Number of names that a sentence lists. */
const MAX_NAMES = 3;

const sentence = (text: string): string => `${capitalized(text.replace(/\.$/u, ""))}.`;

export const continues = ({ to, is_random }: FailoverTargetView): boolean =>
  to !== null || is_random === true;

/** Judges an agent by the node's verdict about it, `target`, and by the state of its backup. */
export function protectionOf(
  agent: AgentView,
  target: FailoverTargetView,
  { problems, nodeName, now }: Context,
): Protection {
  const failover = failoverOf(agent, target, nodeName);
  const backup = backupOf(agent, target, now);
  const reasons = [...failover.reasons, ...backup.reasons];

  const doubt = problems.find(
    ({ kind, subject }) =>
      DATA_DOUBTS.includes(kind) && "agent" in subject && subject.agent === agent.id,
  );
  if (doubt) return { level: "none", label: "At risk", reasons: [`${doubt.text}.`, ...reasons] };
  if (!failover.exists && !backup.exists) {
    return { level: "none", label: "No failover or backup", reasons };
  }

  const gap = failover.gap ?? backup.gap;
  return { level: gap === undefined ? "full" : "partial", label: gap ?? "Protected", reasons };
}

function failoverOf(
  { id, node }: AgentView,
  target: FailoverTargetView,
  nodeName: Context["nodeName"],
): Safeguard {
  const start = `If ${nodeName(node ?? "")} fails, ${id}`;
  if (!continues(target)) {
    const reasons = [`${start} stops.`, ...target.waiting.map(sentence)];
    return { exists: false, gap: "No failover", reasons };
  }

  const { to, max_loss_s: maxLossS, without_services: missing = [] } = target;
  const place = to === null ? "another computer" : nodeName(to);
  const without = missing.length > 0 ? `, without ${missing.join(", ")}` : "";
  const reasons = [`${start} continues on ${place}${without}.`];
  if (maxLossS === 0) reasons.push("It keeps every confirmed write.");
  else if (maxLossS !== undefined)
    reasons.push(`It loses at most the last ${formatLength(maxLossS * 1_000)} of changes.`);

  return { exists: true, reasons, ...(missing.length > 0 && { gap: "Partial failover" }) };
}

function backupOf(agent: AgentView, target: FailoverTargetView, now: number): Safeguard {
  const { backup, data, unprotected = [] } = agent;
  if (backup === undefined) {
    const hasFiles = data !== undefined || unprotected.length > 0 || "max_loss_s" in target;
    return hasFiles
      ? { exists: false, gap: "No backup", reasons: ["Its files have no backup."] }
      : { exists: true, reasons: [] };
  }

  const { tone, label } = agentStanding(backup, now);
  const reasons = [`${label}.`];
  if (backup.error !== null) reasons.push(sentence(backup.error));
  if (backup.left_out.length > 0) reasons.push(`Left out: ${backup.left_out.join(", ")}.`);

  if (backup.taken === null) return { exists: false, gap: "No backup", reasons };
  if (tone === "ok") return { exists: true, reasons };
  return {
    exists: true,
    gap: backup.left_out.length > 0 ? "Partial backup" : "Old backup",
    reasons,
  };
}

/** Says where the agents of a computer would continue, which would not, and what they may lose. */
export function describeLoss(
  computer: string,
  targets: readonly FailoverTargetView[],
  nodeName: Context["nodeName"],
): string {
  const stranded = targets.filter((target) => !continues(target)).map(({ agent }) => agent);
  const moving = targets.filter(continues);
  if (moving.length === 0) return `If ${computer} fails, no agent here continues.`;

  const [only, ...others] = new Set(moving.map(({ to }) => to));
  const place = only && others.length === 0 ? `on ${nodeName(only)}` : "elsewhere";
  const partial = moving.filter((it) => it.without_services?.length).map(({ agent }) => agent);
  const except = partial.length > 0 ? `, except some services of ${list(partial)}` : "";
  const lossS = Math.max(...moving.map(({ max_loss_s = 0 }) => max_loss_s));
  const loss = lossS > 0 ? ` Up to ${formatLength(lossS * 1_000)} of changes may be lost.` : "";
  const rest = `${place}${except}.${loss}`;
  if (stranded.length === 0) return `If ${computer} fails, all agents continue ${rest}`;

  const verb = stranded.length === 1 ? "stops" : "stop";
  return `If ${computer} fails, ${list(stranded)} ${verb}. The rest continues ${rest}`;
}

const list = (names: readonly string[]): string =>
  names.length > MAX_NAMES ? pluralize(names.length, "agent") : names.join(", ");
