// Alerts in words.

import type { AlertRule, AlertRuleRow, AlertSeverity, EventKind, Subject } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { measure } from "./metric";
import { count, counted } from "./number";
import { moment, span } from "./time";
import { several } from "./words";

type Part = string | { node: string } | { agent: string };
type FactOf<K extends EventKind["kind"]> = Extract<EventKind, { kind: K }>;

type Display = {
  /** Name of the problem. */
  name: string;
  /** The value and its unit. */
  value: (value: number) => string;
};

const percent = (value: number) => `${count(value)} %`;

const RULES = {
  node_lost: { name: "Offline", value: () => "" },
  no_quorum: { name: "No majority of voters", value: (voters) => counted(voters, "voter") },
  cpu: { name: "High CPU", value: percent },
  memory: { name: "High memory", value: percent },
  disk: { name: "Disk almost full", value: percent },
  errors: { name: "Failing calls", value: percent },
  restarts: { name: "Crashes", value: (ends) => count(ends) },
  mailbox: { name: "Mailbox almost full", value: percent },
  clock_skew: { name: "Clock out of sync", value: (ms) => span(Math.abs(ms)) },
} as const satisfies Record<Exclude<AlertRule, object>, Display>;

/** Users name their own rules, whose values are in thousandths. */
export function ruleWords(rule: AlertRule): Display {
  if (typeof rule === "string") return RULES[rule];
  if ("problem" in rule) {
    const name = rule.problem.replaceAll("_", " ");
    return { name: name.charAt(0).toUpperCase() + name.slice(1), value: () => "" };
  }
  return { name: rule.own, value: (value) => measure("count", value / 1_000) };
}

/** A text that tells rules apart. */
export const ruleKey = (rule: AlertRule): string =>
  typeof rule === "string" ? rule : "own" in rule ? `own/${rule.own}` : rule.problem;

export const SEVERITIES = {
  warning: { label: "Warning", tone: "warn" },
  critical: { label: "Critical", tone: "bad" },
} as const satisfies Record<AlertSeverity, { label: string; tone: Tone }>;

export const subjectKey = (subject: Subject): string => Object.entries(subject).flat().join("/");

/** A subject as a piece of a sentence. */
function partOf(subject: Subject): Part {
  if ("cluster" in subject) return "the cluster";
  return "schedule" in subject ? subject.schedule : subject;
}

export function subjectName(subject: Subject, nodeName: (id: string) => string): string {
  const part = partOf(subject);
  if (typeof part === "string") return part;
  return "node" in part ? nodeName(part.node) : part.agent;
}

export function alertValue(rule: AlertRule, value: number | null): string {
  return value === null ? "" : ruleWords(rule).value(value);
}

/** What is watched for, in a sentence. */
export function ruleSentence(row: AlertRuleRow): string {
  if (row.definition !== null) return row.definition;
  if (!row.enabled) return "Off.";
  if (row.rule === "node_lost") return `Offline for ${span(row.raise_after_ms)}.`;
  if (row.rule === "no_quorum") return "Immediately, until a majority is reachable.";
  const { value } = ruleWords(row.rule);
  const raise = value(row.raise ?? 0);
  const clear = value(row.clear ?? 0);
  if (row.rule === "restarts") return `${raise} crashes within 5 minutes.`;
  return `Raised at ${raise} for ${span(row.raise_after_ms)}, resolved below ${clear} for ${span(row.clear_after_ms)}.`;
}

type Subjects = readonly [Subject, ...Subject[]];

/** Sentence about alerts of one rule that were raised together: `High CPU on attic and studio`. */
export function alertsRaised(rule: AlertRule, subjects: Subjects): Part[] {
  const all = several(subjects.map(partOf), Object.keys(subjects[0]).join());
  if (rule === "node_lost") return [...all, subjects.length === 1 ? " is offline" : " are offline"];
  const { name } = ruleWords(rule);
  if ("cluster" in subjects[0]) return [name];
  return [typeof rule === "object" && "problem" in rule ? `${name}: ` : `${name} on `, ...all];
}

/** Sentence about alerts of one rule that were resolved together. */
export const alertsCleared = (rule: AlertRule, subjects: Subjects): Part[] => [
  "Resolved: ",
  ...lowered(alertsRaised(rule, subjects)),
];

/** The sentence of an alert after a colon. */
const about = ({ rule, subject }: { rule: AlertRule; subject: Subject }): Part[] =>
  lowered(alertsRaised(rule, [subject]));

function lowered([first, ...rest]: readonly Part[]): Part[] {
  if (typeof first !== "string") return first === undefined ? rest : [first, ...rest];
  return [first.charAt(0).toLowerCase() + first.slice(1), ...rest];
}

export function alertRaised({ rule, subject, value }: FactOf<"alert_raised">): Part[] {
  const much = alertValue(rule, value);
  return [...alertsRaised(rule, [subject]), much === "" ? "" : `: ${much}`];
}

export const alertCleared = (fact: FactOf<"alert_cleared">): Part[] =>
  fact.rule === "node_lost"
    ? [partOf(fact.subject), " is online"]
    : alertsCleared(fact.rule, [fact.subject]);

export function alertMuted(fact: FactOf<"alert_muted">): Part[] {
  const end = fact.until === null ? "" : `, until ${moment(fact.until)}`;
  return ["Alert silenced: ", ...about(fact), end];
}

export const alertUnmuted = (fact: FactOf<"alert_unmuted">): Part[] => [
  "Alert no longer silenced: ",
  ...about(fact),
];

export const alertAcknowledged = (fact: FactOf<"alert_acknowledged">): Part[] => [
  "Acknowledged: ",
  ...about(fact),
];
