// Keys of the assistants of this computer, polled while a page shows them.

import type { AssistantKeyView, McpScope } from "$lib/ipc/bindings";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval; only the command line or a second window changes the keys unseen. */
const POLL_MS = 5_000;

class Assistants {
  /** Undefined until loaded. */
  keys = $state.raw<Result<readonly AssistantKeyView[]>>();

  /** Polls the keys. Returns a function that stops polling. */
  followKeys(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("assistant.keys", {}),
      (result) => (this.keys = result),
    );
  }

  /** Creates a key. The result holds its only copy. */
  async addKey(name: string, scope: McpScope) {
    const result = await tryCommand("assistant.add_key", { name, scope });
    await this.#reload();
    return result;
  }

  /** Replaces a key. The result holds the only copy of the new key. */
  async replaceKey(name: string) {
    const result = await tryCommand("assistant.replace_key", { name });
    await this.#reload();
    return result;
  }

  async revokeKey(name: string): Promise<void> {
    await runCommand(`Key of ${name} revoked`, "assistant.revoke_key", { name });
    await this.#reload();
  }

  async #reload(): Promise<void> {
    this.keys = await tryCommand("assistant.keys", {});
  }
}

export const assistants = new Assistants();
