// What the form of an agent reports after Covey has accepted it.

import type { AgentSpec } from "$lib/ipc/bindings";
import type { SpecDraft } from "$lib/ipc/protocol";
import { runCommand } from "$lib/state/commands";
import { moving, type Operation, starting, updating } from "$lib/state/outcome";

import { changesOf } from "./edit";
import { type Draft, filled } from "./spec";

type Submission = {
  spec: SpecDraft;
  draft: Draft;
  /** True if the form replaces an agent. */
  exists: boolean;
  /** Preferred computer; empty for any. */
  pin: string;
  /** Agent before the edit; undefined unless the form edits one. */
  old: { spec: AgentSpec; pin: string | null } | undefined;
};

type Report = { operation: Operation; undo?: () => unknown };

export function startReport({ spec, draft, exists, pin, old }: Submission): Report {
  const { name } = spec;
  if (!exists) return { operation: starting(name) };
  if (old === undefined) return { operation: updating(name, `Replaced ${name}`) };

  const isSameSpec = draft.paths.length === 0 && changesOf(old.spec, spec).length === 0;
  const isMove = isSameSpec && pin !== "" && pin !== old.pin;
  const setsSecret = filled(draft.secrets).some(({ value }) => value !== "");
  const done =
    isSameSpec && setsSecret ? `Secret saved. Restart ${name} to use it` : `Edited ${name}`;
  const operation = isMove ? moving(name, pin) : updating(name, done);

  // The old specification would not bring back the old value of a secret.
  if (setsSecret) return { operation };

  const args = { spec: old.spec, replace: true, ...(old.pin === null ? {} : { pin: old.pin }) };
  const undo = () => runCommand(updating(name, `Undid the edit of ${name}`), "agent.start", args);
  return { operation, undo };
}
