// Labels and tones for workflows and their steps.

import type { StepState, StepView, WorkflowPhase, WorkflowRow } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { asSentence } from "./map";
import { count, pluralize } from "./number";
import { span } from "./time";

type Mark = { tone: Tone; label: string };

const STEPS = {
  waiting: { tone: "idle", label: "Waiting" },
  queued: { tone: "idle", label: "Waiting for a free computer" },
  running: { tone: "active", label: "Running" },
  done: { tone: "ok", label: "Done" },
  failed: { tone: "bad", label: "Failed" },
  skipped: { tone: "idle", label: "Skipped" },
  undoing: { tone: "moving", label: "Undoing" },
  undone: { tone: "warn", label: "Undone" },
  undo_failed: { tone: "bad", label: "Not undone" },
} as const satisfies Record<StepState, Mark>;

const WORKFLOWS = {
  running: { tone: "active", label: "Running" },
  undoing: { tone: "moving", label: "Undoing" },
  done: { tone: "ok", label: "Done" },
  failed: { tone: "bad", label: "Failed" },
} as const satisfies Record<WorkflowPhase, Mark>;

/** The node records a cancellation as a failure with the reason `cancelled`. */
const CANCELLED: Mark = { tone: "idle", label: "Cancelled" };

/** Returns the tone and label of a step, with its progress if the step has several tasks. */
export function stepMark({ state, ended, total, reason }: StepView): Mark {
  if (state === "failed" && reason === "cancelled") return CANCELLED;
  const { tone, label } = STEPS[state];
  return { tone, label: total > 1 ? `${label}, ${count(ended)} of ${count(total)}` : label };
}

export function workflowMark({ state, is_queued, reason }: WorkflowRow): Mark {
  if (state === "failed" && reason === "cancelled") return CANCELLED;
  return is_queued ? STEPS.queued : WORKFLOWS[state];
}

/** Describes how far a workflow has come, or how long it took. */
export function describeWorkflow({ state, ended, total, elapsed_ms }: WorkflowRow): string {
  const steps = pluralize(total, "step");
  if (state === "running") return `${count(ended)} of ${steps} finished`;
  if (state === "undoing") return steps;
  return state === "done" ? `${steps} in ${span(elapsed_ms)}` : `Stopped after ${span(elapsed_ms)}`;
}

/** Turns the reason of a failure into a sentence: `The step print failed: exit code 3.` */
export const describeFailure = (reason: string): string =>
  asSentence(reason.replace(/^step (\S+):/u, "the step $1 failed:"));
