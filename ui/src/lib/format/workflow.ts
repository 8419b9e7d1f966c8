// Labels and tones for workflows and their steps.

import type { StepState, StepView, WorkflowPhase, WorkflowRow } from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count } from "./number";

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

/** Returns the tone and label of a step, with its progress if the step has several tasks. */
export function stepMark({ state, ended, total }: StepView): Mark {
  const { tone, label } = STEPS[state];
  return { tone, label: total > 1 ? `${label}, ${count(ended)} of ${count(total)}` : label };
}

export const workflowMark = ({ state, is_queued }: WorkflowRow): Mark =>
  is_queued ? STEPS.queued : WORKFLOWS[state];
