// Edits of the compose text of a stack that are not applied yet.

import type { StackDraft, StackText, StackVariable } from "$lib/ipc/bindings";

/** Variable in the form. A blank `entry` keeps a hidden value. */
export type VariableRow = StackVariable & { entry: string; state: "stored" | "new" | "removed" };

export class TextEdit {
  readonly base: StackText;
  /** Texts of the compose files by name. */
  texts = $state<Record<string, string>>({});
  rows = $state<VariableRow[]>([]);

  constructor(base: StackText) {
    this.base = base;
    this.texts = Object.fromEntries(base.files.map(({ name, text }) => [name, text]));
    this.rows = base.variables.map((row) => ({ ...row, entry: row.value ?? "", state: "stored" }));
  }

  get #files() {
    return this.base.files.flatMap(({ name, text: stored }) => {
      const text = this.texts[name] ?? stored;
      return text === stored ? [] : [{ name, text }];
    });
  }

  get #variables() {
    return this.rows.flatMap(({ file, name, value, entry, state }): StackVariable[] => {
      if (name.trim() === "" || (state === "stored" && entry === (value ?? ""))) return [];
      return [{ file, name: name.trim(), value: state === "removed" ? null : entry }];
    });
  }

  get hasChanges(): boolean {
    return this.#files.length + this.#variables.length > 0;
  }

  /** Returns the changes as an edit of the text `revision`. */
  draftOn(revision: string): StackDraft {
    return { base: { kind: "stored", revision }, files: this.#files, variables: this.#variables };
  }
}

/** Edits by the name of their stack. They outlast a look at the logs or at another page. */
export const openEdits = $state<Record<string, TextEdit>>({});
