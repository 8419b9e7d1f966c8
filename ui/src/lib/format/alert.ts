// Keys, labels and tones of alerts. The node supplies the sentences.

import type { AlertRule, AlertSeverity, Subject } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { partText } from "./sentence";

export const SEVERITIES = {
  warning: { label: "Warning", tone: "warn" },
  critical: { label: "Critical", tone: "bad" },
} as const satisfies Record<AlertSeverity, { label: string; tone: Tone }>;

export const ruleKey = (rule: AlertRule): string =>
  typeof rule === "string" ? rule : "own" in rule ? `own/${rule.own}` : rule.problem;

export const subjectKey = (subject: Subject): string => Object.entries(subject).flat().join("/");

export const subjectName = (subject: Subject, nodeName: (id: string) => string): string =>
  "cluster" in subject ? "the cluster" : partText(subject, nodeName);
