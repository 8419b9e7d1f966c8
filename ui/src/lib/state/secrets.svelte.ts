// Secrets without their values, polled while a page or a form shows them.

import type { Audience, SecretView } from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Secrets change rarely, and a change made in this panel is read at once. */
const POLL_MS = 5_000;

class Secrets {
  /** Undefined until loaded. */
  list = $state.raw<readonly SecretView[]>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(): () => void {
    return repeat(
      POLL_MS,
      () => tryCommand("secret.list", {}),
      (result) => this.#take(result),
    );
  }

  find(name: string): SecretView | undefined {
    return this.list?.find((secret) => secret.name === name);
  }

  /** Sets secrets one after the other. Returns the first error, or undefined. */
  async set(values: readonly Args<"secret.set">[]): Promise<string | undefined> {
    for (const secret of values) {
      const result = await tryCommand("secret.set", secret);
      if (!result.ok) return result.text;
    }
    if (values.length > 0) await this.#reload();
    return undefined;
  }

  /** Removes the new secrets of an action that was refused. */
  async withdraw(names: readonly string[]): Promise<void> {
    for (const name of names) await tryCommand("secret.remove", { name });
    if (names.length > 0) await this.#reload();
  }

  /** Chooses the readers of a secret. Returns the error, or undefined. */
  async share(name: string, audience: Audience): Promise<string | undefined> {
    const result = await tryCommand("secret.share", { name, audience });
    if (!result.ok) return result.text;
    await this.#reload();
    return undefined;
  }

  async revert(name: string): Promise<void> {
    const text = `${name} reverted. Agents get the value when you restart them.`;
    if (await runCommand(text, "secret.revert", { name })) await this.#reload();
  }

  async remove(name: string): Promise<void> {
    if (await runCommand(`${name} removed`, "secret.remove", { name })) await this.#reload();
  }

  async #reload(): Promise<void> {
    this.#take(await tryCommand("secret.list", {}));
  }

  #take(result: Result<SecretView[]>): void {
    if (result.ok) this.list = result.value;
    this.fault = result.ok ? null : result.text;
  }
}

export const secrets = new Secrets();
