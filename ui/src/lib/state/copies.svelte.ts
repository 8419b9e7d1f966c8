// Copies of models between computers, polled while a page shows them.

import type { ModelCopyView } from "$lib/ipc/bindings";

import { type Result, runCommand, tryCommand } from "./commands";
import { expiring } from "./expiry";
import { repeat } from "./repeat";

const POLL_MS = 2_000;

class Copies {
  rows = $state.raw<readonly ModelCopyView[]>([]);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("model.copies", {}),
      (result) => {
        if (result.ok) this.rows = result.value.copies;
      },
    );
  }

  /** Starts to copy the model of a server. Returns the error message, or null. */
  async copy(model: string, from: string, to: string): Promise<string | null> {
    return this.#add(await tryCommand("model.copy", { model, from, to }));
  }

  /** Starts to copy a GGUF file of this computer. Returns the error message, or null. */
  async copyFile(path: string, to: string): Promise<string | null> {
    return this.#add(await tryCommand("model.copy_file", { path, to }));
  }

  /** Ends a copy, and removes it from the list. */
  async cancel(copy: ModelCopyView): Promise<void> {
    const { model, to } = copy;
    const text = copy.state === "done" ? `${model} stays on its computer` : "Copy cancelled";
    if (await runCommand(text, "model.cancel_copy", { model, to })) this.rows = this.#without(copy);
  }

  #add(result: Result<ModelCopyView>): string | null {
    if (!result.ok) return result.text;
    this.rows = [...this.#without(result.value), result.value];
    return null;
  }

  #without({ model, to }: ModelCopyView): ModelCopyView[] {
    return this.rows.filter((row) => row.model !== model || row.to !== to);
  }
}

export const copies = expiring(new Copies(), ["rows"]);
