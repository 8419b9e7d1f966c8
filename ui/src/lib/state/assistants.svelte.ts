// Keys and calls of assistants, polled while a page shows them.

import type { AssistantKeyView, EventView, McpScope } from "$lib/ipc/bindings";

import { queryEvents, type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval, equal to that of the tools. */
const POLL_MS = 5_000;
/** Number of calls that fit into a card. The page Activity has all. */
const MAX_CALLS = 10;

class Assistants {
  /** Keys of this computer; undefined until loaded. */
  keys = $state.raw<Result<readonly AssistantKeyView[]>>();

  /** Latest calls on all computers, newest first. */
  calls = $state.raw<Result<{ events: readonly EventView[] }>>();

  /** Polls the calls. Returns a function that stops polling. */
  followCalls(): () => void {
    return repeat(
      POLL_MS,
      () => queryEvents({ kinds: ["assistant_called"], limit: MAX_CALLS }),
      (result) => (this.calls = result),
    );
  }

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
