// Keys for the models, polled while a page shows them.

import type { ModelKeyView, TokenBudget } from "$lib/ipc/bindings";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

const POLL_MS = 5_000;

class ModelKeys {
  /** Keys of the cluster; undefined until loaded. */
  list = $state.raw<Result<readonly ModelKeyView[]>>();

  /** Polls the keys. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("model.keys", {}),
      (result) => (this.list = result),
    );
  }

  /** Creates a key. The result holds its only copy. */
  async add(name: string, account: string | null, budget: TokenBudget | null) {
    const result = await tryCommand("model.add_key", { name, account, budget });
    await this.#reload();
    return result;
  }

  /** Changes the budget of a key. Returns `true` on success. */
  async setBudget(name: string, budget: TokenBudget | null): Promise<boolean> {
    const succeeded = await runCommand(`Budget of ${name} saved`, "model.set_budget", {
      name,
      budget,
    });
    await this.#reload();
    return succeeded;
  }

  async revoke(name: string): Promise<void> {
    await runCommand(`Key of ${name} revoked`, "model.revoke_key", { name });
    await this.#reload();
  }

  async #reload(): Promise<void> {
    this.list = await tryCommand("model.keys", {});
  }
}

export const modelKeys = new ModelKeys();
