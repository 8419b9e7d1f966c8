// Changes of an edit, as its form lists them.

import { type Change, describeChange } from "$lib/format/change";
import type { SpecDraft } from "$lib/ipc/protocol";

import { additionsOf, changesOf } from "./edit";
import type { Draft } from "./spec";

/** Lists the changes of an edit. A secret that is added together with its value is one change. */
export function describeEdit(before: SpecDraft, after: SpecDraft, draft: Draft): Change[] {
  const hasNewValue = (name: string) =>
    draft.secrets.some(({ key, value }) => key.trim() === name && value !== "");
  const withoutNewValues = (spec: SpecDraft) => ({
    ...spec,
    // Typed JSON may have any form.
    secrets: Array.isArray(spec.secrets) ? spec.secrets.filter((name) => !hasNewValue(name)) : [],
  });

  const changes = changesOf(withoutNewValues(before), withoutNewValues(after));
  return [...changes.map(describeChange), ...additionsOf(draft)];
}
